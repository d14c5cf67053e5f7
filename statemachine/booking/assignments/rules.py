"""The rules of fixed desks.

An assignment is a single record, not a booking: it claims no cells, needs no pass or check-in, and counts against no limit
except "one seat at a time" (`seating.py`). `Occupancy` refuses every booking on its dates, even an administrator's. Conflicting
bookings are kept or cancelled, as when a seat is changed; a kept booking stays valid. Released dates are offered to the
waitlist first.

An assignment ends when its seat or space is retired or its holder is erased (`ending.py`). A blocked holder keeps the
assignment, unless the membership has ended (`accounts/departures`).
"""

from msgspec.structs import replace

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.assignments import days, ending, importing, seating
from deskraft.statemachine.booking.assignments.admission import add, bookings_in_the_way, check_assignment
from deskraft.statemachine.booking.assignments.model import (
    NO_END,
    Assignment,
    AssignSeat,
    EndAssignment,
    ImportAssignments,
    ReclaimDays,
    ReleaseDays,
)
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.imports.rules import ADDED, summary
from deskraft.statemachine.limits import (
    MAX_REASON_CHARS,
    MAX_RELEASED_DAYS,
    MAX_RELEASES,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.spaces import rules as spaces
from deskraft.statemachine.spaces.spaces.closing import are_offsets_valid, day_start
from deskraft.statemachine.store.occupancy import cells_between
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(AssignSeat, bulk=True, takes_dates=True, waits_for_closures=True)
def assign_seat(tables: Tables, context: ApplyContext, envelope: Envelope, command: AssignSeat) -> Outcome:
    """Assign a fixed desk to a person, and keep or cancel the conflicting bookings."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    new, consent = command.new, command.consent
    if not policies.is_staff(tables, actor_id, new.space_id):
        return context.refuse("forbidden")
    if (
        not are_offsets_valid(command.offsets)
        or consent.review
        or new.released
        or len(consent.reason) > MAX_REASON_CHARS
    ):
        return context.refuse("malformed")
    space = tables.spaces.by_id.get(new.space_id)
    if space is not None and space.revision != command.base_revision:
        return context.refuse("rules-changed")
    if (code := check_assignment(tables, context, new, command.offsets, actor_id=actor_id)) is not None:
        return context.refuse(code)
    touched = bookings_in_the_way(tables, context, new, command.offsets)
    if (refusal := spaces.refusal_of_consent(context, touched, consent)) is not None:
        return refusal
    assignment, position = add(tables, context, new, command.offsets, actor_id)
    counts = spaces.resolve_affected(tables, context, actor_id, touched, consent)
    detail = ", ".join(filter(None, (new.id, spaces.describe(*counts, ""))))
    audit.record(tables, context.index, position, actor_id, "desk-assigned", new.user_id, detail)
    return Outcome("ok", context.index, position, assignment)


@rule(ImportAssignments, admin=True, bulk=True, takes_dates=True, waits_for_closures=True)
def import_assignments(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: ImportAssignments
) -> Outcome:
    """Create all of these assignments, or none. An assignment that already exists is left unchanged."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not importing.is_valid(command):
        return context.refuse("malformed")
    for zone, revision in zip(command.zones, command.base_revisions, strict=True):
        space = tables.spaces.by_id.get(zone.space_id)
        if space is None or space.revision != revision:
            return context.refuse("rules-changed")
    results, position = importing.check_rows(tables, context, command), len(context.events)
    imported = summary(results)
    if imported.refused:
        return context.refuse("import-refused", details=imported)
    offsets = {zone.space_id: zone.offsets for zone in command.zones}
    for new, result in zip(command.items, results, strict=True):
        if result == ADDED:
            add(tables, context, new, offsets[new.space_id], actor_id)
    if imported.added:
        audit.record(
            tables, context.index, position, actor_id, "assignments-imported", "", f"{imported.added} added"
        )
    return Outcome("ok", context.index, position, imported)


def assignment_for(tables: Tables, user_id: str, space_id: str, assignment_id: str) -> Assignment | None:
    """Return the assignment if the user may view it and release its days (as holder, holder's deputy or staff), else None."""
    assignment = tables.assignments.by_id.get(assignment_id)
    if assignment is None or assignment.space_id != space_id:
        return None
    allowed = assignment.user_id == user_id or policies.may_act_for(
        tables, user_id, assignment.user_id, space_id
    )
    return assignment if allowed else None


@rule(EndAssignment, grows=False, waits_for_closures=True)
def end_assignment(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: EndAssignment
) -> Outcome:
    """End a fixed desk now, or move its last date earlier. Ending it twice changes nothing."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not policies.is_staff(tables, actor_id, command.space_id):
        return context.refuse("forbidden")
    store, last_day = tables.assignments, command.last_day
    before = assignment_for(tables, actor_id, command.space_id, command.assignment_id)
    if before is None:
        return context.refuse("assignment-not-found")
    is_over = store.is_over(before, context.now_ms)
    if last_day == before.last_day or (is_over and not last_day):
        return _outcome_of(tables, context, len(context.events), before)
    if not last_day:
        after, freed_from = before, context.now_ms // CELL_MS
        position = ending.end_now(tables, context, before, actor_id)
    elif is_over or last_day < store.today(before.space_id, context.now_ms):
        return context.refuse("past")
    elif not before.first_day <= last_day < before.last_day:
        return context.refuse("not-assigned")
    else:
        position = ending.end_on(tables, context, before, last_day, actor_id)
        after = store.by_id[before.id]
        freed_from = day_start(store.zones[before.space_id].offsets, last_day + 1)
    audit.record(tables, context.index, position, actor_id, "desk-unassigned", before.user_id, before.id)
    ending.offer_freed(tables, context, before, freed_from)
    serve_again(tables, context, before.user_id)
    return _outcome_of(tables, context, position, after)


@rule(ReleaseDays, grows=False, attributed=False, waits_for_closures=True)
def release_days(tables: Tables, context: ApplyContext, envelope: Envelope, command: ReleaseDays) -> Outcome:
    """Release dates of a fixed desk, and offer them to the waitlist. Dates outside the assignment are ignored."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    resolved = _dates_of(tables, context, actor_id, command)
    if isinstance(resolved, str):
        return context.refuse(resolved)
    before, first, last = resolved
    released = days.with_days(before.released, first, last)
    return _set_released(tables, context, actor_id, before, replace(before, released=released), (first, last))


@rule(ReclaimDays, attributed=False, takes_dates=True, waits_for_closures=True)
def reclaim_days(tables: Tables, context: ApplyContext, envelope: Envelope, command: ReclaimDays) -> Outcome:
    """Reclaim the released dates in a range. Refuse if one is booked, or if the holder would break "one seat at a time"."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    resolved = _dates_of(tables, context, actor_id, command)
    if isinstance(resolved, str):
        return context.refuse(resolved)
    before, first, last = resolved
    context.work += (last - first + 1) * ending.ROW_WORK
    if booked_days(tables, before, first, last, context.now_ms):
        return context.refuse("day-booked")
    released = days.without_days(before.released, first, last)
    after = replace(before, released=released)
    if not any(policies.is_administrator(tables, user_id) for user_id in (actor_id, before.user_id)):
        regained = replace(
            before, released=days.between(days.within(before.released, first, last), first, last)
        )
        offsets = tables.assignments.zones[before.space_id].offsets
        cells = day_start(offsets, first), day_start(offsets, last + 1)
        if (code := seating.check_seating(tables, context, regained, *cells)) is not None:
            return context.refuse(code)
    return _set_released(tables, context, actor_id, before, after, (first, last), reclaimed=True)


def booked_days(tables: Tables, assignment: Assignment, first: int, last: int, now_ms: int) -> list[int]:
    """Return the released dates in the range on which the seat has a booking that has not ended."""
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
    """Return the command's assignment and its first and last date, clipped to the assignment, or a refusal code."""
    assignment = assignment_for(tables, actor_id, command.space_id, command.assignment_id)
    if assignment is None:
        return "assignment-not-found"
    if not 0 <= command.last_day - command.first_day < MAX_RELEASED_DAYS:
        return "malformed"
    store = tables.assignments
    if store.is_over(assignment, context.now_ms) or command.first_day < store.today(
        assignment.space_id, context.now_ms
    ):
        return "past"
    first, last = max(command.first_day, assignment.first_day), min(command.last_day, assignment.last_day)
    context.work += len(assignment.released) // 4
    return (
        (assignment, first, last)
        if assignment.weekdays & days.weekdays_between(first, last)
        else "not-assigned"
    )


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
        return _outcome_of(tables, context, len(context.events), before)
    coming = days.within(after.released, store.today(after.space_id, context.now_ms), NO_END)
    if len(after.released) > MAX_RELEASES or days.are_too_many(coming):
        return context.refuse("too-many-releases")
    after = replace(after, revision=context.revision)
    store.put(after)
    position = ending.announce(
        tables, context, "reclaimed" if reclaimed else "released", after, actor_id, (dates,)
    )
    if actor_id != after.user_id:
        what = "desk-days-reclaimed" if reclaimed else "desk-days-released"
        audit.record(tables, context.index, position, actor_id, what, after.user_id, after.id)
    if reclaimed:
        seating.end_waits(tables, context, after)
    else:
        offsets = store.zones[after.space_id].offsets
        ending.offer_freed(
            tables, context, after, day_start(offsets, dates[0]), day_start(offsets, dates[1] + 1)
        )
        serve_again(tables, context, after.user_id)
    return _outcome_of(tables, context, position, after)


def _outcome_of(tables: Tables, context: ApplyContext, position: int, assignment: Assignment) -> Outcome:
    """Return a successful outcome with the assignment. Past released dates are omitted, because outcomes are stored for a day."""
    today = tables.assignments.today(assignment.space_id, context.now_ms)
    coming = days.within(assignment.released, today, NO_END)
    return Outcome("ok", context.index, position, replace(assignment, released=coming))
