"""The content of a notification email: subject, sentences and facts, in the user's language. Pure functions: no MIME, no SMTP.

An email is a list of parts rather than a text, so that its plain and HTML forms (`layout.py`) have the same content.

Invariants:
- An email about a booking describes the booking as it was right after the event. Only the space and seat names are current.
- An email to an unconfirmed address contains nothing chosen by the user who entered the address, except its language and a
  meeting's title, which the daily guest limits bound. Otherwise any user could have their own text sent to any address.
  A meeting's organiser is named only if an administrator let that user in.
- No value contains a line break or another control character, because names are user input and end up in headers.
"""

import unicodedata
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple
from urllib.parse import urljoin

from deskraft.node.delivery import localization
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.localization import Language, Reader
from deskraft.node.delivery.mail.disruptions import Cause, cause_of
from deskraft.node.delivery.mail.schedule import schedule_of, zone_of
from deskraft.node.delivery.mail.templates import filled, filled_lines
from deskraft.node.delivery.mail.wording import ROOM_WORDS, WORDS, Words
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingAffected,
    BookingCancelled,
    SeatBooked,
)
from deskraft.statemachine.booking.checkin.model import BookingReleased
from deskraft.statemachine.booking.checkin.rules import EARLY_MS
from deskraft.statemachine.booking.deadlines import check_in_due_ms
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.policies import is_deputy
from deskraft.statemachine.booking.series.model import SeriesEnding
from deskraft.statemachine.booking.waitlist.model import WaiterPromoted
from deskraft.statemachine.delivery.mail_texts.model import MailText, TextKind
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked, RequestsWaiting
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.spaces.time_zones.model import BookingShifted
from deskraft.statemachine.state import State

# The Unicode general categories of control, formatting and line-separator characters.
_UNSEEN = frozenset(("Cc", "Cf", "Cs", "Zl", "Zp"))
HOUR_MS = 3_600_000
MAX_SUBJECT_NAME_CHARACTERS = 60  # Longer seat and space names are truncated in a subject line.


class Fact(NamedTuple):
    """A label and value, shown as one row of an email's table or as a link."""

    name: str
    value: str


@dataclass(frozen=True)
class MailContent:
    """The content of an email. `struck` holds outdated facts that are shown struck through, such as the seat and time before a move."""

    language: Language
    subject: str
    opening: str
    facts: tuple[Fact, ...] = ()
    struck: tuple[Fact, ...] = ()
    remarks: tuple[str, ...] = ()
    code: str = ""
    not_me: Fact | None = None  # The opt-out link for a recipient who did not request this email.
    page: Fact | None = None  # The label and URL of the email's one button.
    footer: str = ""
    booking_id: str = ""  # The booking that the reader can open on the page.

    @property
    def before(self) -> str:
        """The localized heading above the struck-through facts."""
        return WORDS[self.language].before


