"""Local time: the bookable slots of a local day, and conversions between cells (five-minute units of UTC), dates and instants.

The state machine has no time zone database, because members with different versions of it would diverge. So
the zone (`node/time_zones.py`) is resolved here, and the command carries the result as a `DayGrid` of UTC
cells, with the revision of the rules that it was computed from.

How a day's slots are computed:

- A day opens at the first instant whose wall clock shows the opening time or later, and closes likewise. So windows of
  successive days never overlap, and a time that the clock skips becomes the instant of the jump.
- Slots are equal lengths of elapsed time from the opening; a remainder at the end is not bookable. A day of 23 or 25 hours has
  as many slots as fit.
- A space that is open around the clock opens at one local midnight and closes at the next, so its days are contiguous.

Dates outside 2000-2100 are rejected: within that century all zone offsets are whole cells, and no booking needs other dates.
"""

from collections.abc import Iterator
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from functools import lru_cache
from typing import NamedTuple

from deskraft.api.core.json_encoding import WrittenInstant
from deskraft.api.core.problems import ApiError, body_error
from deskraft.node.time_zones import FIRST_YEAR as FIRST_YEAR
from deskraft.node.time_zones import LAST_YEAR as LAST_YEAR
from deskraft.node.time_zones import UnknownZoneError as UnknownZoneError
from deskraft.node.time_zones import zone_of as zone_of
from deskraft.statemachine.booking.bookings.model import DayGrid
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Hours, Space, SpaceRules, hours_on

MAX_SLOTS = 288
# Days of opening hours in one booking command: the longest booking (a week), plus a day on each side.
MAX_GRID_DAYS = 10
MAX_REMEMBERED_DAYS = 4096
MAX_REMEMBERED_TIMES = 16_384
MAX_REMEMBERED_GRIDS = 64  # Cached day grids per space.

_DAY = timedelta(days=1)
_FIRST_SECOND = datetime(FIRST_YEAR, 1, 1, tzinfo=UTC).timestamp()
_END_SECOND = datetime(LAST_YEAR + 1, 1, 1, tzinfo=UTC).timestamp()
# Cache by space id: the space and rules that the grids were computed from, and the grids by zone, first and
# last day. Records are immutable, so a changed record is a different object.
_grids: dict[str, tuple[Space, SpaceRules | None, dict[tuple[tzinfo, date, date], DayGrid]]] = {}


class Window(NamedTuple):
    """The bookable slots of one local day: `slot_count` consecutive slots, starting at `start_cell`."""

    start_cell: int
    slot_count: int


def first_instant(zone: tzinfo, day: date, minutes: int) -> int:
    """Return the epoch seconds of the first instant whose wall clock shows `minutes` after midnight of `day`, or later."""
    wall_time = datetime.combine(day, time()) + timedelta(minutes=minutes)
    # If the wall time occurs twice, the default `fold=0` selects the first occurrence.
    earlier = wall_time.replace(tzinfo=zone).astimezone(UTC)
    if earlier.astimezone(zone).replace(tzinfo=None) == wall_time:
        return int(earlier.timestamp())
    # A clock change skips `wall_time`. With the offset from after the jump it maps to an instant before the jump, and with the
    # earlier offset to an instant after it. Bisect between those two instants to find the jump.
    low = int(wall_time.replace(tzinfo=zone, fold=1).astimezone(UTC).timestamp())
    high = int(earlier.timestamp())
    while high - low > 1:
        middle = (low + high) // 2
        if datetime.fromtimestamp(middle, zone).replace(tzinfo=None) >= wall_time:
            high = middle
        else:
            low = middle
    return high


