"""The sentences that say what has changed in a meeting or a series, for its owner and its attendees alike."""

from collections.abc import Iterator, Sequence

from msgspec.structs import asdict, replace

from deskraft.node.delivery import localization
from deskraft.node.delivery.localization import Language, Reader
from deskraft.node.delivery.mail.content import place_of, plain
from deskraft.node.delivery.mail.itip import local_start
from deskraft.node.delivery.mail.schedule import SHORTEST_RUN, schedule_of, zone_of
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.rooms.model import Changes
from deskraft.statemachine.state import State

_SENTENCES: dict[Language, dict[str, str]] = {
    "en": {
        "day": "It is now on {now} instead of {was}.",
        "days": "The dates have moved: the first is now on {now} instead of {was}.",
        "time": "The time is now {now} instead of {was}.",
        "place": "The place is now {now} instead of {was}.",
        "stays": "Not changed: {now}.",
        "title": "The title has changed.",
        "people": "The list of attendees has changed.",
        "approved": "The room booking has been approved.",
        "renamed": "The room has a new name or address: {now}.",
        "added": "Dates have been added to the series.",
        "restored": "{now} is part of the series again.",
        "dropped": "Other dates of the series are cancelled.",
        "time-zone": "The rules of the time zone have changed. The local time stays the same, and this email updates your calendar.",
        "handed-over": "Those dates have a new organiser, who invites you again.",
        "ends": "The series now ends on {now}.",
    },
    "ru": {
        "day": "Новая дата: {now} (было: {was}).",
        "days": "Даты перенесены. Первая из них: {now} (было: {was}).",
        "time": "Новое время: {now} (было: {was}).",
        "place": "Новое место: {now} (было: {was}).",
        "stays": "Без изменений: {now}.",
        "title": "Изменилась тема.",
        "people": "Изменился список участников.",
        "approved": "Бронь переговорной подтверждена.",
        "renamed": "У переговорной новое название или адрес: {now}.",
        "added": "В серию добавлены даты.",
        "restored": "Отменённая дата снова в серии: {now}.",
        "dropped": "Некоторые другие даты серии отменены.",
        "time-zone": "Правила часового пояса изменились. Местное время осталось прежним, а это письмо обновит ваш календарь.",
        "handed-over": "У этих дат новый организатор, от него придёт приглашение.",
        "ends": "Теперь последняя дата серии — {now}.",
    },
}


def in_words(
    state: State,
    reader: Reader,
    changes: Changes,
    dates: Sequence[Booking],
    others: Sequence[Booking],
    *,
    at_ms: int,
) -> str:
    """Describe the changes made at `at_ms` to `dates`, which are sorted by start. `others` are the reader's other live dates of the same series."""
    sentences = _SENTENCES[reader.language]
    parts = _parts(state, reader, changes, dates, others, at_ms=at_ms)
    return " ".join(sentences[name].format(was=was, now=now).replace("г..", "г.") for name, was, now in parts)


def additions(state: State, dates: Sequence[Booking], others: Sequence[Booking]) -> Changes:
    """Return the change that new `dates` make to a series in which the reader has `others`. The first invitation changes nothing."""
    series = state.series.of(dates[0])
    if series is None or all(other.created_at_ms > dates[0].created_at_ms for other in others):
        return Changes()
    if len(dates) == 1 and series.date_of(dates[0].id).restored:
        return Changes(("restored",))
    return Changes(("added",))


def _parts(
    state: State,
    reader: Reader,
    changes: Changes,
    dates: Sequence[Booking],
    others: Sequence[Booking],
    *,
    at_ms: int,
) -> Iterator[tuple[str, str, str]]:
    """Yield the name of each sentence that applies, with the old and the new value."""
    first = dates[0]
    later = [date for date in others if date.start_cell > first.start_cell]
    if changes.was is not None and changes.now is not None:
        was = _described(state, reader, replace(first, **asdict(changes.was)))
        now = _described(state, reader, replace(first, **asdict(changes.now)))
        names = "days" if len(dates) > 1 else "day", "time", "place"
        for name, old, new in zip(names, was, now, strict=True):
            if old != new:
                yield name, old, new
        # The series may have gained dates while the email waited.
        older = [date for date in others if date.created_at_ms <= at_ms]
        unmoved = [date for date in older if date.start_cell >= changes.was.start_cell]
        if unmoved and len(dates) > 1:
            yield "stays", "", _days_and_times(state, reader, unmoved)
    day, _, place = _described(state, reader, first)
    for kind in changes.kinds:
        if kind != "restored" or (others and len(dates) == 1):
            yield kind, "", place if kind == "renamed" else day
    if others and not later and first.status not in LIVE:
        yield "ends", "", _described(state, reader, max(others, key=lambda date: date.start_cell))[0]
    elif "added" in changes.kinds and all(date.start_cell < dates[-1].start_cell for date in later):
        yield "ends", "", _described(state, reader, dates[-1])[0]


def _days_and_times(state: State, reader: Reader, dates: Sequence[Booking]) -> str:
    if len(dates) >= SHORTEST_RUN:
        return plain(schedule_of(state, reader, dates).text.removesuffix("."))
    described = (_described(state, reader, date) for date in dates)
    return "; ".join(f"{day}, {hours}" for day, hours, _ in described)


def _described(state: State, reader: Reader, booking: Booking) -> tuple[str, str, str]:
    """Return a booking's day, its local times and its place."""
    zone = zone_of(state, booking)
    day = local_start(booking, zone).date()
    return (
        localization.dates(reader.language, day, day),
        localization.hours(reader, booking, zone),
        place_of(state, booking),
    )