def about(event: Event, state: State, reader: Reader, dates: Sequence[Booking] = ()) -> MailContent | None:
    """Build the notification email for an event, or return None if the event causes no notification.

    `dates` are the dates of one series that the email covers in place of the event's booking.
    """
    if not dates and hasattr(event, "booking"):
        dates = (event.booking,)
    texts = _words_for(state, reader, dates[0] if dates else None)
    email = partial(_email, state, reader, dates)
    match event:
        case SeatBooked() if is_restored(state, event.booking):
            return email("confirmed", *texts.restored)
        case SeatBooked(booking=booking, by_user_id=by):
            openings = texts.confirmed[1], texts.confirmed_by_deputy, texts.confirmed_for_you
            opening = _by_whom(state, by or booking.user_id, booking, *openings)
            return email("confirmed", texts.confirmed[0], opening)
        case BookingRequested():
            return email("requested", *texts.requested)
        case BookingApproved():
            return email("approved", *texts.approved)
        case BookingDeclined(by_user_id=by, reason=reason):
            subject, opening = texts.declined
            opening = opening if by else texts.lapsed
            return email("declined", subject, opening, reason=reason)
        case WaiterPromoted(booking=booking):
            if booking.status == "requested":
                opening = f"{texts.turn} {texts.waits}"
                return email("requested", texts.requested[0], opening)
            return email("promoted", *texts.promoted)
        case BookingMoved(before=before, cause="ended"):
            struck = _facts(state, reader, (before,))[:2]
            return email("moved", *texts.ended, struck=struck)
        case BookingMoved(cause="time-zone"):
            return email("moved", *texts.clocks_changed)
        case BookingShifted(booked_minutes=minutes):
            opening = texts.shifted.format(time=localization.time_of_day(reader, minutes))
            return email("affected", texts.affected[0], opening, remarks=(texts.still_valid,))
        case BookingMoved(by_user_id=by, cause="declined", reason=reason):
            subject, opening = texts.change_declined
            opening = opening if by else texts.change_lapsed
            return email("moved", subject, opening, reason=reason)
        case BookingMoved(booking=booking, approved=approved) if booking.status == "requested":
            return email("moved", texts.requested[0], texts.change_waits if approved else texts.waits)
        case BookingMoved(booking=booking, before=before, by_user_id=by):
            openings = texts.moved[1], texts.moved_by_deputy, texts.moved_for_you
            opening = _by_whom(state, by, booking, *openings)
            struck = _facts(state, reader, (before,))[:2]
            return email("moved", texts.moved[0], opening, struck=struck)
        case BookingCancelled(booking=booking, by_user_id=by, reason=reason):
            openings = texts.cancelled[1], texts.cancelled_by_deputy, texts.cancelled_for_you
            opening = _by_whom(state, by, booking, *openings)
            return email("cancelled", texts.cancelled[0], opening, reason=reason)
        case BookingReleased(booking=booking) if _is_released_by_staff(state, booking):
            return email("released", texts.released[0], texts.released_by_staff)
        case BookingReleased():
            return email("released", *texts.released)
        case BookingAffected(reason=reason):
            return _affected(state, reader, dates, reason)
        case SeriesEnding():
            return _running_out(event, state, reader)
        case ColleagueBooked():
            return _of_colleague(event, state, reader)
        case RequestsWaiting(space_id=space_id, waiting=waiting):
            space = state.spaces.by_id.get(space_id)
            name = plain(space.name if space else space_id)
            subject, opening = texts.waiting
            facts = Fact(texts.place, name), Fact(texts.how_many, str(waiting))
            page = Fact(texts.front_desk, f"#/desk?space={space_id}")
            return MailContent(
                reader.language, subject.format(what=_shortened(name)), opening, facts, page=page
            )
        case _:
            return None


def _affected(state: State, reader: Reader, dates: Sequence[Booking], reason: str) -> MailContent:
    """Build the email about kept bookings that cannot be used as booked, with the cause and the new hours."""
    texts = _words_for(state, reader, dates[0])
    subject, opening = texts.affected
    cause = cause_of(state, reader, dates) or Cause(opening, [], "")
    opening = cause.opening.format(seat=_named(state, reader, dates)[0])
    remarks = (texts.still_valid,)
    email = _email(
        state, reader, dates, "affected", subject, opening, reason=reason or cause.reason, remarks=remarks
    )
    return replace(email, facts=(*email.facts, *(Fact(*row) for row in cause.rows)))


def is_restored(state: State, booking: Booking) -> bool:
    """Return whether this revision of the booking undid its cancellation.

    A pending change returns as two events, the approved booking and its move, and the history has the second event's revision.
    """
    index, _, position = booking.revision.partition(".")
    revisions = booking.revision, f"{index}.{int(position) + 1}"
    return any(step.kind == "reinstated" and step.revision in revisions for step in state.history_of(booking))


def _is_released_by_staff(state: State, booking: Booking) -> bool:
    """Return whether staff, and not the check-in timer, released this revision of the booking."""
    steps = state.bookings.history_of(booking)
    return any(step.revision == booking.revision and step.by_user_id for step in steps)


