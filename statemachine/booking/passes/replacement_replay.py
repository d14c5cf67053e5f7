"""Rules version 12: only a desk that staff book for the holder of a broken fixed desk is free."""

from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.lost_time import booked_desk_cells
from deskraft.statemachine.booking.passes.dues import Dues, outside
from deskraft.statemachine.store.tables import Tables

ROW_WORK = 3  # Work units for testing one fixed desk, booking or slot against a time range.


def without_free_time(
    tables: Tables, dues: Dues, actor_id: str, user_id: str, stored: Booking | None
) -> Dues:
    """Return the dues of a seat without the slots in which that seat replaces the user's fixed desk.

    `dues` cover whole slots, in order. `stored` is the booking itself, if it is stored already.
    """
    space_id, start_cell, end_cell = dues[0].space_id, dues[0].start_cell, dues[-1].end_cell
    if not _is_by_staff(tables, actor_id, user_id, space_id, stored):
        return dues
    broken = broken_cells(tables, user_id, start_cell, end_cell)
    if not broken:
        return dues
    seated = booked_desk_cells(tables, user_id, start_cell, end_cell, stored)
    slot_cells = tables.spaces.by_id[space_id].slot_cells
    for offset in range(0, end_cell - start_cell, slot_cells):
        tables.meter.charge(ROW_WORK)
        slot = (1 << slot_cells) - 1 << offset
        if broken & slot and not seated & slot:
            dues = outside(dues, start_cell + offset, start_cell + offset + slot_cells)
    return dues


def _is_by_staff(tables: Tables, actor_id: str, user_id: str, space_id: str, stored: Booking | None) -> bool:
    """Return whether staff act on the booking or have made it. Staff who book for themselves are members."""
    history = tables.bookings.history_of(stored) if stored is not None else ()
    makers = (actor_id, *(entry.by_user_id for entry in history[:1]))
    return any(
        maker_id != user_id
        and maker_id in tables.accounts.users
        and policies.is_staff(tables, maker_id, space_id)
        for maker_id in makers
    )


def broken_cells(tables: Tables, user_id: str, start_cell: int, end_cell: int) -> int:
    """Return the bitmap of the cells in which the user holds a broken fixed desk. Bit 0 is `start_cell`."""
    bits = 0
    for desk in tables.assignments.of_user(user_id):
        tables.meter.charge(ROW_WORK)
        if out := tables.occupancy.out_cells(desk.space_id, desk.seat_id, start_cell, end_cell):
            bits |= out & tables.assignments.period(desk.space_id, start_cell, end_cell).held_by(desk)
    return bits
