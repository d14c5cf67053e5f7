"""The rules of fixed desks.

An assignment is one record and no booking: it takes no cells, counts against no limit and needs no check-in. `Occupancy` refuses its
dates to every booking, an administrator's too. The bookings in its way are kept or cancelled as for a change of a seat; a kept one stays
valid. Dates that are given away are offered to the waitlist first.

It ends when its seat or space is retired or its holder is erased (`ending.py`). A blocked holder keeps it, as they keep their bookings.
"""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.users.rules import is_blocked, is_erased
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.assignments import days, ending
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    Assignment,
    AssignmentZone,
    AssignSeat,
    EndAssignment,
    NewAssignment,
    ReclaimDays,
    ReleaseDays,
)
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.limits import (
    MAX_ASSIGNMENTS,
    MAX_ASSIGNMENTS_PER_SEAT,
    MAX_ASSIGNMENTS_PER_SPACE,
    MAX_ASSIGNMENTS_PER_USER,
    MAX_COMING_RELEASES,
    MAX_REASON_CHARS,
    MAX_RELEASED_DAYS,
    MAX_RELEASES,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.spaces import rules as spaces
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY, are_offsets_sound, day_start
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.store.occupancy import cells_between
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_id

BOOKING_WORK = 8  # of testing one booking against an assignment


@rule(AssignSeat, bulk=True)
def assign_seat(tables: Tables, context: ApplyContext, envelope: Envelope, command: AssignSeat) -> Outcome:
    """Give a person a fixed desk, and keep or cancel the bookings in its way."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    new, consent = command.new, command.consent
    if not policies.is_staff(tables, actor_id, new.space_id):
        return context.refuse("forbidden")
    if not are_offsets_sound(command.offsets) or consent.review or len(consent.reason) > MAX_REASON_CHARS:
        return context.refuse("malformed")
    space = tables.spaces.by_id.get(new.space_id)
    if space is not None and space.revision != command.base_revision:
        return context.refuse("rules-changed")
    if (code := why_not_assign(tables, context, new, command.offsets)) is not None:
        return context.refuse(code)
    touched = bookings_in_the_way(tables, context, new, command.offsets)
    if (refusal := spaces.refusal_of_consent(context, touched, consent)) is not None:
        return refusal
    assignment, position = add(tables, context, new, command.offsets, actor_id)
    spaces.settle(tables, context, actor_id, touched, consent)
    detail = ", ".join(filter(None, (new.id, spaces.describe(*spaces.counts_of(touched, consent), ""))))
    audit.record(tables, context.index, position, actor_id, "desk-assigned", new.user_id, detail)
    return Outcome("ok", context.index, position, assignment)


def why_not_assign(
    tables: Tables, context: ApplyContext, new: NewAssignment, offsets: Offsets
) -> Code | None:
    """Why nobody can make this assignment, whatever bookings there are; None when staff can."""
    store, now_ms = tables.assignments, context.now_ms
    if not (
        is_id(new.id)
        and new.seat_id
        and EPOCH_DAY < new.first_day <= new.last_day <= NO_END
        and 0 < new.weekdays <= EVERY_WEEKDAY
    ):
        return "malformed"
    if (missing := missing_place(tables, new.space_id, new.seat_id)) is not None:
        return missing
    if tables.spaces.is_room(new.space_id, new.seat_id):
        return "not-a-desk"
    holder = tables.accounts.users.get(new.user_id)
    if holder is None or is_erased(holder):
        return "user-not-found"
    if is_blocked(tables, holder.id):
        return "person-blocked"
    today = days.day_at(offsets, now_ms // CELL_MS)
    if not days.share_a_day(new, new, today):
        return "past"
    if new.id in store.by_id:
        return "duplicate-id"
    of_seat = list(store.reaching(new.space_id, new.seat_id, now_ms // CELL_MS))
    context.work += len(of_seat) * ending.ROW_WORK
    if any(days.share_a_day(new, each, today) for each in of_seat):
        return "seat-assigned"
    if (
        len(of_seat) >= MAX_ASSIGNMENTS_PER_SEAT
        or len(store.by_user.get(holder.id, ())) >= MAX_ASSIGNMENTS_PER_USER
        or (_is_full(tables, new.space_id) and _oldest_ended(tables, context, new.space_id) is None)
    ):
        return "too-many-assignments"
    return None


def bookings_in_the_way(
    tables: Tables, context: ApplyContext, new: NewAssignment, offsets: Offsets
) -> list[Booking]:
    """The live bookings that a new assignment would overlap, by their start."""
    assignment = _record_of(context, new)
    live = spaces.live_bookings_of_seat(tables, new.space_id, new.seat_id, context.now_ms)
    context.work += len(live) * BOOKING_WORK
    touched = (
        each for each in live if days.Period(offsets, each.start_cell, each.end_cell).held_by(assignment)
    )
    return sorted(touched, key=lambda each: each.start_cell)


def add(
    tables: Tables, context: ApplyContext, new: NewAssignment, offsets: Offsets, actor_id: str
) -> tuple[Assignment, int]:
    """Store an assignment that `why_not_assign` allows; with the position of its event."""
    store, space_id = tables.assignments, new.space_id
    if _is_full(tables, space_id) and (oldest := _oldest_ended(tables, context, space_id)) is not None:
        store.drop(oldest)
    if space_id not in store.zones:
        store.put_zone(AssignmentZone(space_id, offsets))
        tables.spaces.put_rules(spaces.rules_of(tables, space_id))  # offers to the waitlist read them
    ending.follow_zone(tables, context, (space_id,), offsets)
    tables.never_booked.note_booking(space_id, new.seat_id)
    assignment = _record_of(context, new)
    store.put(assignment)
    return assignment, ending.announce(context, "created", assignment, actor_id)


def _record_of(context: ApplyContext, new: NewAssignment) -> Assignment:
    dates = new.first_day, new.last_day, new.weekdays
    return Assignment(
        new.id, new.space_id, new.seat_id, new.user_id, *dates, context.now_ms // CELL_MS, context.revision
    )


def _is_full(tables: Tables, space_id: str) -> bool:
    store = tables.assignments
    return (
        len(store.by_id) >= MAX_ASSIGNMENTS
        or len(store.by_space.get(space_id, ())) >= MAX_ASSIGNMENTS_PER_SPACE
    )


def _oldest_ended(tables: Tables, context: ApplyContext, space_id: str) -> Assignment | None:
    store = tables.assignments
    for assignment_id in store.by_space.get(space_id, ()):
        context.work += 1
        if store.is_over(store.by_id[assignment_id], context.now_ms):
            return store.by_id[assignment_id]
    return None


def assignment_for(tables: Tables, user_id: str, space_id: str, assignment_id: str) -> Assignment | None:
    """An assignment that a user may see and give days of away: as its holder, as the holder's deputy, or as staff."""
    found = tables.assignments.by_id.get(assignment_id)
    if found is None or found.space_id != space_id:
        return None
    allowed = found.user_id == user_id or policies.may_act_for(tables, user_id, found.user_id, space_id)
    return found if allowed else None


@rule(EndAssignment, grows=False)
def end_assignment(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: EndAssignment
) -> Outcome:
    """End a fixed desk now, or bring its last date forward. Ending it twice changes nothing."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not policies.is_staff(tables, actor_id, command.space_id):
        return context.refuse("forbidden")
    store, last_day = tables.assignments, command.last_day
    before = assignment_for(tables, actor_id, command.space_id, command.assignment_id)
    if before is None:
        return context.refuse("assignment-not-found")
    is_over = store.is_over(before, context.now_ms)
    if last_day == before.last_day or (is_over and not last_day):
        return _answer(tables, context, len(context.events), before)
    if not last_day:
        after, freed_from = before, context.now_ms // CELL_MS
        position = ending.end_now(tables, context, before, actor_id)
    elif is_over or last_day < store.today(before.space_id, context.now_ms):
        return context.refuse("past")
    elif not before.first_day <= last_day < before.last_day:
        return context.refuse("not-assigned")
    else:
        released = days.within(before.released, 0, last_day)
        after = replace(before, last_day=last_day, released=released, revision=context.revision)
        store.put(after)
        freed_from = day_start(store.zones[before.space_id].offsets, last_day + 1)
        position = ending.announce(context, "shortened", after, actor_id)
    audit.record(tables, context.index, position, actor_id, "desk-unassigned", before.user_id, before.id)
    ending.offer_freed(tables, context, before, freed_from)
    return _answer(tables, context, position, after)


@rule(ReleaseDays, grows=False, attributed=False)
def release_days(tables: Tables, context: ApplyContext, envelope: Envelope, command: ReleaseDays) -> Outcome:
    """Give dates away, and offer them to the waitlist. Those beyond the assignment's own are ignored."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    found = _dates_of(tables, context, actor_id, command)
    if isinstance(found, str):
        return context.refuse(found)
    before, first, last = found
    released = days.with_days(before.released, first, last)
    return _set_released(tables, context, actor_id, before, replace(before, released=released), (first, last))


@rule(ReclaimDays, attributed=False)
def reclaim_days(tables: Tables, context: ApplyContext, envelope: Envelope, command: ReclaimDays) -> Outcome:
    """Take back the dates of a range that were given away, unless one of them is booked."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    found = _dates_of(tables, context, actor_id, command)
    if isinstance(found, str):
        return context.refuse(found)
    before, first, last = found
    context.work += (last - first + 1) * ending.ROW_WORK
    if booked_days(tables, before, first, last, context.now_ms):
        return context.refuse("day-booked")
    released = days.without_days(before.released, first, last)
    after = replace(before, released=released)
    return _set_released(tables, context, actor_id, before, after, (first, last), reclaimed=True)


def booked_days(tables: Tables, assignment: Assignment, first: int, last: int, now_ms: int) -> list[int]:
    """The released dates of a range on which the seat has a booking that is not over."""
    offsets = tables.assignments.zones[assignment.space_id].offsets
    taken = tables.occupancy.seat(assignment.space_id, assignment.seat_id)
    booked = []
    for low, high in days.within(assignment.released, first, last):
        for day in range(low, high + 1):
            if taken and assignment.weekdays & days.weekday_bit(day):
                start, end = max(day_start(offsets, day), now_ms // CELL_MS), day_start(offsets, day + 1)
                if start < end and cells_between(taken, start, end):
                    booked.append(day)
    return booked


def _dates_of(
    tables: Tables, context: ApplyContext, actor_id: str, command: ReleaseDays | ReclaimDays
) -> tuple[Assignment, int, int] | Code:
    """The assignment of a command, and the part of its dates that lies within the assignment."""
    found = assignment_for(tables, actor_id, command.space_id, command.assignment_id)
    if found is None:
        return "assignment-not-found"
    if not 0 <= command.last_day - command.first_day < MAX_RELEASED_DAYS:
        return "malformed"
    store = tables.assignments
    if store.is_over(found, context.now_ms) or command.first_day < store.today(
        found.space_id, context.now_ms
    ):
        return "past"
    first, last = max(command.first_day, found.first_day), min(command.last_day, found.last_day)
    context.work += len(found.released) // 4
    return (found, first, last) if found.weekdays & days.weekdays_between(first, last) else "not-assigned"


def _set_released(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    before: Assignment,
    after: Assignment,
    dates: tuple[int, int],
    *,
    reclaimed: bool = False,
) -> Outcome:
    store = tables.assignments
    if after.released == before.released:
        return _answer(tables, context, len(context.events), before)
    coming = days.within(after.released, store.today(after.space_id, context.now_ms), NO_END)
    if len(after.released) > MAX_RELEASES or (
        len(coming) > MAX_COMING_RELEASES
        or sum(last - first + 1 for first, last in coming) > MAX_RELEASED_DAYS
    ):
        return context.refuse("too-many-releases")
    after = replace(after, revision=context.revision)
    store.put(after)
    position = ending.announce(context, "reclaimed" if reclaimed else "released", after, actor_id, (dates,))
    if actor_id != after.user_id:
        what = "desk-days-reclaimed" if reclaimed else "desk-days-released"
        audit.record(tables, context.index, position, actor_id, what, after.user_id, after.id)
    if not reclaimed:
        offsets = store.zones[after.space_id].offsets
        ending.offer_freed(
            tables, context, after, day_start(offsets, dates[0]), day_start(offsets, dates[1] + 1)
        )
    return _answer(tables, context, position, after)


def _answer(tables: Tables, context: ApplyContext, position: int, assignment: Assignment) -> Outcome:
    """Without the past released dates: an outcome is kept for a day."""
    today = tables.assignments.today(assignment.space_id, context.now_ms)
    coming = days.within(assignment.released, today, NO_END)
    return Outcome("ok", context.index, position, replace(assignment, released=coming))
