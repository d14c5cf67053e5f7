"""The monthly usage report that is emailed to staff: when it is due, and its content.

A month is stored as the number `12 * year + month - 1`, because the state machine has no calendar. A month counts as over at
noon UTC on the first of the next month, when it has ended in nearly all time zones. The leader then submits a command that
notifies each subscriber once (`statemachine.delivery.notifications.rules.announce_reports`).
"""

from __future__ import annotations

from datetime import UTC, datetime
from zoneinfo import ZoneInfo

from babel.dates import format_date

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.booking_statistics import Figures, Span, figures_of
from deskraft.node.delivery.localization import Language, length
from deskraft.node.delivery.mail.content import Fact, MailContent
from deskraft.node.delivery.mail.wording import WORDS
from deskraft.statemachine.booking.policies import is_staff
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

HALF_DAY_MS = 12 * 3_600_000
_WORDS: dict[Language, tuple[str, str, str, str]] = {
    "en": (
        "Monthly report: {month}",
        "How your spaces were used in {month}:",
        "{bookings} bookings, {people} people, {time}; no-shows: {no_shows}, cancelled: {cancelled}",
        "meeting rooms",
    ),
    "ru": (
        "{month}: итоги",
        "Как использовались ваши коворкинги ({month}):",
        "броней: {bookings}, людей: {people}, {time}; неявок: {no_shows}, отмен: {cancelled}",
        "переговорные",
    ),
}


def month_at(now_ms: int) -> int:
    """Return the number of the current month, which changes at noon UTC on the first."""
    at = datetime.fromtimestamp((now_ms - HALF_DAY_MS) // 1000, UTC)
    return 12 * at.year + at.month - 1


async def report_of(
    state: State, archive: ArchiveReader | None, user_id: str, language: Language, month: int
) -> MailContent | None:
    """Build the monthly report on the spaces where the user is staff, or return None if there are none. Booked rooms get their own row."""
    spaces = [space for space in state.spaces.by_id.values() if is_staff(state, user_id, space.id)]
    if not spaces:
        return None
    spans = [_span(space, month) for space in spaces]
    room_spans = [span._replace(rooms=True) for span in spans if state.spaces.rooms.get(span.space.id)]
    _, desks = await figures_of(state, archive, spans, "space")
    rooms = (await figures_of(state, archive, room_spans, "space"))[1] if room_spans else {}
    subject, opening, line, of_rooms = _WORDS[language]
    first = datetime(month // 12, month % 12 + 1, 1, tzinfo=UTC)
    name = format_date(first, "LLLL y", language)
    facts = tuple(
        Fact(label, _describe(line, figures, language))
        for space in spaces
        for label, figures in (
            (space.name, desks.get(space.id, Figures())),
            (f"{space.name}, {of_rooms}", rooms.get(space.id)),
        )
        if figures is not None
    )
    opening = opening.format(month=name)
    page = Fact(WORDS[language].front_desk, "#/desk")
    return MailContent(language, subject.format(month=name[:1].upper() + name[1:]), opening, facts, page=page)


def _describe(line: str, figures: Figures, language: Language) -> str:
    return line.format(
        bookings=figures.bookings,
        people=f"{figures.people}+" if figures.people_incomplete else figures.people,
        time=length(language, figures.minutes),
        no_shows=figures.no_shows,
        cancelled=figures.cancelled,
    )


def _span(space: Space, month: int) -> Span:
    zone = ZoneInfo(space.timezone)
    first, end = (
        int(datetime(month_number // 12, month_number % 12 + 1, 1, tzinfo=zone).timestamp()) // CELL_SECONDS
        for month_number in (month, month + 1)
    )
    return Span(space, first, end)
