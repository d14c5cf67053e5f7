"""Expands booking rows that have dates but no times. Each open day in the row's range becomes a booking from opening to closing time."""

from collections.abc import Callable
from dataclasses import replace
from datetime import date, timedelta

from deskraft.api.core.local_time import (
    FIRST_YEAR,
    LAST_YEAR,
    instant_of_cell,
    open_cells,
    window_of,
    zone_of,
)
from deskraft.api.core.problems import KINDS
from deskraft.api.imports.reader.table import Row
from deskraft.api.imports.reader.times import parse, split_range
from deskraft.api.imports.reader.vocabulary import meaning
from deskraft.statemachine.booking.past.recording import opening_of
from deskraft.statemachine.record import CELL_MINUTES, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Space, Timetable, hours_on
from deskraft.statemachine.state import State

# Days covered by one imported booking row without times. More cause the line error booking-too-long.
MAX_DAYS_OF_ROW = 31

_TIME_FIELDS = ("starts", "ends", "date", "end_date", "time", "timezone")


def dates_of(row: Row) -> tuple[date, date] | None:
    """Return the first and last date of a date-only row, or None if the row has a time or no date. Raises `LineError`."""
    texts = {
        name: text for name in _TIME_FIELDS[:-1] if (text := row.get(name)) and not meaning("time", text)
    }
    if "time" in texts or not texts.keys() & {"starts", "date"}:
        return None
    cells = list(texts.items())
    if list(texts) == ["date"] and parse(texts["date"]) is None and (ends := split_range(texts["date"])):
        cells = [("date", ends[0]), ("end_date", ends[1])]
    dates: dict[str, date] = {}
    for name, text in cells:
        day, clock = row.when(name, text)
        # Some applications write a plain date as midnight. Midnight counts as a real time only if the row says when it ends.
        has_end = len(cells) > 1 or (name == "starts" and row.get("duration"))
        has_time = clock is not None and (clock.elapsed or has_end)
        if day is None or has_time:
            return None
        if not FIRST_YEAR <= day.year <= LAST_YEAR:
            raise row.invalid_time(name)
        if dates.setdefault("first" if name in ("starts", "date") else "last", day) != day:
            raise row.invalid_time(name)
    return dates["first"], dates.get("last", dates["first"])


def rows_of(
    state: State,
    space: Space,
    row: Row,
    first: date,
    last: date,
    was_booked: Callable[[int, int], bool],
    *,
    includes_last: bool,
) -> list[Row]:
    """Return a copy of the row for each open day, with that day's opening hours as start and end. Raises `LineError`.

    `includes_last` says that the row is known to cover its last date, so that no question arises in a space that never closes.
    A day gets its usual or earlier hours instead if `was_booked` finds the row's booking between those cells.
    """
    column = "ends" if row.get("ends") else "end_date"
    if last < first:
        raise row.error(column, "ends-before-start", "the last date is before the first")
    if (last - first).days >= MAX_DAYS_OF_ROW:
        detail = f"a row can cover at most {MAX_DAYS_OF_ROW} days: split it, or import it as a fixed desk"
        raise row.error(column, "booking-too-long", detail, str(MAX_DAYS_OF_ROW))
    rules = state.spaces.rules.get(space.id)
    zone = zone_of(space.timezone)
    windows = [window_of(space, first + timedelta(days), rules) for days in range((last - first).days + 1)]
    if first < last and all(window.slot_count * space.slot_cells >= CELLS_PER_DAY for window in windows):
        answer = "include" if includes_last else row.answer("last-day")
        if answer not in ("include", "exclude"):
            detail = f"the space never closes, so the booking may end as {last} begins, or include that day"
            raise row.error(column, "ambiguous-end", detail).asking("last-day", "include", "exclude")
        if answer == "exclude":
            windows.pop()
    rest = {name: text for name, text in row.cells.items() if name not in (*_TIME_FIELDS, "duration")}
    rows = []
    for days, (start_cell, slots) in enumerate(windows):
        cells = start_cell, start_cell + slots * space.slot_cells
        if others := _known_hours(state, space, first + timedelta(days)) - {cells}:
            cells = next((hours for hours in (cells, *sorted(others)) if was_booked(*hours)), cells)
        if cells[0] < cells[1]:
            starts, ends = (instant_of_cell(cell, zone).isoformat() for cell in cells)
            rows.append(replace(row, cells={**rest, "starts": starts, "ends": ends}, other_hours=others))
    if not rows:
        raise row.error("date" if row.get("date") else "starts", "closed", KINDS["closed"].title)
    return rows


def _known_hours(state: State, space: Space, day: date) -> set[tuple[int, int]]:
    """Return the first and the end cell of a date under all weekly and special hours that it has had."""
    rows = (*state.past.openings.of(space.id), *state.past.replaced_openings.of(space.id))
    openings = [row.opening for row in rows]
    openings.append(opening_of(space, state.spaces.rules.get(space.id)))
    known = set()
    for opening in openings:
        weekly = opening.week[day.weekday()]
        special = hours_on(Timetable((), opening.special_days, ()), weekly, day.toordinal())
        known |= {(weekly, opening.slot_minutes), (special, opening.slot_minutes)}
    ranges = set()
    for hours, slot_minutes in known:
        start_cell, end_cell = open_cells(space.timezone, hours, day)
        ranges.add((start_cell, end_cell - (end_cell - start_cell) % (slot_minutes // CELL_MINUTES)))
    return ranges
