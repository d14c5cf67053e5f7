"""The content of a notification: subject, sentences and facts, in the user's language. Pure: no MIME, no SMTP.

A letter is a list of parts and not a text, so that the plain and the HTML form (`mail_mime.py`) say the same.

Invariants.
- A letter about a booking describes the booking as the event left it. Only the names of the space and the seat are current.
- What goes to an address that is not confirmed holds nothing that whoever entered the address has chosen, but for its language and a meeting's
  title, which the daily limits on guests bound. Otherwise any user could have their own words mailed to any address.
- Nothing here has a line break or another control character in it: names come from people, and end up in headers.
"""

from __future__ import annotations

import unicodedata
from dataclasses import dataclass, replace
from typing import NamedTuple

from deskraft.node.delivery import localization
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail.templates import filled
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
from deskraft.statemachine.booking.waitlist.model import WaiterPromoted
from deskraft.statemachine.delivery.mail_texts.model import MailText, TextKind
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked, RequestsWaiting
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

_UNSEEN = frozenset(("Cc", "Cf", "Cs", "Zl", "Zp"))  # general categories of Unicode
HOUR_MS = 3_600_000
MAX_SUBJECT_NAME_CHARACTERS = 60  # of a seat or a space; what is longer is cut


class Fact(NamedTuple):
    """One line of a letter's table."""

    name: str
    value: str


@dataclass(frozen=True)
class MailContent:
    """The content of a mail. `struck` are facts that hold no more, such as the place before a move."""

    language: Language
    subject: str
    opening: str
    facts: tuple[Fact, ...] = ()
    struck: tuple[Fact, ...] = ()
    remarks: tuple[str, ...] = ()
    code: str = ""
    not_me: Fact | None = None  # the link for a recipient who did not ask for the code
    page: Fact | None = None  # what the page is called, and where it is
    footer: str = ""

    @property
    def before(self) -> str:
        """The heading over what is struck."""
        return WORDS[self.language].before


def about(event: Event, state: State, language: Language) -> MailContent | None:
    """The mail to the owner of the event's booking; None if the event causes no notification."""
    words = _words_for(state, language, getattr(event, "booking", None))
    match event:
        case SeatBooked(booking=booking, by_user_id=by):
            ways = words.confirmed[1], words.confirmed_by_deputy, words.confirmed_for_you
            opening = _by_whom(state, by or booking.user_id, booking, *ways)
            return _email(state, language, booking, "confirmed", words.confirmed[0], opening)
        case BookingRequested(booking=booking):
            return _email(state, language, booking, "requested", *words.requested)
        case BookingApproved(booking=booking):
            return _email(state, language, booking, "approved", *words.approved)
        case BookingDeclined(booking=booking, by_user_id=by, reason=reason):
            subject, opening = words.declined
            opening = opening if by else words.lapsed
            return _email(state, language, booking, "declined", subject, opening, reason=reason)
        case WaiterPromoted(booking=booking):
            if booking.status == "requested":
                opening = f"{words.turn} {words.waits}"
                return _email(state, language, booking, "requested", words.requested[0], opening)
            return _email(state, language, booking, "promoted", *words.promoted)
        case BookingMoved(booking=booking, before=before, cause="ended"):
            struck = _facts(state, language, before)[:2]
            return _email(state, language, booking, "moved", *words.ended, struck=struck)
        case BookingMoved(booking=booking, by_user_id=by, cause="declined", reason=reason):
            subject, opening = words.change_declined
            opening = opening if by else words.change_lapsed
            return _email(state, language, booking, "moved", subject, opening, reason=reason)
        case BookingMoved(booking=booking, before=before, by_user_id=by, approved=approved):
            ways = words.moved[1], words.moved_by_deputy, words.moved_for_you
            opening = _by_whom(state, by, booking, *ways)
            struck = _facts(state, language, before)[:2]
            waits = (
                (words.change_waits if approved else words.waits,) if booking.status == "requested" else ()
            )
            return _email(
                state, language, booking, "moved", words.moved[0], opening, struck=struck, remarks=waits
            )
        case BookingCancelled(booking=booking, by_user_id=by, reason=reason):
            ways = words.cancelled[1], words.cancelled_by_deputy, words.cancelled_for_you
            opening = _by_whom(state, by, booking, *ways)
            return _email(state, language, booking, "cancelled", words.cancelled[0], opening, reason=reason)
        case BookingReleased(booking=booking):
            return _email(state, language, booking, "released", *words.released)
        case BookingAffected(booking=booking, reason=reason):
            return _email(
                state,
                language,
                booking,
                "affected",
                *words.affected,
                reason=reason,
                remarks=(words.still_valid,),
            )
        case ColleagueBooked():
            return _of_colleague(event, state, language)
        case RequestsWaiting(space_id=space_id, waiting=waiting):
            space = state.spaces.by_id.get(space_id)
            name = plain(space.name if space else space_id)
            subject, opening = words.waiting
            facts = Fact(words.place, name), Fact(words.how_many, str(waiting))
            return MailContent(language, subject.format(what=_shortened(name)), opening, facts)
        case _:
            return None


