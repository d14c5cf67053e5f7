"""Ends fixed desks, and follows what happens to their seats, spaces and holders. Other features' rules call this."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED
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

ROW_WORK = 4  # of looking at one assignment, or rewriting it


def announce(
    tables: Tables,
    context: ApplyContext,
    what: AssignmentChange,
    assignment: Assignment,
    actor_id: str,
    days: DayRanges = (),
) -> int:
    """Emit the event of a change; its position."""
    tables.changes.note(assignment.user_id)
    brief = replace(assignment, released=())
    return context.record(AssignmentChanged(what, brief, actor_id, context.now_ms, days))


def end_now(tables: Tables, context: ApplyContext, assignment: Assignment, actor_id: str) -> int:
    """End one that is not over; the position of the event. One that has not begun leaves no record."""
    store, cell = tables.assignments, context.now_ms // CELL_MS
    today = store.today(assignment.space_id, context.now_ms)
    ended = replace(assignment, until_cell=cell, revision=context.revision)
    if assignment.first_day > today:
        store.drop(assignment)
    else:
        ended = replace(ended, last_day=today)
        store.put(ended)
    return announce(tables, context, "ended", ended, actor_id)


def offer_freed(
    tables: Tables, context: ApplyContext, assignment: Assignment, start_cell: int, end_cell: int = MAX_CELL
) -> None:
    """Offer time that an assignment no longer holds to the waitlist. A long one is left to later entries."""
    space_id, seat_id, waitlist = assignment.space_id, assignment.seat_id, tables.waitlist
    if space_id not in waitlist.queues or missing_place(tables, space_id, seat_id) is not None:
        return
    if context.exhausted or space_id in waitlist.refits or len(waitlist.by_id) > MAX_REFITTED_AT_ONCE:
        rechecks.defer_space(tables, context, space_id)
        return
    context.work += len(waitlist.by_id)
    details = tables.spaces.details_of(space_id, seat_id) or SeatDetails(space_id, seat_id, seat_id)
    offer_seats(tables, context, space_id, [(details, [(start_cell, end_cell)])])


def follow_space(tables: Tables, context: ApplyContext, space_id: str, actor_id: str) -> None:
    """End the assignments of a space's seats that are retired or have become rooms, or all of them if the space is retired.

    Holders who cannot use their desk any more may have another seat, so their waitlist entries are tried again.
    """
    store = tables.assignments
    holders = dict.fromkeys(each.user_id for each in store.of_space(space_id))
    for each in store.of_space(space_id):
        context.work += ROW_WORK
        is_lost = missing_place(tables, space_id, each.seat_id) or tables.spaces.is_room(
            space_id, each.seat_id
        )
        if is_lost and not store.is_over(each, context.now_ms):
            end_now(tables, context, each, actor_id)
            offer_freed(tables, context, each, context.now_ms // CELL_MS)
    for user_id in holders:
        serve_again(tables, context, user_id)


def follow_zone(tables: Tables, context: ApplyContext, space_ids: Iterable[str], offsets: Offsets) -> None:
    """The clocks of these spaces have changed: their assignments keep their local dates, so some hours may have become free."""
    for space_id in space_ids:
        zone = tables.assignments.zones.get(space_id)
        if zone is not None and zone.offsets != offsets:
            tables.assignments.put_zone(AssignmentZone(space_id, offsets))
            rechecks.defer_space(tables, context, space_id)


def has_current(tables: Tables, user_id: str) -> bool:
    """Whether a user has a fixed desk, now or later."""
    store = tables.assignments
    return any(not store.is_over(each, tables.now_ms) for each in store.of_user(user_id))


def purge_holder(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """End an erased user's assignments, and keep the past ones without them."""
    store = tables.assignments
    ended: dict[str, list[Assignment]] = {}
    for each in store.of_user(user_id):
        context.work += ROW_WORK
        anonymous = replace(each, user_id=ERASED, revision=context.revision)
        store.put(anonymous)
        if not store.is_over(anonymous, context.now_ms):
            end_now(tables, context, anonymous, ERASED)
            ended.setdefault(each.space_id, []).append(anonymous)
    for space_id, of_space in ended.items():
        if len(of_space) > 1:  # one pass over the waitlist for all of them
            rechecks.defer_space(tables, context, space_id)
        else:
            offer_freed(tables, context, of_space[0], context.now_ms // CELL_MS)
