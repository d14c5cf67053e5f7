"""Computes the time that a change of opening hours closes, and the slots that remain for waitlist entries.

Closed time is the cell ranges that are open before the change but not after it. If the time zone changes, it also includes all
open time whose local time changes: bookings keep their instants, so a user who booked 10:00 must be notified of the new local
time.

From rules version 3, the state machine computes closed time from `offsets_for`. `closing_of` is for clusters on an earlier
version. It scans a change of weekly hours or time zone up to shortly after the last accepted booking (`until_cell`). If a later
booking is made in the meantime, the command is rejected and recomputed.
"""

from collections.abc import Iterable
from datetime import UTC, date, datetime, timedelta

from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR, local_date, open_cells, window_of, zone_of
from deskraft.api.core.problems import ApiError
from deskraft.node.time_zones import offsets_in_use
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.limits import (
    MAX_BOOKING_CELLS,
    MAX_CELL,
    MAX_CLOSING_RANGES,
    MAX_LINE_WINDOWS,
    MAX_REFITTED_AT_ONCE,
)
from deskraft.statemachine.record import CELL_MS, CELL_SECONDS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Hours, Offsets, Space, SpaceRules, hours_on, seat_name
from deskraft.statemachine.spaces.spaces.rules import without
from deskraft.statemachine.state import State

# How far past the last booking to scan, so that concurrent new bookings rarely fall outside the scanned range.
SLACK_CELLS = 14 * CELLS_PER_DAY
# Days scanned for a change of opening hours (about three years). A longer range can cause change-too-wide.
MAX_CHECKED_DAYS = 1_100
MAX_SPECIAL_LENGTH_DAYS = 400  # The longest date range that can be given special hours.
_EPOCH_DAY = date(1970, 1, 1).toordinal()


def offsets_for(
    space: Space, before: SpaceRules, after: SpaceRules, zone_after: str, *, are_stored: bool = True
) -> tuple[Offsets, Offsets] | None:
    """Return the UTC offsets of the space's time zone before and after a change, or None if the state machine does not need them.

    It needs them if the zone or the hours change, or if it has not stored them yet, because they give the dates of charges.
    """
    is_same = (space.timezone, before.week, before.special_days) == (
        zone_after,
        after.week,
        after.special_days,
    )
    if is_same and are_stored:
        return None
    return offsets_in_use(space.timezone), offsets_in_use(zone_after)


def closing_of(
    state: State, space: Space, before: SpaceRules, after: SpaceRules, zone_after: str, now_ms: int
) -> tuple[tuple[tuple[int, int], ...], int]:
    """Return the cell ranges that the change closes, and the cell up to which the search ran. Raises `ApiError`."""
    if space.timezone == zone_after and before.week == after.week:
        days = _days_of_exceptions(before, after)
        until_cell = MAX_CELL
    else:
        last_end, last_id = _last_booking(state, space, now_ms)
        until_cell = last_end + SLACK_CELLS
        first = (now_ms // CELL_MS - MAX_BOOKING_CELLS) // CELLS_PER_DAY + _EPOCH_DAY - 1
        last = until_cell // CELLS_PER_DAY + _EPOCH_DAY + 1
        if last - first > MAX_CHECKED_DAYS:
            detail = f"Booking {last_id} ends about three years from now, or later. Cancel it, or finish the cluster's upgrade."
            raise ApiError("change-too-wide", detail)
        days = range(first, last + 1)
    usual = Hours(space.opens_minutes, space.closes_minutes)
    same_zone = space.timezone == zone_after
    opened: list[tuple[int, int]] = []
    left: list[tuple[int, int]] = []
    renamed: list[tuple[int, int]] = []
    for day in days:
        was, becomes = hours_on(before, usual, day), hours_on(after, usual, day)
        if same_zone and was == becomes:
            continue
        open_then = _range_of(space.timezone, was, day)
        opened += open_then
        left += _range_of(zone_after, becomes, day)
        renamed += [cells for cells in open_then if not _same_clocks(space.timezone, zone_after, cells)]
    closing = without(opened, without(left, renamed))
    if len(closing) > MAX_CLOSING_RANGES:
        raise ApiError("change-too-wide", "The change closes too many time ranges at once.")
    return tuple(closing), until_cell


def windows_of_line(state: State, space: Space, after: SpaceRules) -> tuple[tuple[int, int], ...]:
    """Return the new opening windows of the days that have waitlist entries, limited to the earliest MAX_LINE_WINDOWS days.
    `space` is the space after the change.
    """
    days: set[date] = set()
    waitlist = state.waitlist
    provisional = waitlist.provisional_in(space.id, MAX_REFITTED_AT_ONCE)
    provisional_days = (
        day for entry in provisional for day in days_of(entry.want.start_cell, entry.end_cell)
    )
    waited = sorted({*waitlist.queues.get(space.id, ()), *provisional_days})
    for utc_day in waited[:MAX_LINE_WINDOWS]:
        day = local_date(space, utc_day * CELLS_PER_DAY) - timedelta(days=1)
        last = local_date(space, (utc_day + 1) * CELLS_PER_DAY) + timedelta(days=1)
        while day <= last:
            days.add(day)
            day += timedelta(days=1)
    windows = (window_of(space, day, after) for day in sorted(days)[:MAX_LINE_WINDOWS])
    return tuple((window.start_cell, window.slot_count) for window in windows if window.slot_count)


def _days_of_exceptions(before: SpaceRules, after: SpaceRules) -> Iterable[int]:
    """Return the sorted dates of the special-day ranges that the change adds or removes."""
    either = set(before.special_days) ^ set(after.special_days)
    return sorted({day for special in either for day in range(special.first_day, special.last_day + 1)})


def _last_booking(state: State, space: Space, now_ms: int) -> tuple[int, str]:
    """Return the end cell and id of the space's live booking that ends last."""
    bookings = state.bookings
    seats = (
        bookings.live_by_seat.get(seat_name(space.id, seat_id))
        for seat_id in state.occupancy.seat_ids(space.id)
    )
    # A seat's bookings do not overlap, so the last to start is also the last to end.
    last = (bookings.by_id[days[max(days)][-1]] for days in seats if days)
    ends = [(booking.end_cell, booking.id) for booking in last if booking.end_cell * CELL_MS > now_ms]
    return max(ends, default=(now_ms // CELL_MS, ""))


def _range_of(zone: str, hours: Hours, day: int) -> list[tuple[int, int]]:
    where = date.fromordinal(day)
    if hours.closed or not FIRST_YEAR <= where.year <= LAST_YEAR:
        return []
    start_cell, end_cell = open_cells(zone, hours, where)
    return [(start_cell, end_cell)] if start_cell < end_cell else []


def _same_clocks(zone: str, other: str, cells: tuple[int, int]) -> bool:
    """Return whether two time zones have the same UTC offset at both ends of a cell range within one day."""
    ends = [datetime.fromtimestamp(cell * CELL_SECONDS, UTC) for cell in (cells[0], cells[1] - 1)]
    first, second = zone_of(zone), zone_of(other)
    return all(end.astimezone(first).utcoffset() == end.astimezone(second).utcoffset() for end in ends)