def _running_out(event: SeriesEnding, state: State, reader: Reader) -> MailContent | None:
    """Build the reminder that a series runs out, or return None if the series has been extended since."""
    series = state.series.by_id.get(event.series_id)
    dates = (event.booking,)
    if series is None or series.remind_at_ms:
        return None
    subject, opening = WORDS[reader.language].series_ending
    summary = _titled(state, event.booking, _what(*_named(state, reader, dates)))
    facts = (*title_fact(state, reader, event.booking), *_facts(state, reader, dates)[:-1])
    return MailContent(
        reader.language, subject.format(what=summary), opening, facts, booking_id=event.booking.id
    )


def _of_colleague(event: ColleagueBooked, state: State, reader: Reader) -> MailContent | None:
    """Build the email with the seat and time of a colleague's booking, or return None if the colleague's account has been deleted."""
    texts = _words_for(state, reader, event.booking)
    dates = (event.booking,)
    colleague = state.accounts.users.get(event.booking.user_id)
    if colleague is None or not colleague.login:
        return None
    subject, opening = texts.colleague
    name = _shortened(colleague.display_name or colleague.login)
    summary = _what(*_named(state, reader, dates))
    facts = _facts(state, reader, dates)[:-1]  # Omit the booking id, which is private to the colleague.
    if event.others:
        facts = (*facts, Fact(texts.others, str(event.others)))
    return MailContent(
        reader.language, subject.format(who=name, what=summary), opening.format(who=name), facts
    )


def _by_whom(state: State, by_user_id: str, booking: Booking, oneself: str, deputy: str, staff: str) -> str:
    """Choose the opening sentence according to who acted: the booking's owner, their deputy, or staff."""
    if by_user_id == booking.user_id:
        return oneself
    return deputy if is_deputy(state, by_user_id, booking.user_id, booking.space_id) else staff


def with_code(
    language: Language, code: str, not_me_url: str = "", page_url: str = "", cause: str | None = None
) -> MailContent:
    """Build the address confirmation email.

    `not_me_url` is the opt-out link for a recipient who did not request it, and `cause` the `code_cause`.
    """
    texts = WORDS[language]
    subject, opening = texts.code
    ignore = texts.code_ignore
    report, link = texts.not_me
    if cause:
        opening = texts.code_causes[cause]
        ignore, report = texts.no_account
    not_me = Fact(link, not_me_url) if not_me_url else None
    remarks = (texts.code_how.format(code=code), report if not_me else ignore)
    page = Fact(texts.enter_code, f"{page_url}/#/account?part=notifications") if page_url else None
    return MailContent(
        language, subject.format(code=code), opening, remarks=remarks, code=code, not_me=not_me, page=page
    )


