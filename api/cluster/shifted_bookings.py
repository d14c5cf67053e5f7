"""Finds the future bookings whose local time has shifted because the time zone data was updated."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from datetime import timedelta, timezone
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.api.booking.series.commands import plan_of
from deskraft.api.core.local_time import instant_of_cell, instant_of_ms, zone_of
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.zone_offsets import offsets_of
from deskraft.api.spaces.time_zones import current_offsets
from deskraft.statemachine.booking.bookings.history import placed_at_ms
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.booking.series.plans import dates_of
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import offset_at
from deskraft.statemachine.spaces.spaces.model import Offsets, Space
from deskraft.statemachine.spaces.spaces.rules import live_bookings_of_seat
from deskraft.statemachine.spaces.time_zones.model import ZoneData
from deskraft.statemachine.state import State
from deskraft.timezone_data import overridden_timezone
from deskraft.wire.cluster import ShiftedBookingView, ShiftedSpaceView

MAX_SHIFTED_LISTED = 500  # Shifted bookings listed per space in a diagnosis. `count` still gives the total.
# A booking made at most this long before the first time zone record is assumed to have used the
# recorded data.
FIRST_RECORD_MS = 2_000


async def shifted_spaces(state: State, now_ms: int) -> list[ShiftedSpaceView]:
    """Return the spaces with future bookings whose local time on this node differs from the booked time.

    The log records time zone data only from rules version 3. Bookings older than the first record are
    compared with the operating system's time zone database.
    """
    recorded_ms = min((history[0].since_ms for history in state.zone_data.values()), default=now_ms)
    spaces = []
    async for space in paced(list(state.spaces.by_id.values()), 1):
        offsets, history = current_offsets(space.timezone), state.zone_data.get(space.timezone, ())
        system_zone = overridden_timezone(space.timezone) if offsets else None
        await asyncio.sleep(0)  # Yield between the two offset computations, because each one is slow.
        system = offsets_of(system_zone) if system_zone else offsets
        if not offsets or (system == offsets and all(data.offsets == offsets for data in history)):
            continue
        editions = _Editions(state, offsets, system, history, recorded_ms)
        if shifted := await _shifted_bookings(editions, space, now_ms):
            views = await _views(editions, space, shifted[:MAX_SHIFTED_LISTED])
            spaces.append(ShiftedSpaceView(space.id, space.timezone, len(shifted), views))
    return spaces


class _Editions(NamedTuple):
    """The UTC offsets of one zone: this node's, the system database's, and those recorded in the log."""

    state: State
    current: Offsets
    system: Offsets
    history: Sequence[ZoneData]
    first_record_ms: int

    def is_assumed(self, booking: Booking) -> bool:
        """Return whether the booking is older than the records, and the system database shifts it."""
        if offset_at(self.system, booking.start_cell) == offset_at(self.current, booking.start_cell):
            return False
        return placed_at_ms(self.state, booking) < self.first_record_ms - FIRST_RECORD_MS

    def used_for(self, booking: Booking) -> Offsets:
        """Return the offsets with which the booking got its start."""
        if self.is_assumed(booking):
            return self.system
        return _offsets_used(self.history, placed_at_ms(self.state, booking)) or self.current

    def booked_time(self, booking: Booking) -> int:
        """Return the local time of day that was booked, in cells since midnight."""
        return _time_of_day(self.used_for(booking), booking.start_cell)


async def _shifted_bookings(editions: _Editions, space: Space, now_ms: int) -> list[Booking]:
    """Return the space's shifted bookings, in an order in which moving them back never hits a neighbour."""
    state = editions.state
    shifted = []
    async for seat_id in paced(list(state.occupancy.seat_ids(space.id)), 1):
        for booking in live_bookings_of_seat(state, space.id, seat_id, now_ms):
            start = booking.start_cell
            was = offset_at(editions.used_for(booking), start)
            now = offset_at(editions.current, start)
            if was != now and start * CELL_MS > now_ms:
                # Bookings that must move later are listed in reverse order.
                shifted.append((-start if was > now else start, booking.id, booking))
    return [booking for _, _, booking in sorted(shifted)]


async def _views(editions: _Editions, space: Space, shifted: list[Booking]) -> list[ShiftedBookingView]:
    """Describe the bookings, and name each series on its last date at the usual time.

    A series gets a new usual time only from a move that changes a date. Its move also gives every later date
    that time, so it starts as late as possible.
    """
    series_of = editions.state.bookings.series_of
    last_usual_ids = {}
    async for booking in paced(sorted(shifted, key=lambda booking: booking.start_cell), 1):
        series = series_of(booking)
        if series and _has_usual_time(editions, series, booking):
            last_usual_ids[series.id] = booking.id
    views = []
    async for booking in paced(shifted, 1):
        view = _view(editions, space, booking)
        series = series_of(booking)
        if series and last_usual_ids.get(series.id) == booking.id:
            views.append(replace(view, series_id=series.id))
            views += [_view(editions, space, later) for later in _later_exceptions(editions, series, booking)]
        else:
            views.append(view)
    return views


def _has_usual_time(editions: _Editions, series: Series, booking: Booking) -> bool:
    """Return whether this date was booked for the series' usual time of day."""
    pattern = plan_of(editions.state, series).pattern
    return _time_of_day(editions.used_for(booking), pattern.start_cell) == editions.booked_time(booking)


def _later_exceptions(editions: _Editions, series: Series, booking: Booking) -> list[Booking]:
    """Return the live dates after this one that were booked for another time of day."""
    return [
        later
        for later in dates_of(editions.state, series)
        if later.status in LIVE
        and later.start_cell > booking.start_cell
        and editions.booked_time(later) != editions.booked_time(booking)
    ]


def _time_of_day(offsets: Offsets, cell: int) -> int:
    return (cell + offset_at(offsets, cell)) % CELLS_PER_DAY


def _offsets_used(history: Sequence[ZoneData], at_ms: int) -> Offsets:
    """Return the offsets of the latest record up to `at_ms`, or else of the first record.

    Return an empty tuple if there are no records.
    """
    earlier = [data for data in history if data.since_ms <= at_ms] or history[:1]
    return earlier[-1].offsets if earlier else ()


def _view(editions: _Editions, space: Space, booking: Booking) -> ShiftedBookingView:
    booked_offset = offset_at(editions.used_for(booking), booking.start_cell)
    booked_zone = timezone(timedelta(minutes=booked_offset * CELL_MINUTES))
    now, booked = (
        instant_of_cell(booking.start_cell, zone) for zone in (zone_of(space.timezone), booked_zone)
    )
    placed_at = instant_of_ms(placed_at_ms(editions.state, booking)) if editions.is_assumed(booking) else None
    return ShiftedBookingView(booking.id, booking.seat_id, now, booked, placed_at)
