"""Computes a booking's lost time: the cells in which the space is closed or the seat is out of service or retired.

Time ahead is judged by the current hours and seats, so time that is reopened before it comes is no longer lost. Time that has
passed stays lost: `record_losses` writes it into the booking's payment before the hours or the seat change.
"""

from collections.abc import Container

from deskraft.statemachine import gates
from deskraft.statemachine.booking.approval.held_places import approved_booking, places_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.policies import bookings_of
from deskraft.statemachine.booking.rooms.limits import is_overfull
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import open_cells, timetable_of
from deskraft.statemachine.spaces.spaces.model import Outage
from deskraft.statemachine.store.tables import Tables

DAY_WORK = 12  # Work units for computing the opening hours of one date.
RECORD_WORK = 20  # Work units for recording the loss of one booking.

Ranges = list[tuple[int, int]]  # Sorted, half-open cell ranges.


def lost_ranges(tables: Tables, booking: Booking, closed_ms: int = 0, *, revoked_ms: int = 0) -> Ranges:
    """Return the cell ranges of a booking that closures, seat outages or retirement have made unusable.

    A bill passes its payment's `affected_ms` as `closed_ms`. The payment's recorded loss then counts too, and closures and
    retirement do not affect slots that had ended before them. If `revoked_ms` is set, all slots from then on are lost.
    """
    if tables.version < gates.LOST_TIME:
        return []
    start, end = tables.bookings.stay_start(booking), booking.end_cell
    whole = (1 << end - start) - 1
    on_earlier_seats = booking.start_cell - start  # Only the recorded loss counts in these cells.

    def since(at_ms: int) -> int:
        return whole & -1 << slot_start(tables, booking, at_ms) - start

    cells = 0
    if closed_ms and (payment := tables.passes.payments.get(booking.id)) is not None:
        closed_ms = max(closed_ms, payment.recorded_ms)
        for first, last in payment.lost:
            if (low := max(first, start)) < (high := min(last, end)):
                cells |= ((1 << high - low) - 1) << low - start
    closed = _closed_cells(tables, booking, whole >> on_earlier_seats)
    cells |= closed << on_earlier_seats & since(closed_ms or revoked_ms)
    cells |= (
        tables.occupancy.out_cells(booking.space_id, booking.seat_id, booking.start_cell, end)
        << on_earlier_seats
    )
    if revoked_ms:
        cells |= since(revoked_ms)
    ranges = []
    while cells:
        lowest = cells & -cells
        above = cells + lowest  # The carry clears the lowest run of set bits and sets the next bit.
        ranges.append((start + lowest.bit_length() - 1, start + (above & -above).bit_length() - 1))
        cells &= above
    tables.meter.charge(10 * len(ranges))
    return ranges


def elapsed(ranges: Ranges, now_ms: int) -> Ranges:
    """Return the parts of the ranges that have passed."""
    now_cell = now_ms // CELL_MS
    return [(start, min(end, now_cell)) for start, end in ranges if start < now_cell]