@lru_cache(maxsize=MAX_REMEMBERED_DAYS)
def _window(zone: tzinfo, opens: int, closes: int, slot_cells: int, day: date) -> Window:
    start_cell = -(-first_instant(zone, day, opens) // CELL_SECONDS)
    end_cell = first_instant(zone, day, closes) // CELL_SECONDS
    return Window(start_cell, max(0, end_cell - start_cell) // slot_cells)


def window_of(space: Space, day: date, rules: SpaceRules | None = None) -> Window:
    """Return the space's slots on one local day, possibly none. `rules` are the space's administrator-defined rules, if any."""
    opens, closes = space.opens_minutes, space.closes_minutes
    if rules is not None:
        hours = hours_on(rules, Hours(opens, closes), day.toordinal())
        opens, closes = hours.opens_minutes, hours.closes_minutes
    return _window(zone_of(space.timezone), opens, closes, space.slot_cells, day)


def open_cells(zone_name: str, hours: Hours, day: date) -> tuple[int, int]:
    """Return the half-open range of whole cells between opening and closing on a local day. The range may be empty."""
    start_cell, count = _window(zone_of(zone_name), hours.opens_minutes, hours.closes_minutes, 1, day)
    return start_cell, start_cell + count


def grid_for(space: Space, start_cell: int, slots: int, rules: SpaceRules | None) -> DayGrid:
    """Return the daily slot windows that a booking of `slots` slots from `start_cell` could touch under the space's rules.

    The grid covers the local days from the day before the booking's start to the day after its end. A space that is open around
    the clock needs those adjacent days, and alternatives to a taken seat may fall on them.
    """
    cached = _grids.get(space.id)
    if (
        cached is None
        or cached[0] is not space
        or cached[1] is not rules
        or len(cached[2]) >= MAX_REMEMBERED_GRIDS
    ):
        cached = _grids[space.id] = space, rules, {}
    grids = cached[2]
    zone = zone_of(space.timezone)
    key = zone, _local_date(zone, start_cell), _local_date(zone, start_cell + slots * space.slot_cells)
    if key not in grids:
        grids[key] = _grid(space, rules, key[1], key[2])
    return grids[key]


def _grid(space: Space, rules: SpaceRules | None, first: date, last: date) -> DayGrid:
    days = _days(first - _DAY, min(last + _DAY, first + _DAY * (MAX_GRID_DAYS - 2)))
    windows = [window_of(space, day, rules) for day in days]
    slots_of_days = tuple((window.start_cell, window.slot_count) for window in windows if window.slot_count)
    return DayGrid(space.revision, space.slot_cells, slots_of_days, *periods_of(space.timezone, first))


def periods_of(zone_name: str, day: date) -> tuple[tuple[int, int], tuple[int, int]]:
    """Return the week (from Monday) and the month that contain a local date, as ranges of cells."""
    return _periods(zone_of(zone_name), day)


@lru_cache(maxsize=MAX_REMEMBERED_DAYS)
def _periods(zone: tzinfo, day: date) -> tuple[tuple[int, int], tuple[int, int]]:
    monday, first = day - _DAY * day.weekday(), day.replace(day=1)
    edges = (monday, monday + 7 * _DAY, first, (first + 31 * _DAY).replace(day=1))
    cells = [-(-first_instant(zone, edge, 0) // CELL_SECONDS) for edge in edges]
    return (cells[0], cells[1]), (cells[2], cells[3])


def week_of(space: Space, cell: int) -> tuple[int, int]:
    """Return the range of cells of the local week (from Monday) that contains the cell."""
    return periods_of(space.timezone, local_date(space, cell))[0]


def _days(first: date, last: date) -> Iterator[date]:
    while first <= last:
        yield first
        first += _DAY


def local_date(space: Space, cell: int) -> date:
    """Return the date in the space's time zone at the start of the cell."""
    return _local_date(zone_of(space.timezone), cell)


@lru_cache(maxsize=MAX_REMEMBERED_TIMES)
def _local_date(zone: tzinfo, cell: int) -> date:
    return datetime.fromtimestamp(cell * CELL_SECONDS, zone).date()


def cell_of_instant(instant: datetime) -> int:
    """Return the cell that starts at a timezone-aware instant. Raises `ApiError` if the instant is off the grid or outside 2000-2100."""
    seconds = instant.timestamp()
    if not _FIRST_SECOND <= seconds < _END_SECOND:
        reason = f"must be within the years {FIRST_YEAR} to {LAST_YEAR}"
        raise body_error("/starts_at", reason)
    cell, rest = divmod(seconds, CELL_SECONDS)
    if rest:
        raise ApiError("off-grid", errors=[("/starts_at", "is not on a slot boundary")])
    return int(cell)


def cell_of_local(space: Space, day: date, at: time) -> int:
    """Return the cell that starts at the local date `day` and time `at` in the space's time zone.

    Raises `ApiError` if that local time does not exist, occurs twice, or is not on a cell boundary.
    """
    return _cell_of_local(zone_of(space.timezone), day, at)


@lru_cache(maxsize=MAX_REMEMBERED_TIMES)
def _cell_of_local(zone: tzinfo, day: date, at: time) -> int:
    naive = datetime.combine(day, at)
    first, second = naive.replace(tzinfo=zone), naive.replace(tzinfo=zone, fold=1)
    if first.astimezone(UTC).astimezone(zone).replace(tzinfo=None) != naive:
        detail = f"On {day} the clocks of {zone} jump over {at:%H:%M}."
        raise ApiError("nonexistent-time", detail, errors=[("/time", "does not exist on that day")])
    if first.utcoffset() != second.utcoffset():
        detail = (
            f"On {day} the clocks of {zone} show {at:%H:%M} twice. "
            "Book with `starts_at` and an offset instead."
        )
        raise ApiError("ambiguous-time", detail, errors=[("/time", "occurs twice on that day")])
    cell, rest = divmod(first.timestamp(), CELL_SECONDS)
    if rest:
        raise ApiError("off-grid", errors=[("/time", "is not on a slot boundary")])
    return int(cell)


def optional_date(ordinal: int) -> str | None:
    """Format a date ordinal as an ISO date. Return None for 0, which the state stores for no date."""
    return date.fromordinal(ordinal).isoformat() if ordinal else None


def parse_date(text: str) -> date | None:
    """Parse a date such as 2026-12-01. Return None if it is malformed or outside the bookable years."""
    if len(text) != 10 or not text.isascii():
        return None
    try:
        day = date.fromisoformat(text)
    except ValueError:
        return None
    return day if FIRST_YEAR <= day.year <= LAST_YEAR and day.isoformat() == text else None


@lru_cache(maxsize=MAX_REMEMBERED_TIMES)
def instant_of_cell(cell: int, zone: tzinfo) -> WrittenInstant:
    """Return the start of a cell as a local timestamp with the zone's offset."""
    return WrittenInstant.of(datetime.fromtimestamp(cell * CELL_SECONDS, zone).isoformat())


@lru_cache(maxsize=64)  # All changes of one log entry have the same timestamp, so a small cache is enough.
def instant_of_ms(instant_ms: int, zone: tzinfo = UTC) -> WrittenInstant:
    """Convert epoch milliseconds to a timestamp with three decimals and the zone's offset."""
    whole = datetime.fromtimestamp(instant_ms // 1000, zone)
    return WrittenInstant.of(
        whole.replace(microsecond=instant_ms % 1000 * 1000).isoformat(timespec="milliseconds")
    )