def _of_colleague(event: ColleagueBooked, state: State, language: Language) -> MailContent | None:
    """The seat and time of a colleague's booking; None when they have left meanwhile."""
    words, booking = _words_for(state, language, event.booking), event.booking
    colleague = state.accounts.users.get(booking.user_id)
    if colleague is None or not colleague.login:
        return None
    subject, opening = words.colleague
    who, what = _shortened(colleague.display_name or colleague.login), _what(state, language, booking)
    facts = _facts(state, language, booking)[:-1]  # the number is the colleague's
    if event.others:
        facts = (*facts, Fact(words.others, str(event.others)))
    return MailContent(language, subject.format(who=who, what=what), opening.format(who=who), facts)


def _by_whom(state: State, by_user_id: str, booking: Booking, oneself: str, deputy: str, staff: str) -> str:
    """Which of these to say: somebody did it themselves, or whom they let do so, or staff."""
    if by_user_id == booking.user_id:
        return oneself
    return deputy if booking.user_id in state.accounts.represents.get(by_user_id, ()) else staff


def with_code(language: Language, code: str, not_me_url: str = "") -> MailContent:
    """The address confirmation mail; `not_me_url` is for a recipient who did not request it."""
    words = WORDS[language]
    subject, opening = words.code
    ignore, link = words.not_me
    not_me = Fact(link, not_me_url) if not_me_url else None
    remarks = (words.code_how.format(code=code), ignore if not_me else words.code_ignore)
    return MailContent(
        language, subject.format(code=code), opening, remarks=remarks, code=code, not_me=not_me
    )


