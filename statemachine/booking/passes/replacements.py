"""A holder pays neither for their own fixed desk, nor for one other desk while theirs is *lost*.

A fixed desk is lost while it is out of service or has somebody else's booking, unless its date was given
away. Nothing marks a replacement. It has no dues for that time, so an early repair changes nothing.
"""

from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.booking.passes import replacement_replay
from deskraft.statemachine.booking.passes.dues import Dues, outside
from deskraft.statemachine.booking.passes.model import Due
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.booking.passes.units import UNITS
from deskraft.statemachine.store.occupancy import cells_between
from deskraft.statemachine.store.tables import Tables

ROW_WORK = 3  # Work units for testing one fixed desk, booking or slot against a time range.


def without_free_time(
    tables: Tables,
    dues: Dues,
    actor_id: str,
    user_id: str,
    seat_id: str,
    stored: Booking | None,
    replaced: Dues = (),
) -> Dues:
    """Return the dues of a seat without the slots for which the user's fixed desks pay.

    `dues` cover whole slots, in order. `stored` is the booking itself, if it is stored already. `replaced` is
    the free time of earlier items of the same request, which are not stored yet.
    """
    if user_id not in tables.assignments.by_user or not dues or tables.version < gates.FREE_DESK_FOR_HOLDER:
        return dues
    if UNITS[dues[0].unit].seat_kind != "desk":
        return dues
    space_id, start_cell, end_cell = dues[0].space_id, dues[0].start_cell, dues[-1].end_cell
    if tables.version < gates.FIXED_DESK_PAYS:
        return replacement_replay.without_free_time(tables, dues, actor_id, user_id, stored)
    own = lost = 0
    for desk in tables.assignments.of_user(user_id):
        own |= own_cells(tables, desk, space_id, seat_id, start_cell, end_cell)
        lost |= lost_cells(tables, desk, start_cell, end_cell)
    if lost:
        tables.meter.walk(len(replaced))
        lost &= ~bitmap(replaced, start_cell, end_cell)
        lost &= ~_replaced_cells(tables, user_id, start_cell, end_cell, stored)
    return _without_slots(tables, dues, own | lost)


def without_own_desk(tables: Tables, dues: Dues, user_id: str, seat_id: str) -> Dues:
    """Return the dues of a seat without the slots in which that seat is the user's fixed desk."""
    own = 0
    for desk in tables.assignments.of_user(user_id) if dues else ():
        own |= own_cells(tables, desk, dues[0].space_id, seat_id, dues[0].start_cell, dues[-1].end_cell)
    return _without_slots(tables, dues, own)


def _without_slots(tables: Tables, dues: Dues, cells: int) -> Dues:
    """Return the dues without each slot that has one of these cells. Bit 0 is the dues' first cell."""
    if not cells:
        return dues
    start_cell, slot_cells = dues[0].start_cell, tables.spaces.by_id[dues[0].space_id].slot_cells
    for offset in range(0, cells.bit_length(), slot_cells):
        tables.meter.charge(ROW_WORK)
        if cells >> offset & (1 << slot_cells) - 1:
            dues = outside(dues, start_cell + offset, start_cell + offset + slot_cells)
    return dues


def own_cells(
    tables: Tables, desk: Assignment, space_id: str, seat_id: str, start_cell: int, end_cell: int
) -> int:
    """Return the bitmap of the cells in which a seat is this fixed desk, given away or not."""
    if (desk.space_id, desk.seat_id) != (space_id, seat_id):
        return 0
    tables.meter.charge(ROW_WORK)
    return tables.assignments.period(space_id, start_cell, end_cell).held_by(replace(desk, released=()))


def lost_cells(tables: Tables, desk: Assignment, start_cell: int, end_cell: int) -> int:
    """Return the bitmap of the cells in which a fixed desk is lost. Bit 0 is `start_cell`."""
    tables.meter.charge(ROW_WORK)
    held = tables.assignments.period(desk.space_id, start_cell, end_cell).held_by(desk)
    if not held:
        return 0
    seat = desk.space_id, desk.seat_id
    days = tables.occupancy.seat(*seat)
    kept = held & cells_between(days, start_cell, end_cell) if days else 0
    if kept:
        places = (place for _, place in _places(tables, desk.user_id, start_cell, end_cell))
        own = (place for place in places if (place.space_id, place.seat_id) == seat)
        kept &= ~bitmap(own, start_cell, end_cell)
    return kept | held & tables.occupancy.out_cells(*seat, start_cell, end_cell)


def _replaced_cells(tables: Tables, user_id: str, start_cell: int, end_cell: int, but: Booking | None) -> int:
    """Return the cells, as a bitmap, in which the user has a working desk that would otherwise cost passes.

    A marked booking does not count, because it may be unpaid. It is priced again anyway.
    """
    bits = 0
    for booking_id, place in _places(tables, user_id, start_cell, end_cell):
        seat = place.space_id, place.seat_id
        if (but and but.id == booking_id) or booking_id in tables.price_marks.to_reprice:
            continue
        if tables.spaces.is_room(*seat) or not _needs_pass(tables, user_id, *seat):
            continue
        payment = tables.passes.payments.get(booking_id)
        paid = bitmap(payment.dues + payment.approved_dues if payment else (), start_cell, end_cell)
        broken = tables.occupancy.out_cells(*seat, start_cell, end_cell)
        bits |= bitmap((place,), start_cell, end_cell) & ~paid & ~broken
    return bits


def _needs_pass(tables: Tables, user_id: str, space_id: str, seat_id: str) -> bool:
    tables.meter.charge(2 * ROW_WORK)
    return Tariff(tables, user_id, space_id).unit_of(seat_id) is not None


def _places(
    tables: Tables, user_id: str, start_cell: int, end_cell: int
) -> Iterator[tuple[str, Booking | Alternative]]:
    """Yield the user's bookings in a time range, and the places that their pending changes still hold."""
    for booking in policies.bookings_of(tables, user_id, start_cell, end_cell):
        tables.meter.charge(ROW_WORK)
        yield booking.id, booking
    approved = tables.requests.approved_of(user_id)
    tables.meter.walk(len(approved))
    for booking_id, place in approved.items():
        if place.start_cell < end_cell and start_cell < place.end_cell:
            yield booking_id, place


def bitmap(spans: Iterable[Booking | Alternative | Due], start_cell: int, end_cell: int) -> int:
    """Return the bitmap of the cells of a range that these spans cover. Bit 0 is `start_cell`."""
    bits = 0
    for span in spans:
        first, last = max(start_cell, span.start_cell), min(end_cell, span.end_cell)
        if first < last:
            bits |= (1 << last - first) - 1 << first - start_cell
    return bits
