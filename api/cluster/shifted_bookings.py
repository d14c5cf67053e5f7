"""Finds the coming bookings that new time zone data has shifted, and that the rules could not move back."""

from collections.abc import Sequence
from datetime import timedelta, timezone
from typing import NamedTuple

from deskraft.api.core.local_time import instant_of_cell, instant_of_ms
from deskraft.api.core.transport.pacing import paced
from deskraft.node.time_zones import offsets_of, own_offsets, zone_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS
from deskraft.statemachine.spaces.spaces.closing import offset_at
from deskraft.statemachine.spaces.spaces.model import Offsets, Space
from deskraft.statemachine.spaces.spaces.rules import live_bookings_of_seat
from deskraft.statemachine.spaces.time_zones.editions import placing_step, record_at
from deskraft.statemachine.spaces.time_zones.model import ZoneData
from deskraft.statemachine.state import State
from deskraft.timezone_data import overridden_timezone
from deskraft.wire.cluster import ShiftedBookingView, ShiftedSpaceView

MAX_SHIFTED_LISTED = 500  # Shifted bookings listed per space in a diagnosis. `count` still gives the total.
# A booking made at most this long before the first time zone record is assumed to have used the
# recorded data.
FIRST_RECORD_MS = 2_000


async def shifted_spaces(state: State, now_ms: int) -> list[ShiftedSpaceView]:
    """Return the spaces with coming bookings whose local time differs from the booked time, and is not
    moving.

    The log records time zone data only from rules version 3. Bookings older than the first record are
    compared with the operating system's time zone database.
    """
    recorded_ms = min((history[0].since_ms for history in state.zone_data.values()), default=now_ms)
    spaces = []
    async for space in paced(list(state.spaces.by_id.values()), 1):
        history = state.zone_data.get(space.timezone, ())
        offsets = history[-1].offsets if history else own_offsets(space.timezone)
        system_zone = overridden_timezone(space.timezone)
        system = offsets_of(system_zone) if system_zone else offsets
        if not offsets or state.shift_in(space.id) or (system == offsets and len(history) <= 1):
            continue
        editions = _Editions(state, offsets, system, history, recorded_ms)
        if shifted := await _shifted_bookings(editions, space, now_ms):
            views = [_view(editions, space, booking) for booking in shifted[:MAX_SHIFTED_LISTED]]
            spaces.append(ShiftedSpaceView(space.id, space.timezone, len(shifted), views))
    return spaces


class _Editions(NamedTuple):
    """The UTC offsets of one zone: those in use, the system database's, and those recorded in the log."""

    state: State
    current: Offsets
    system: Offsets
    history: Sequence[ZoneData]
    first_record_ms: int

    def unrecorded_ms(self, booking: Booking) -> int:
        """Return when the booking was made, if that precedes the records and system data shifts it, or 0."""
        if offset_at(self.system, booking.start_cell) == offset_at(self.current, booking.start_cell):
            return 0
        at_ms = placing_step(self.state, booking, booking.start_cell).at_ms
        return at_ms if at_ms < self.first_record_ms - FIRST_RECORD_MS else 0

    def booked_offset(self, booking: Booking) -> int:
        """Return the UTC offset with which the booking most likely got its start."""
        offsets = self.current
        if self.unrecorded_ms(booking):
            offsets = self.system
        elif self.history:
            step = placing_step(self.state, booking, booking.start_cell)
            offsets = self.history[max(0, record_at(self.history, step.at_ms, step.revision))].offsets
        return offset_at(offsets, booking.start_cell)


async def _shifted_bookings(editions: _Editions, space: Space, now_ms: int) -> list[Booking]:
    """Return the space's shifted bookings, by start."""
    state = editions.state
    shifted = [
        booking
        async for seat_id in paced(list(state.occupancy.seat_ids(space.id)), 1)
        for booking in live_bookings_of_seat(state, space.id, seat_id, now_ms)
        if booking.start_cell * CELL_MS > now_ms
        and editions.booked_offset(booking) != offset_at(editions.current, booking.start_cell)
    ]
    return sorted(shifted, key=lambda booking: (booking.start_cell, booking.seat_id))


def _view(editions: _Editions, space: Space, booking: Booking) -> ShiftedBookingView:
    booked_zone = timezone(timedelta(minutes=editions.booked_offset(booking) * CELL_MINUTES))
    now, booked = (
        instant_of_cell(booking.start_cell, zone) for zone in (zone_of(space.timezone), booked_zone)
    )
    at_ms = editions.unrecorded_ms(booking)
    return ShiftedBookingView(
        booking.id, booking.seat_id, now, booked, instant_of_ms(at_ms) if at_ms else None
    )
