"""Ends fixed-desk assignments, and updates them when their seat, space or holder changes. Other features' rules call this module."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.assignments import withdrawals
from deskraft.statemachine.booking.assignments.days import within
from deskraft.statemachine.booking.assignments.model import (
    Assignment,
    AssignmentChange,
    AssignmentChanged,
    AssignmentZone,
    DayRanges,
)
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.booking.waitlist import rechecks
from deskraft.statemachine.booking.waitlist.refit import offer_seats
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.limits import MAX_CELL, MAX_REFITTED_AT_ONCE
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Offsets, SeatDetails
from deskraft.statemachine.store.tables import ApplyContext, Tables

ROW_WORK = 4  # Work units for reading or rewriting one assignment.


def announce(
    tables: Tables,
    context: ApplyContext,
    what: AssignmentChange,
    assignment: Assignment,
    actor_id: str,
    days: DayRanges = (),
) -> int:
    """Emit an `AssignmentChanged` event, and return its position in the log entry."""
    tables.changes.note(assignment.user_id)
    brief = replace(assignment, released=())
    return context.record(AssignmentChanged(what, brief, actor_id, context.now_ms, days))


def end_now(tables: Tables, context: ApplyContext, assignment: Assignment, actor_id: str) -> int:
    """End a current or future assignment now, and return the event's position. An assignment that has not begun is deleted."""
    store, cell = tables.assignments, context.now_ms // CELL_MS
    today = store.today(assignment.space_id, context.now_ms)
    ended = replace(assignment, until_cell=cell, revision=context.revision)
    if assignment.first_day > today:
        withdrawals.withdraw(tables, assignment)
    else:
        ended = replace(ended, last_day=today)
        store.put(ended)
    return announce(tables, context, "ended", ended, actor_id)


def end_on(
    tables: Tables, context: ApplyContext, assignment: Assignment, last_day: int, actor_id: str
) -> int:
    """Move an assignment's last date earlier, and return the event's position. One without a date is deleted."""
    if assignment.first_day > last_day:
        withdrawals.withdraw(tables, assignment)
        ended = replace(assignment, until_cell=context.now_ms // CELL_MS, revision=context.revision)
        return announce(tables, context, "ended", ended, actor_id)
    if assignment.first_day >= tables.assignments.today(assignment.space_id, context.now_ms):
        withdrawals.remember(tables, assignment)  # A file has these dates, and the rest may yet be withdrawn.
    released = within(assignment.released, 0, last_day)
    shortened = replace(assignment, last_day=last_day, released=released, revision=context.revision)
    tables.assignments.put(shortened)
    return announce(tables, context, "shortened", shortened, actor_id)


def offer_freed(
    tables: Tables, context: ApplyContext, assignment: Assignment, start_cell: int, end_cell: int = MAX_CELL
) -> None:
    """Offer the time that an assignment no longer holds to the waitlist. A long waitlist is deferred to later log entries."""
    space_id, seat_id, waitlist = assignment.space_id, assignment.seat_id, tables.waitlist
    if space_id not in waitlist.queues or missing_place(tables, space_id, seat_id) is not None:
        return
    if context.exhausted or space_id in waitlist.refits or len(waitlist.by_id) > MAX_REFITTED_AT_ONCE:
        rechecks.defer_space(tables, context, space_id)
        return
    context.work += len(waitlist.by_id)
    details = tables.spaces.details_of(space_id, seat_id) or SeatDetails(space_id, seat_id, seat_id)
    offer_seats(tables, context, space_id, [(details, [(start_cell, end_cell)])])


def ended_by(tables: Tables, space_id: str, seats: Sequence[SeatDetails] | None) -> list[Assignment]:
    """Return the assignments that `follow_space` would end after a change of these seats.

    None means that the space retires.
    """
    store = tables.assignments
    lost_ids = {seat.seat_id for seat in seats or () if seat.retired or seat.kind == "room"}
    if seats is not None and not lost_ids:
        return []
    return [
        desk
        for desk in store.of_space(space_id)
        if (seats is None or desk.seat_id in lost_ids) and not store.is_over(desk, tables.now_ms)
    ]


def follow_space(tables: Tables, context: ApplyContext, space_id: str, actor_id: str) -> None:
    """End the assignments of seats that were retired or turned into rooms, or all assignments of the space if it is retired.

    A holder who can no longer use their desk may now book another seat, so the holders' waitlist entries are retried.
    """
    store = tables.assignments
    holders = dict.fromkeys(assignment.user_id for assignment in store.of_space(space_id))
    for assignment in store.of_space(space_id):
        context.work += ROW_WORK
        is_lost = missing_place(tables, space_id, assignment.seat_id) or tables.spaces.is_room(
            space_id, assignment.seat_id
        )
        if is_lost and not store.is_over(assignment, context.now_ms):
            end_now(tables, context, assignment, actor_id)
            offer_freed(tables, context, assignment, context.now_ms // CELL_MS)
    for user_id in holders:
        serve_again(tables, context, user_id)


def follow_zone(tables: Tables, context: ApplyContext, space_ids: Iterable[str], offsets: Offsets) -> None:
    """Store new UTC offsets for these spaces, and schedule a waitlist recheck.

    Assignments keep their local dates, so the new offsets may free some hours.
    """
    for space_id in space_ids:
        zone = tables.assignments.zones.get(space_id)
        if zone is not None and zone.offsets != offsets:
            tables.assignments.put_zone(AssignmentZone(space_id, offsets))
            rechecks.defer_space(tables, context, space_id)


def has_current(tables: Tables, user_id: str) -> bool:
    """Return whether a user has a current or future fixed desk."""
    store = tables.assignments
    return any(not store.is_over(assignment, tables.now_ms) for assignment in store.of_user(user_id))


def purge_holder(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Anonymise all assignments of an erased user, and end those that are not over."""
    store = tables.assignments
    withdrawals.purge_holder(tables, user_id)
    ended: dict[str, list[Assignment]] = {}
    for assignment in desks_in_order(tables, user_id):
        context.work += ROW_WORK
        anonymous = replace(assignment, user_id=ERASED, revision=context.revision)
        store.put(anonymous)
        if not store.is_over(anonymous, context.now_ms):
            end_now(tables, context, anonymous, ERASED)
            ended.setdefault(assignment.space_id, []).append(anonymous)
    for space_id, of_space in ended.items():
        if len(of_space) > 1:  # One pass over the waitlist covers all freed desks.
            rechecks.defer_space(tables, context, space_id)
        else:
            offer_freed(tables, context, of_space[0], context.now_ms // CELL_MS)


def desks_in_order(tables: Tables, user_id: str) -> list[Assignment]:
    """Return the user's assignments in an order that is the same on every node. Use this wherever the order has an effect."""
    desks = tables.assignments.of_user(user_id)
    if tables.version >= gates.DESKS_IN_ORDER_OF_ID:
        return sorted(desks, key=lambda desk: desk.id)
    return desks
