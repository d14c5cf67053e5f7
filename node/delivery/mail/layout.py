"""The one layout of all emails, as plain text and as HTML.

The HTML uses only tables and inline styles, which all mail programs show. It has no scripts and loads nothing: the logo is a
part of the message. Every text is escaped here, so a user's text never becomes markup.
"""

from collections.abc import Sequence
from html import escape

from deskraft.node.delivery.brand import Brand
from deskraft.node.delivery.mail.content import Fact, MailContent, plain

_ACCENT = "#0b6358"
_QUIET = "color:#5b6168"
_SMALL = f"{_QUIET};font-size:14px"
_FONT = "font:16px/1.5 -apple-system,'Segoe UI',Roboto,Arial,sans-serif;color:#17191c;word-break:break-word"
# Mail programs in dark mode invert colours but not images, so this gradient keeps a dark logo on white.
_WHITE_GROUND = (
    ' style="vertical-align:middle;padding:4px;border-radius:4px;background:#fff linear-gradient(#fff,#fff)"'
)
_TABLE = '<table role="presentation" cellpadding="0" cellspacing="0"'


def plain_of(email: MailContent, brand: Brand) -> str:
    """Render the email's plain-text body."""
    blocks = [email.opening]
    if email.code:
        blocks.append(f"    {email.code}")
    if email.facts:
        blocks.append(_lines(email.facts))
    if email.struck:
        blocks.append(f"{email.before}:\n" + _lines(email.struck))
    blocks += email.remarks
    blocks += [_lines((link,)) for link in (email.page, email.not_me) if link]
    blocks.append("\n".join(filter(None, ("-- ", plain(brand.name), email.footer))))
    return "\n\n".join(blocks) + "\n"


def _lines(facts: Sequence[Fact]) -> str:
    return "\n".join(f"{fact.name}: {fact.value}" for fact in facts)


def html_of(email: MailContent, brand: Brand, logo_url: str) -> str:
    """Render the email's HTML body. The email's `page` is its one button."""
    body = [_paragraph(escape(email.opening).replace("\n", "<br>"), "font-size:18px")]
    if email.code:
        body.append(_paragraph(f"<strong>{escape(email.code)}</strong>", "font-size:24px;letter-spacing:2px"))
    body += _rows(email.facts, "span")
    if email.struck:
        body += [_paragraph(f"{escape(email.before)}:", "font-weight:600"), *_rows(email.struck, "s")]
    if email.page:
        body.append(
            f'{_TABLE} style="margin:8px 0 20px"><tr><td bgcolor="{_ACCENT}" style="border-radius:10px;mso-padding-alt:12px 24px">'
            f'<a href="{escape(email.page.value)}" style="display:block;padding:12px 24px;color:#ffffff;font-weight:600;'
            f'text-decoration:none">{escape(email.page.name)}</a></td></tr></table>'
        )
    body += [_paragraph(escape(remark), "font-size:15px") for remark in email.remarks]
    footer = [_paragraph(escape(email.footer), _SMALL)] if email.footer else []
    if email.not_me:
        link = f'<a href="{escape(email.not_me.value)}" style="{_QUIET}">{escape(email.not_me.name)}</a>'
        footer.append(_paragraph(link, _SMALL))
    logo = ""
    if brand.logo:
        logo = f'<td style="padding-right:12px">{brand.image(logo_url, _WHITE_GROUND)}</td>'
    name = ""
    if not brand.logo_has_name:
        name = f'<td style="{_FONT};font-weight:700">{escape(plain(brand.name))}</td>'
    lines = (
        f'<!DOCTYPE html>\n<html lang="{email.language}">',
        f'<head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>{escape(email.subject)}</title></head>',
        '<body style="margin:0;padding:12px;background:#f7f7f8">',
        f'{_TABLE} width="100%" align="center" style="max-width:560px">',
        f'<tr><td bgcolor="#ffffff" style="padding:16px 20px;border-top:4px solid {_ACCENT};border-bottom:1px solid #dfe1e5">',
        f"{_TABLE}><tr>{logo}{name}</tr></table></td></tr>",
        f'<tr><td bgcolor="#ffffff" style="{_FONT};padding:20px 20px 8px">',
        *body,
        f'</td></tr><tr><td style="{_FONT};padding:16px 20px 0">',
        *footer,
        "</td></tr></table>\n</body>\n</html>\n",
    )
    return "\n".join(lines)


def _paragraph(markup: str, style: str) -> str:
    return f'<p style="margin:0 0 14px;{style}">{markup}</p>'


def _rows(facts: Sequence[Fact], tag: str) -> list[str]:
    """Return each value below its label. Two columns would be too narrow on a phone, where a label may be a whole date."""
    return [
        _paragraph(
            f'<span style="{_SMALL}">{escape(name)}</span><br><{tag}>{escape(value)}</{tag}>',
            "line-height:1.35",
        )
        for name, value in facts
    ]
