"""Builds the MIME message: RFC 5322 and 2045–2047 by the standard library (`email.policy.SMTP`), text and HTML, and the booking for a calendar.

The calendar part is an iTIP message (`itip.py`) carried by mail (RFC 6047).

The object is included twice, as mail clients differ: among the alternatives, with its method in the type (RFC 6047, 2.4), for those that read
invitations; and as a file, for those that open attachments.

`Message-ID` is made of the event's name and time, so the same event has the same one however often it is sent. `Auto-Submitted` (RFC 3834)
keeps vacation answers away. Only the mail with a code has `List-Unsubscribe` with one click (RFC 2369, RFC 8058): its reader may never have
asked for it. The others are not mails to a list but what a user has chosen, one by one, and each says how to choose otherwise; a link that
works without a log-in would let whoever a mail is forwarded to silence its owner.
"""

from __future__ import annotations

import html
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from email.header import Header
from email.headerregistry import Address
from email.message import EmailMessage
from email.policy import SMTP
from email.utils import format_datetime

from deskraft.node.delivery.mail.content import Fact, MailContent
from deskraft.node.delivery.mail.itip import CalendarPart, Parties, SeriesPart, itip_message, published_dates

# Bytes above 127 would need the server's 8BITMIME; text of any language goes as quoted-printable or base64 instead.
POLICY = SMTP.clone(cte_type="7bit")


MAX_PLAIN_CHARACTERS = 66  # of a subject; with the name of the header 75 on the line
_CALENDAR_PARAMS = {"charset": "utf-8"}


@dataclass(frozen=True)
class Sender:
    """The sender of the mails."""

    address: Address
    cluster: str

    @property
    def addr_spec(self) -> str:
        """The address alone: the envelope's sender, and the organizer in calendars."""
        return self.address.addr_spec


