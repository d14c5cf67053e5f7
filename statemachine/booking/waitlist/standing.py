"""Reports where a waitlist entry stands in line. Only reads use this; no rule does."""

from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.booking.waitlist.fitting import fitted, is_fit
from deskraft.statemachine.booking.waitlist.model import WaitlistEntry, rivals
from deskraft.statemachine.booking.waitlist.satisfied import would_take
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.spaces.spaces.seat_fields import are_conditions_valid
from deskraft.statemachine.store.tables import Tables


def is_outdated(tables: Tables, waiter: WaitlistEntry) -> bool:
    """Return whether an entry's seat or space is retired, or the entry no longer fits the hours or fields."""
    space_id = waiter.want.space_id
    if missing_place(tables, space_id, waiter.want.seat_id):
        return True
    if not is_fit(fitted(tables, waiter), tables.spaces.by_id[space_id]):
        return True
    conditions = waiter.conditions
    return bool(conditions) and not are_conditions_valid(rules_of(tables, space_id).seat_fields, conditions)


def position_of(tables: Tables, waiter: WaitlistEntry) -> int:
    """Return the entry's position among the waitlist entries that compete with it for a seat; 1 is next."""
    around = tables.waitlist.around(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell)
    return 1 + sum(
        rivals(waiter, other)
        and other.place_in_line < waiter.place_in_line
        and (not waiter.want.seat_id or would_take(tables, other, waiter.want.seat_id))
        and (not other.want.seat_id or would_take(tables, waiter, other.want.seat_id))
        and not is_outdated(tables, other)
        for other in around
    )
