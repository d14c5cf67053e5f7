"""When a fixed desk counts as its holder's seat: for "one seat at a time", and on the waitlist.

It does not count while the holder cannot use it: it is out of service, or has a booking that was kept.
"""

from __future__ import annotations

from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.booking.bookings.placement import would_take
from deskraft.statemachine.booking.waitlist.model import WaitingEnded, WaitlistEntry
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import open_cells, timetable_of
from deskraft.statemachine.store.occupancy import cells_between
from deskraft.statemachine.store.tables import ApplyContext, Tables

DESK_WORK = 3  # of testing one assignment against some time


def usable_cells(tables: Tables, desk: Assignment, start_cell: int, end_cell: int) -> int:
    """The cells at which the holder can sit there, whether the space is open or not; bit 0 is `start_cell`."""
    seat = desk.space_id, desk.seat_id
    bits = tables.assignments.period(desk.space_id, start_cell, end_cell).held_by(desk)
    if bits and (taken := tables.occupancy.seat(*seat)):
        bits &= ~cells_between(taken, start_cell, end_cell)
    return bits and bits & ~tables.occupancy.out_cells(*seat, start_cell, end_cell)


def seated_until(tables: Tables, desk: Assignment, space_id: str, start_cell: int, end_cell: int) -> int:
    """The end of the desk's overlap with a time in some space; 0: there is none. For another space only its opening hours count."""
    bits = usable_cells(tables, desk, start_cell, end_cell)
    if bits and desk.space_id != space_id:
        space, rules = tables.spaces.by_id[desk.space_id], tables.spaces.rules[desk.space_id]
        timetable = timetable_of(space, rules, tables.assignments.zones[space.id].offsets)
        bits &= open_cells(timetable, start_cell, end_cell)
    return bits and start_cell + bits.bit_length()


def check_seating(
    tables: Tables, context: ApplyContext, desk: Assignment, start_cell: int, end_cell: int
) -> Code | None:
    """Why the holder cannot have the desk in this time as well as the desks that they have booked."""
    policy = policies.policy_for(tables, desk.user_id, desk.space_id)
    only_one, exclusive = policy is not None and policy.one_seat_at_a_time, tables.spaces.exclusive
    if not (only_one or exclusive):
        return None
    start_cell = max(start_cell, context.now_ms // CELL_MS)
    held: list[Booking | Alternative] = [
        *policies.bookings_of(tables, desk.user_id, start_cell, end_cell),
        *tables.requests.approved_of(desk.user_id).values(),
    ]
    context.work += len(held) * 2 * DESK_WORK
    found: Code | None = None
    for each in held:
        is_here = each.space_id == desk.space_id
        first, last = max(start_cell, each.start_cell), min(end_cell, each.end_cell)
        if (
            (only_one if is_here else desk.space_id in exclusive or each.space_id in exclusive)
            and first < last
            and not tables.spaces.is_room(each.space_id, each.seat_id)
            and seated_until(tables, desk, each.space_id, first, last)
        ):
            if is_here:
                return "seated-elsewhere"
            found = "seated-in-another-space"
    return found


def satisfies(tables: Tables, desk: Assignment, waiter: WaitlistEntry) -> bool:
    """Whether a fixed desk is what its holder would wait for."""
    start_cell, end_cell = waiter.want.start_cell, waiter.end_cell
    return (
        desk.space_id == waiter.want.space_id
        and would_take(tables, waiter, desk.seat_id)
        and usable_cells(tables, desk, start_cell, end_cell) == (1 << end_cell - start_cell) - 1
    )


def end_waits(tables: Tables, context: ApplyContext, desk: Assignment) -> None:
    """End the holder's waitlist entries that the desk satisfies; else they would be served with the days that they give away."""
    for waiter_id in tuple(tables.waitlist.by_user.get(desk.user_id, ())):
        context.work += DESK_WORK
        waiter = tables.waitlist.by_id[waiter_id]
        if waiter.status == "waiting" and satisfies(tables, desk, waiter):
            tables.waitlist.drop(waiter)
            context.record(WaitingEnded(waiter, "booked", context.now_ms))


def end_holders_waits(tables: Tables, context: ApplyContext, space_id: str, seat_id: str) -> None:
    """A seat has got time back, from a kept booking or an outage: whose fixed desk it is then need wait no longer."""
    for desk in tables.assignments.reaching(space_id, seat_id, context.now_ms // CELL_MS):
        context.work += 1
        end_waits(tables, context, desk)