def reminding(booking: Booking, state: State, reader: Reader, now_ms: int) -> MailContent | None:
    """Build the reminder email for a booking, or return None if the booking has ended or changed since the reminder was due."""
    current = state.bookings.by_id.get(booking.id)
    start_ms = booking.start_cell * CELL_MS
    if current is None or current.revision != booking.revision or now_ms >= booking.end_cell * CELL_MS:
        return None
    texts = _words_for(state, reader, booking)
    subject, opening = texts.reminder
    minutes = -(-(start_ms - now_ms) // 60_000)
    if minutes > 0:
        in_time = localization.from_now(reader.language, minutes)
        opening = opening.format(in_time=in_time)
    else:
        opening = texts.begun
    return _email(state, reader, (booking,), "reminder", subject, opening)


def _check_in_remark(state: State, reader: Reader, booking: Booking) -> tuple[str, ...]:
    """Return the sentence that gives the check-in window, or () if no check-in is needed or the booking has been moved since."""
    current = state.bookings.by_id.get(booking.id)
    due_ms = check_in_due_ms(state, booking)
    if not due_ms or current is None or current.start_cell != booking.start_cell:
        return ()
    window = localization.span(
        reader, booking.start_cell * CELL_MS - EARLY_MS, due_ms, zone_of(state, booking)
    )
    return (WORDS[reader.language].check_in.format(when=window),)


def usual_words(language: Language, kind: TextKind) -> tuple[str, str]:
    """Return the default subject and opening of a kind of email, with placeholders in braces. A reminder's text assumes one hour is left."""
    subject, opening = getattr(WORDS[language], kind)
    return subject.replace("{what}", "{seat}, {space} · {when}"), _in_an_hour(language, kind, opening)


def sample(state: State, space: Space, text: MailText, now_ms: int) -> MailContent:
    """Render a template for a fictional booking: the space's first seat, tomorrow, for one hour."""
    seat_id = space.seats[0].id if space.seats else "A1"
    start_cell = (now_ms // HOUR_MS + 24) * HOUR_MS // CELL_MS
    booking = Booking(
        id="0190a0b0-0000-7000-8000-000000000000",
        space_id=space.id,
        seat_id=seat_id,
        user_id="",
        start_cell=start_cell,
        end_cell=start_cell + HOUR_MS // CELL_MS,
        status="confirmed",
        created_at_ms=now_ms,
        cancelled_at_ms=0,
        revision="",
    )
    subject, opening = getattr(WORDS[text.language], text.kind)
    opening = _in_an_hour(text.language, text.kind, opening)
    return _email(state, Reader(text.language), (booking,), text.kind, subject, opening, own=text)


def _in_an_hour(language: Language, kind: TextKind, opening: str) -> str:
    return opening.format(in_time=localization.from_now(language, 60)) if kind == "reminder" else opening


def with_footer(email: MailContent, page_url: str) -> MailContent:
    """Return the email with the footer added. Its button leads to the view or booking that the email names, or else to "My bookings"."""
    texts = WORDS[email.language]
    if email.code:
        return email  # The recipient of a confirmation code has not subscribed yet.
    if email.page:
        label, view = email.page
    elif email.booking_id:
        label = texts.open_booking
        view = f"#/booking?id={email.booking_id}"
    else:
        label = texts.page
        view = "#/mine"
    page = Fact(label, urljoin(f"{page_url}/", view)) if page_url else None
    return replace(email, page=page, footer=texts.footer)


def with_address(email: MailContent, space: Space | None) -> MailContent:
    """Return the email with the space's street address added below the place, or else as its last row."""
    if space is None or not space.street_address:
        return email
    texts = WORDS[email.language]
    facts = email.facts
    places = texts.place, ROOM_WORDS[email.language].place
    row = next((number for number, fact in enumerate(facts, 1) if fact.name in places), len(facts))
    return replace(
        email, facts=(*facts[:row], Fact(texts.address, plain(space.street_address)), *facts[row:])
    )


def with_contact(email: MailContent, space: Space | None) -> MailContent:
    """Return the email with the space's contact line as its last row."""
    if space is None or not space.contact:
        return email
    return replace(email, facts=(*email.facts, Fact(WORDS[email.language].contact, plain(space.contact))))


def with_series(
    email: MailContent,
    state: State,
    reader: Reader,
    dates: Sequence[Booking],
    live: Sequence[Booking],
    at_ms: int,
) -> MailContent:
    """Add the reader's whole series below the `dates` that the email is about, unless those are all of its coming `live` dates."""
    texts = WORDS[reader.language]
    coming = [date for date in live if date.end_cell * CELL_MS > at_ms]
    row = next((number for number, fact in enumerate(email.facts) if fact.name == texts.time), None)
    if row is None or {date.id for date in coming} <= {date.id for date in dates}:
        return email
    schedule = schedule_of(state, reader, coming)
    place = place_of(state, schedule.usual)
    is_same_place = any(fact.value == place for fact in email.facts)
    dates_label = texts.affected_dates if len(dates) > 1 else texts.time
    series_label = texts.whole_series if is_same_place else f"{texts.whole_series} ({place})"
    rows = Fact(dates_label, email.facts[row].value), Fact(series_label, plain(schedule.text))
    return replace(email, facts=(*email.facts[:row], *rows, *email.facts[row + 1 :]))


def _email(
    state: State,
    reader: Reader,
    dates: Sequence[Booking],
    kind: TextKind,
    subject: str,
    opening: str,
    *,
    reason: str = "",
    struck: tuple[Fact, ...] = (),
    remarks: tuple[str, ...] = (),
    own: MailText | None = None,
) -> MailContent:
    """Build an email about one booking or several dates of a series, applying any custom template.

    `own` overrides the stored template, for previews.
    """
    booking = dates[0]
    language = reader.language
    label, space_name, start_text = _named(state, reader, dates)
    facts = (*title_fact(state, reader, booking), *_facts(state, reader, dates))
    if reason:
        facts = (*facts, Fact(WORDS[language].reason, plain(reason)))
    # Format the subject only once, so that braces inside names stay literal text.
    subject = subject.format(what=_titled(state, booking, _what(label, space_name, start_text)))
    own = own or state.notifications.text_for(booking.space_id, language, kind)
    if own is not None:
        values = {"seat": label, "space": space_name, "when": start_text, "reason": plain(reason)}
        subject = filled(own.subject, {**values, "usual": subject}) or subject
        opening = filled_lines(own.opening, {**values, "usual": opening}) or opening
    check_in = _check_in_remark(state, reader, booking)
    remarks += check_in
    if len(dates) > 1:
        struck = ()
        if check_in:
            remarks += (WORDS[language].each_day,)
    return MailContent(
        language, subject, opening, facts=facts, struck=struck, remarks=remarks, booking_id=booking.id
    )


def _words_for(state: State, reader: Reader, booking: Booking | None) -> Words:
    is_room = booking is not None and state.spaces.is_room(booking.space_id, booking.seat_id)
    words = ROOM_WORDS if is_room else WORDS
    return words[reader.language]


def title_of(state: State, booking: Booking) -> str:
    """Return a meeting's title, for use in emails to its participants only. Return "" for a desk booking, whose subject is never emailed."""
    details = state.bookings.details.get(booking.id)
    is_meeting = booking.id in state.meetings.by_booking or state.spaces.is_room(
        booking.space_id, booking.seat_id
    )
    return plain(details.subject) if details is not None and is_meeting else ""


def title_fact(state: State, reader: Reader, booking: Booking) -> tuple[Fact, ...]:
    """Return the table row with the meeting's title, or () if there is no title."""
    title = title_of(state, booking)
    return (Fact(WORDS[reader.language].title, title),) if title else ()


def _titled(state: State, booking: Booking, summary: str) -> str:
    return " · ".join(filter(None, (_shortened(title_of(state, booking)), summary)))


def _named(state: State, reader: Reader, dates: Sequence[Booking]) -> tuple[str, str, str]:
    """Return the seat label, the space name and the short form of the time."""
    headline, _, usual = schedule_of(state, reader, dates)
    space = state.spaces.by_id.get(usual.space_id)
    space_name = space.name if space else usual.space_id
    return plain(label_of(state, usual.space_id, usual.seat_id)), plain(space_name), headline


def _what(label: str, space_name: str, time: str) -> str:
    """Return the short description of a booking for a subject line."""
    return f"{_shortened(label)}, {_shortened(space_name)} · {time}"


def _facts(state: State, reader: Reader, dates: Sequence[Booking]) -> tuple[Fact, ...]:
    """Return the table rows: location and time, and for one booking also duration and id. Callers rely on this order."""
    _, time, usual = schedule_of(state, reader, dates)
    texts = _words_for(state, reader, usual)
    facts = Fact(texts.place, place_of(state, usual)), Fact(texts.time, plain(time))
    if len(dates) > 1:
        return facts
    length = localization.length(reader.language, localization.minutes_of(usual))
    return *facts, Fact(texts.length, length), Fact(texts.number, plain(usual.id))


def place_of(state: State, booking: Booking) -> str:
    """Return the names of a booking's space and seat."""
    space = state.spaces.by_id.get(booking.space_id)
    space_name = space.name if space else booking.space_id
    return f"{plain(space_name)}, {plain(label_of(state, booking.space_id, booking.seat_id))}"


def _shortened(name: str) -> str:
    name = plain(name)
    return name if len(name) <= MAX_SUBJECT_NAME_CHARACTERS else name[: MAX_SUBJECT_NAME_CHARACTERS - 1] + "…"


def plain(text: str) -> str:
    """Return the text as one line, without control or formatting characters such as bidirectional overrides."""
    cleaned = "".join(char if unicodedata.category(char) not in _UNSEEN else " " for char in text)
    return " ".join(cleaned.split())
