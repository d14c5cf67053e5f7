"""Seat occupancy as bitmaps, read from the state and the archive. All reports use this module, so their figures are consistent."""

import asyncio
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from time import perf_counter
from typing import NamedTuple

from deskraft.node.archive.columns import used_key
from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.reports.leavers_in_reports import live_bookings_of_leavers
from deskraft.statemachine.accounts.departures.dates import is_held
from deskraft.statemachine.booking.approval.held_places import approved_place
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.usage import used_range
from deskraft.statemachine.keys import day_name, days_of
from deskraft.statemachine.limits import MAX_BOOKING_CELLS
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import State
from deskraft.statemachine.store.occupancy import SeatDays

# How long a report runs before it yields to the event loop. Short, because a timer may have to wait for several slices.
SLICE_SECONDS = 0.0003
MAX_SLICE_SECONDS = 0.01


class SeatUsage(NamedTuple):
    """Occupancy bitmaps by seat id, with one bit per time cell. Bit 0 is the first cell of the requested range."""

    booked: dict[str, int]  # Cells of approved bookings that were not cancelled or released.
    used: dict[str, int]  # Cells that bookings used before they were cancelled.


async def sliced[T](items: Iterable[T]) -> AsyncIterator[T]:
    """Yield the items, pausing regularly for other tasks. On a busy node the time slices grow, so a report still finishes in time."""
    slice_ends = perf_counter() + SLICE_SECONDS
    for item in items:
        yield item
        if (paused := perf_counter()) >= slice_ends:
            await asyncio.sleep(0)
            resumed = perf_counter()
            # Run for half as long as the other tasks just did, which gives the report a third of the event loop's time.
            slice_ends = resumed + min(max((resumed - paused) / 2, SLICE_SECONDS), MAX_SLICE_SECONDS)


async def read_usage(
    state: State,
    archive: ArchiveReader | None,
    space_id: str,
    cells: tuple[int, int],
    *,
    booked_seats: Sequence[str],
    used_seats: Sequence[str],
) -> SeatUsage:
    """Return the `booked` and `used` bitmaps of the given seats for a half-open range of cells.

    The result is not an atomic snapshot: seats that are read later may include newer bookings.
    """
    start, end = cells
    # Read the state before the archive, so that a booking that is archived meanwhile is not missed.
    booked = {
        seat_id: _bits(state.occupancy.seat(space_id, seat_id) or {}, start, end)
        async for seat_id in sliced(booked_seats)
    }
    async for booking_id in sliced(list(state.requests.open) if booked else ()):
        request = state.bookings.by_id.get(booking_id)
        if request is not None and request.status == "requested" and request.space_id == space_id:
            unapproved = range_bits(request.start_cell, request.end_cell, cells)
            approved = approved_place(state, request)
            if approved is not None and (approved.space_id, approved.seat_id) == (space_id, request.seat_id):
                unapproved &= ~range_bits(approved.start_cell, approved.end_cell, cells)
            if request.seat_id in booked:
                booked[request.seat_id] &= ~unapproved
    async for booking in sliced(live_bookings_of_leavers(state) if booked else ()):
        if booking.space_id == space_id and booking.seat_id in booked and is_held(state, booking):
            booked[booking.seat_id] &= ~range_bits(booking.start_cell, booking.end_cell, cells)
    used = dict.fromkeys(used_seats, 0)
    async for booking in sliced(_ended_early(state, space_id, start, end) if used else ()):
        if booking.seat_id in used and not is_held(state, booking):
            used[booking.seat_id] |= range_bits(*used_range(booking), cells)
    if archive is not None and (booked or used) and start < state.archive.mark.used_until_cell:
        archived = await archive.taken(
            state.archive.view(), space_id, [*booked, *map(used_key, used)], start, end
        )
        async for seat_id in sliced(booked_seats):
            booked[seat_id] |= archived.pop(seat_id)  # `pop` frees these megabytes of bitmaps gradually.
        async for seat_id in sliced(used_seats):
            used[seat_id] |= archived.pop(used_key(seat_id))
    return SeatUsage(booked, used)


def range_bits(start_cell: int, end_cell: int, within: tuple[int, int]) -> int:
    """Return a bitmap of the half-open cell range, clipped to the range `within`. Bit 0 is the first cell of `within`."""
    low, high = max(start_cell, within[0]), min(end_cell, within[1])
    return ((1 << high - low) - 1) << low - within[0] if low < high else 0


def runs_of(bits: int, first_cell: int) -> Iterator[tuple[int, int]]:
    """Yield each run of set bits in the bitmap as a half-open range of cells, in order."""
    while bits:
        gap = (bits & -bits).bit_length() - 1
        bits >>= gap
        length = (~bits & bits + 1).bit_length() - 1
        yield first_cell + gap, first_cell + gap + length
        bits >>= length
        first_cell += gap + length


def _ended_early(state: State, space_id: str, start_cell: int, end_cell: int) -> Iterator[Booking]:
    """Yield the unarchived bookings that were cancelled or released after their start and may overlap the range.

    The state may change during the iteration.
    """
    for day in days_of(start_cell - MAX_BOOKING_CELLS, end_cell):
        ids = tuple(state.bookings.ended_early.get(day_name(space_id, day), ()))
        yield from filter(None, map(state.bookings.by_id.get, ids))


def _bits(days: SeatDays, start_cell: int, end_cell: int) -> int:
    """Return the occupied cells of the range as one bitmap. Equivalent to `cells_between`, but linear in the days, not quadratic."""
    span = days_of(start_cell, end_cell)
    taken = [day for day in days if day in span] if len(days) < len(span) else days.keys() & span
    if not taken:
        return 0
    first, size = min(taken), CELLS_PER_DAY // 8
    parts = [bytes(size)] * (max(taken) - first + 1)
    for day in taken:
        parts[day - first] = days[day].to_bytes(size, "little")
    bits, offset = int.from_bytes(b"".join(parts), "little"), first * CELLS_PER_DAY - start_cell
    return (bits << offset if offset >= 0 else bits >> -offset) & ((1 << (end_cell - start_cell)) - 1)