def reminding(booking: Booking, state: State, language: Language, now_ms: int) -> MailContent | None:
    """The letter before the start; None when it is too late for one, or the booking has been changed since."""
    current = state.bookings.by_id.get(booking.id)
    start_ms = booking.start_cell * CELL_MS
    if current is None or current.revision != booking.revision or now_ms >= booking.end_cell * CELL_MS:
        return None
    words = _words_for(state, language, booking)
    subject, opening = words.reminder
    minutes = -(-(start_ms - now_ms) // 60_000)
    opening = opening.format(in_time=localization.from_now(language, minutes)) if minutes > 0 else words.begun
    return _email(state, language, booking, "reminder", subject, opening)


def _check_in_remark(state: State, language: Language, booking: Booking) -> tuple[str, ...]:
    """When to check in; empty if that is not needed, or the booking has been moved since."""
    current = state.bookings.by_id.get(booking.id)
    due_ms = check_in_due_ms(state, booking)
    if not due_ms or current is None or current.start_cell != booking.start_cell:
        return ()
    window = localization.span(
        language, booking.start_cell * CELL_MS - EARLY_MS, due_ms, _zone_of(state, booking)
    )
    return (WORDS[language].check_in.format(when=window),)


def usual_words(language: Language, kind: TextKind) -> tuple[str, str]:
    """Subject and opening of a kind of mail, with what is filled in in braces; a reminder says that there is an hour left."""
    subject, opening = getattr(WORDS[language], kind)
    return subject.replace("{what}", "{seat}, {space} · {when}"), _in_an_hour(language, kind, opening)


def sample(state: State, space: Space, text: MailText, now_ms: int) -> MailContent:
    """A letter in these words about a booking that is made up: the first seat of a space, tomorrow for an hour."""
    seat_id = space.seats[0].id if space.seats else "A1"
    start_cell = (now_ms // HOUR_MS + 24) * HOUR_MS // CELL_MS
    booking = Booking(
        "0190a0b0-0000-7000-8000-000000000000", space.id, seat_id, "", start_cell, start_cell + HOUR_MS // CELL_MS, "confirmed", now_ms, 0, "",
    )  # fmt: skip
    subject, opening = getattr(WORDS[text.language], text.kind)
    opening = _in_an_hour(text.language, text.kind, opening)
    return _email(state, text.language, booking, text.kind, subject, opening, own=text)


def _in_an_hour(language: Language, kind: TextKind, opening: str) -> str:
    return opening.format(in_time=localization.from_now(language, 60)) if kind == "reminder" else opening


def with_footer(email: MailContent, cluster: str, page_url: str) -> MailContent:
    """The letter with its footer appended."""
    words = WORDS[email.language]
    if email.code:
        return email  # its reader has asked for nothing yet
    page = Fact(words.page, page_url) if page_url else None
    return replace(email, page=page, footer=words.footer.format(cluster=cluster))


def _email(
    state: State,
    language: Language,
    booking: Booking,
    kind: TextKind,
    subject: str,
    opening: str,
    *,
    reason: str = "",
    struck: tuple[Fact, ...] = (),
    remarks: tuple[str, ...] = (),
    own: MailText | None = None,
) -> MailContent:
    """`own` are the words to try instead of those that the state has."""
    what = _what(state, language, booking)
    if title := title_of(state, booking):
        what = f"{_shortened(title)} · {what}"
    facts = (*title_fact(state, language, booking), *_facts(state, language, booking))
    if reason:
        facts = (*facts, Fact(WORDS[language].reason, plain(reason)))
    # The subject's own braces are filled in once: what a name has in it is text.
    subject = subject.format(what=what)
    own = own or state.notifications.text_for(booking.space_id, language, kind)
    if own is not None:
        label, place, at = _named(state, language, booking)
        values = {"seat": label, "space": place, "when": at, "reason": plain(reason)}
        subject = filled(own.subject, {**values, "usual": subject}) or subject
        opening = filled(own.opening, {**values, "usual": opening}) or opening
    remarks = (*remarks, *_check_in_remark(state, language, booking))
    return MailContent(language, subject, opening, facts, struck, remarks)


def _words_for(state: State, language: Language, booking: Booking | None) -> Words:
    is_room = booking is not None and state.spaces.is_room(booking.space_id, booking.seat_id)
    return (ROOM_WORDS if is_room else WORDS)[language]


def title_of(state: State, booking: Booking) -> str:
    """The title of a meeting, for its participants alone. A desk's subject is not mailed."""
    details = state.bookings.details.get(booking.id)
    is_meeting = booking.id in state.meetings.by_booking or state.spaces.is_room(
        booking.space_id, booking.seat_id
    )
    return plain(details.subject) if details is not None and is_meeting else ""


def title_fact(state: State, language: Language, booking: Booking) -> tuple[Fact, ...]:
    """The line with a meeting's title, if it has one."""
    title = title_of(state, booking)
    return (Fact(WORDS[language].title, title),) if title else ()


def _named(state: State, language: Language, booking: Booking) -> tuple[str, str, str]:
    """The names of a booking's seat and space, and its start."""
    space = state.spaces.by_id.get(booking.space_id)
    label, place = label_of(space, booking.seat_id), space.name if space else booking.space_id
    return plain(label), plain(place), localization.when_short(language, booking, _zone_of(state, booking))


def _what(state: State, language: Language, booking: Booking) -> str:
    """A booking in a subject."""
    label, place, at = _named(state, language, booking)
    return f"{_shortened(label)}, {_shortened(place)} · {at}"


def _facts(state: State, language: Language, booking: Booking) -> tuple[Fact, ...]:
    """Place and time first."""
    words, space = _words_for(state, language, booking), state.spaces.by_id.get(booking.space_id)
    place = plain(space.name if space else booking.space_id)
    return (
        Fact(words.place, f"{place}, {plain(label_of(space, booking.seat_id))}"),
        Fact(words.time, localization.when(language, booking, _zone_of(state, booking))),
        Fact(words.length, localization.length(language, localization.minutes_of(booking))),
        Fact(words.number, plain(booking.id)),
    )


def place_and_time(state: State, language: Language, booking: Booking) -> tuple[str, str]:
    """Where and when a booking is, in words."""
    place, time, *_ = _facts(state, language, booking)
    return place.value, time.value


def _zone_of(state: State, booking: Booking) -> str:
    space = state.spaces.by_id.get(booking.space_id)
    return space.timezone if space else "UTC"


def _shortened(name: str) -> str:
    name = plain(name)
    return name if len(name) <= MAX_SUBJECT_NAME_CHARACTERS else name[: MAX_SUBJECT_NAME_CHARACTERS - 1] + "…"


def plain(text: str) -> str:
    """One line without control and formatting characters, among them those that turn the direction of the text."""
    kept = "".join(each if unicodedata.category(each) not in _UNSEEN else " " for each in text)
    return " ".join(kept.split())