def record_losses(tables: Tables, now_ms: int, space_id: str, seat_ids: Container[str] | None = None) -> None:
    """Record the time that the running bookings of a space, or of these seats, have lost so far. Call this before changing either."""
    if tables.version < gates.LOSS_RECORDED:
        return
    for booking_id in tables.passes.affected_since(space_id, now_ms // CELL_MS):
        booking, payment = tables.bookings.by_id[booking_id], tables.passes.payments[booking_id]
        place = approved_booking(tables, booking) or booking
        tables.meter.charge(2)
        if place.space_id == space_id and (seat_ids is None or place.seat_id in seat_ids):
            tables.meter.charge(RECORD_WORK)
            lost = elapsed(lost_ranges(tables, place, payment.affected_ms), now_ms)
            tables.passes.record_loss(booking_id, tuple(lost), now_ms)


def is_disrupted(tables: Tables, booking: Booking, now_ms: int) -> bool:
    """Return whether part of the booking's remaining time is closed or out of service, or its room has become too small."""
    if tables.version < gates.LOST_TIME:
        return False
    lost = lost_ranges(tables, booking)
    return (bool(lost) and lost[-1][1] * CELL_MS > now_ms) or is_overfull(tables, booking)


def troubled_place(tables: Tables, booking: Booking) -> Booking:
    """Return the booking at the place that a notice of a closure, an outage or a fixed desk is about."""
    approved = places_of(tables, booking)[-1]
    if approved is booking:
        return booking
    cells = approved.space_id, approved.seat_id, approved.start_cell, approved.end_cell
    is_troubled = is_disrupted(tables, approved, tables.now_ms) or tables.assignments.held_cells(*cells)
    return approved if is_troubled else booking


def is_in_closed_time(tables: Tables, booking: Booking) -> bool:
    """Return whether a part of the booking lies outside the opening hours of its space."""
    space, rules = tables.spaces.by_id.get(booking.space_id), tables.spaces.rules.get(booking.space_id)
    if space is None or rules is None or not (rules.week or rules.special_days):
        return False
    if not (zone := tables.zone_data.get(space.timezone)):
        return False
    start, end = booking.start_cell, booking.end_cell
    return open_cells(timetable_of(space, rules, zone[-1].offsets), start, end) != (1 << end - start) - 1


def outage_during(tables: Tables, booking: Booking) -> Outage | None:
    """Return the first outage of the booking's seat that overlaps the booking's remaining time, or None."""
    details = tables.spaces.details_of(booking.space_id, booking.seat_id)
    start_cell = max(booking.start_cell, tables.now_ms // CELL_MS)
    for outage in details.outages if details else ():
        if max(start_cell, outage.start_cell) < min(booking.end_cell, outage.end_cell):
            return outage
    return None


def slot_start(tables: Tables, booking: Booking, at_ms: int) -> int:
    """Return the first cell of the booking's slot that contains `at_ms`, or the booking's start if `at_ms` is earlier."""
    step, began = tables.spaces.by_id[booking.space_id].slot_cells, tables.bookings.stay_start(booking)
    return max(booking.start_cell, began + (at_ms // CELL_MS - began) // step * step)


def slot_end(tables: Tables, booking: Booking, at_ms: int) -> int:
    """Return the first slot boundary of the booking at or after `at_ms`, as a cell."""
    step, began = tables.spaces.by_id[booking.space_id].slot_cells, tables.bookings.stay_start(booking)
    return began - (began * CELL_MS - at_ms) // (step * CELL_MS) * step


def _closed_cells(tables: Tables, booking: Booking, whole: int) -> int:
    space, rules = tables.spaces.by_id[booking.space_id], tables.spaces.rules.get(booking.space_id)
    if rules is None:
        return 0
    details = tables.spaces.details_of(booking.space_id, booking.seat_id)
    if rules.retired or (details is not None and details.retired):
        return whole
    zone = tables.zone_data.get(space.timezone)
    if not zone:  # Without stored time zone data, the opening hours have never changed.
        return 0
    tables.meter.charge(DAY_WORK * (1 + (booking.end_cell - booking.start_cell) // CELLS_PER_DAY))
    timetable = timetable_of(space, rules, zone[-1].offsets)
    return whole & ~open_cells(timetable, booking.start_cell, booking.end_cell)


def booked_desk_cells(
    tables: Tables, user_id: str, start_cell: int, end_cell: int, but: Booking | None = None
) -> int:
    """Return the bitmap of the cells in which the user has booked a working desk. Bit 0 is `start_cell`."""
    bits = 0
    for booking in bookings_of(tables, user_id, start_cell, end_cell, but):
        tables.meter.charge(3)
        seat = booking.space_id, booking.seat_id
        if not tables.spaces.is_room(*seat):
            first, last = max(start_cell, booking.start_cell), min(end_cell, booking.end_cell)
            booked = (1 << last - first) - 1 << first - start_cell
            bits |= booked & ~tables.occupancy.out_cells(*seat, start_cell, end_cell)
    return bits