def mail_of(
    email: MailContent,
    sender: Sender,
    recipient: str,
    event_name: str,
    now_ms: int,
    *,
    thread: str = "",
    calendar: CalendarPart | SeriesPart | list[CalendarPart] | None = None,
    is_invitee: bool = False,
) -> bytes:
    """The bytes of the mail. `event_name` and `thread` are names without spaces that make the ids of the mail and of what it belongs to.

    A list as `calendar` is attached as one file to import. `is_invitee`: the recipient did not make the booking.
    Raises ValueError for a recipient that is no address.
    """
    message = EmailMessage(policy=POLICY)
    message["To"] = Address(addr_spec=recipient)
    message["Date"] = format_datetime(datetime.fromtimestamp(now_ms // 1000, UTC))
    message["Message-ID"] = _message_id(event_name, sender)
    if thread:
        message["References"] = _message_id(thread, sender)  # mail programs show what has one together
    message["Auto-Submitted"] = "auto-generated"
    message["X-Auto-Response-Suppress"] = "All"  # Exchange, which does not look at the header of the standard
    message.set_content(plain_of(email))
    message.add_alternative(html_of(email), subtype="html")
    # Calendars show the event without the mail, so it repeats a guest's link to decline.
    link = "{}: {}".format(*email.page) if is_invitee and email.page else ""
    parties = Parties(
        sender.cluster, sender.address.display_name, sender.addr_spec, recipient, is_invitee, link
    )
    if isinstance(calendar, list):
        data = published_dates(calendar, parties)
        message.add_attachment(data, maintype="application", subtype="ics", filename="series.ics")
    elif calendar is not None:
        data = itip_message(calendar, parties)
        message.add_alternative(
            data, maintype="text", subtype="calendar", params=_CALENDAR_PARAMS | {"method": calendar.method}
        )
        message.add_attachment(data, maintype="application", subtype="ics", filename="booking.ics")
    message["Content-Language"] = email.language  # set at last: it would have gone into the first part
    phrase = sender.address.display_name
    shown = (
        f"{_encoded('From', phrase)} <{sender.addr_spec}>" if _needs_encoding(phrase) else str(sender.address)
    )
    head = f"From: {shown}\r\nSubject: {_encoded('Subject', email.subject)}\r\n"
    return (head + _unsubscribe(email)).encode("ascii") + message.as_bytes()


def _unsubscribe(email: MailContent) -> str:
    """The headers by which mail programs offer to be rid of such mails. Written here, as `EmailMessage` would fold and encode a long address.

    One click works by HTTPS only (RFC 8058, 3.1).
    """
    if email.not_me is None:
        return ""
    url = email.not_me.value
    one_click = "List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n" if url.startswith("https:") else ""
    return f"List-Unsubscribe: <{url}>\r\n{one_click}"


def _encoded(header: str, value: str) -> str:
    """A text by RFC 2047, as the value of a header; written here because `EmailMessage` must not see it.

    A name may look like an encoded word, which `EmailMessage` would decode, line breaks and all; and folding there loses or adds
    spaces between encoded words (CPython issue 92081). `Header` takes the text as it is and encodes all of it.
    """
    if not _needs_encoding(value):
        return value
    return Header(value, "utf-8", header_name=header).encode(linesep="\r\n")


def _needs_encoding(value: str) -> bool:
    return not value.isascii() or "=?" in value or len(value) > MAX_PLAIN_CHARACTERS


def _message_id(name: str, sender: Sender) -> str:
    return f"<{name}.{sender.cluster}.deskraft@{sender.address.domain}>"


def plain_of(email: MailContent) -> str:
    """The text form."""
    blocks = [email.opening]
    if email.code:
        blocks.append(f"    {email.code}")
    if email.facts:
        blocks.append(_lines(email.facts))
    if email.struck:
        blocks.append(f"{email.before}:\n" + _lines(email.struck))
    blocks += email.remarks
    if email.not_me:
        blocks.append("{}: {}".format(*email.not_me))
    if email.page:
        blocks.append("{}: {}".format(*email.page))
    if email.footer:
        blocks.append(f"-- \n{email.footer}")
    return "\n\n".join(blocks) + "\n"


def _lines(facts: Sequence[Fact]) -> str:
    return "\n".join(f"{fact.name}: {fact.value}" for fact in facts)


def html_of(email: MailContent) -> str:
    """The HTML form: no image, no style sheet, no script, nothing that is fetched from anywhere."""
    body = [f"<p>{_safe(email.opening)}</p>"]
    if email.code:
        body.append(
            f'<p style="font-size:1.5em;letter-spacing:.1em"><strong>{_safe(email.code)}</strong></p>'
        )
    body += _table(email.facts, "<td>{}</td>")
    if email.struck:
        body.append(f'<p style="color:#666">{_safe(email.before)}:</p>')
        body += _table(email.struck, '<td style="color:#666"><s>{}</s></td>')
    body += [f"<p>{_safe(remark)}</p>" for remark in email.remarks]
    for link in (email.not_me, email.page):
        if link:
            body.append(f'<p><a href="{_safe(link.value)}">{_safe(link.name)}</a></p>')
    if email.footer:
        body.append(f'<hr><p style="color:#666;font-size:.85em">{_safe(email.footer)}</p>')
    return (
        f'<!DOCTYPE html>\n<html lang="{email.language}">\n<head><meta charset="utf-8"><title>{_safe(email.subject)}</title></head>\n'
        '<body style="font-family:sans-serif;line-height:1.4">\n' + "\n".join(body) + "\n</body>\n</html>\n"
    )


def _table(facts: Sequence[Fact], cell: str) -> list[str]:
    if not facts:
        return []
    head = '<th scope="row" style="text-align:left;padding-right:1em;vertical-align:top">{}</th>'
    rows = [f"<tr>{head.format(_safe(name))}{cell.format(_safe(value))}</tr>" for name, value in facts]
    return ["<table>", *rows, "</table>"]


def _safe(value: str) -> str:
    return html.escape(value, quote=True)
