"""The monthly usage report that is emailed to staff: when it is due, and its content.

A month is stored as the number `12 * year + month - 1`, because the state machine has no calendar. A month counts as over at
noon UTC on the first of the next month, when it has ended in nearly all time zones. The leader then submits a command that
notifies each subscriber once (`statemachine.delivery.notifications.rules.announce_reports`).
"""

from collections import Counter
from datetime import UTC, datetime

from babel.dates import format_date
from babel.units import format_unit

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail.content import Fact, MailContent
from deskraft.node.delivery.mail.wording import WORDS
from deskraft.node.reports.booking_statistics import (
    Figures,
    Span,
    all_batches,
    confirmed_time,
    figures_of,
    pasts_of,
)
from deskraft.node.time_zones import zone_of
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
    minutes = await _booked_minutes(state, archive, spans)
    subject, opening, line, of_rooms = _WORDS[language]
    first = datetime(month // 12, month % 12 + 1, 1, tzinfo=UTC)
    name = format_date(first, "LLLL y", language)
    facts = tuple(
        Fact(label, _describe(line, figures, minutes[space.id, is_room], language))
        for space in spaces
        for label, figures, is_room in (
            (space.name, desks.get(space.id, Figures()), False),
            (f"{space.name}, {of_rooms}", rooms.get(space.id), True),
        )
        if figures is not None
    )
    opening = opening.format(month=name)
    page = Fact(WORDS[language].front_desk, "#/desk")
    return MailContent(language, subject.format(month=name[:1].upper() + name[1:]), opening, facts, page=page)


async def _booked_minutes(
    state: State, archive: ArchiveReader | None, spans: list[Span]
) -> Counter[tuple[str, bool]]:
    """Return the minutes that month's end shows, by space id and by whether they are of rooms. Fixed desks have none."""
    minutes: Counter[tuple[str, bool]] = Counter()
    pasts = await pasts_of(state, spans)
    async for batch in all_batches(state, archive, spans):
        for _, is_room, booked in confirmed_time(pasts[batch.space_id], batch):
            minutes[batch.space_id, is_room] += booked
    return minutes


def _describe(line: str, figures: Figures, minutes: int, language: Language) -> str:
    return line.format(
        bookings=figures.bookings,
        people=f"{figures.people}+" if figures.people_incomplete else figures.people,
        time=format_unit(round(minutes / 60, 2), "duration-hour", locale=language),
        no_shows=figures.no_shows,
        cancelled=figures.cancelled,
    )


def _span(space: Space, month: int) -> Span:
    zone = zone_of(space.timezone)
    first, end = (
        int(datetime(month_number // 12, month_number % 12 + 1, 1, tzinfo=zone).timestamp()) // CELL_SECONDS
        for month_number in (month, month + 1)
    )
    return Span(space, first, end)
