"""Refits waitlist entries to a changed space, by updating the slot grids in their requests.

**Fit.** A request is checked against its own grid, whose revision proves that it was built from the current rules. A change
that does not affect the slots (a name, a policy, a seat) only sets the grids to the new revision. A change of time zone, hours,
slot length or exceptions carries the new slots of the days with waitlist entries (`ReviseSpace.windows`), because the state
machine has no time zone database. An entry that matches consecutive new slots gets them as its grid. The other entries are
outdated: they keep their position and are skipped until their user leaves, their time begins, or another change makes them fit
again.

**Promotion.** Capacity that a change frees (a new seat, a seat that is no longer retired or out of service, reopened time, a
restored space, a relaxed policy) is offered to the waitlist here, before any other command runs.

**Long waitlists.** From rules version 3 on, a waitlist of more than MAX_REFITTED_AT_ONCE entries is deferred to later log
entries: the change stores a `PendingRefit`, and the rechecks of the space's days (`rechecks.py`) refit each entry just before
trying it.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.assignments import seating
from deskraft.statemachine.booking.waitlist import rechecks, requeue
from deskraft.statemachine.booking.waitlist.fitting import Windows, in_zone, is_fit, on_new_slots, restamped
from deskraft.statemachine.booking.waitlist.model import PendingRefit, WaitlistEntry
from deskraft.statemachine.booking.waitlist.rules import serve
from deskraft.statemachine.booking.waitlist.seat_offers import Freed, SeatOffers
from deskraft.statemachine.limits import MAX_CELL, MAX_LINE_WINDOWS, MAX_REFITTED_AT_ONCE, MAX_WINDOW_SLOTS
from deskraft.statemachine.spaces.spaces.model import Offsets, Space, SpaceRules
from deskraft.statemachine.store.tables import ApplyContext, Tables

REFIT_WORK = 4  # Work units for refitting one waitlist entry.


def line_of(tables: Tables, space_id: str) -> list[WaitlistEntry]:
    """Return the waiting entries of a space, in queue order."""
    queued = tables.waitlist.queued_on(space_id, tables.waitlist.queues.get(space_id, ()))
    return [tables.waitlist.by_id[entry.waiter_id] for entry in queued]


def are_windows_valid(windows: Windows) -> bool:
    """Return whether the slot windows are in ascending order and within the size limits."""
    at = -1
    for first, count in windows:
        if not at < first <= MAX_CELL or not 0 < count <= MAX_WINDOW_SLOTS:
            return False
        at = first
    return len(windows) <= MAX_LINE_WINDOWS


def refit(
    tables: Tables, context: ApplyContext, before: Space, was: SpaceRules, windows: Windows, offsets: Offsets
) -> list[WaitlistEntry]:
    """Refit the waitlist of a revised space. Return the entries that may have become eligible and are not deferred, in queue order.

    `offsets` holds the UTC offsets of the new time zone, or is empty if the time zone is unchanged.
    """
    space, rules = tables.spaces.by_id[before.id], tables.spaces.rules[before.id]
    same_slots = (before.timezone, before.slot_minutes, was.week, was.special_days) == (
        space.timezone, space.slot_minutes, rules.week, rules.special_days,
    )  # fmt: skip
    for_rooms = (was.room_policy, was.room_gap_minutes) != (rules.room_policy, rules.room_gap_minutes)
    reopened = (
        was.retired
        or for_rooms
        or (was.policy, was.zones, was.group_policies)
        != (
            rules.policy,
            rules.zones,
            rules.group_policies,
        )
    )
    eligible = []
    if not same_slots:
        _refit_provisional(tables, context, space, windows, offsets)
    for stored in _line_to_refit(tables, context, before, windows, offsets, same_slots=same_slots):
        was_fit, waiter = is_fit(stored, before), in_zone(stored, offsets)
        fitted = restamped(waiter, space) if was_fit and same_slots else on_new_slots(waiter, space, windows)
        tables.waitlist.put(fitted or waiter)
        if fitted is not None and (reopened or not was_fit or offsets):
            eligible.append(fitted)
    if was.policy.one_seat_everywhere and not rules.policy.one_seat_everywhere:
        # Users with a booking in this space may now get a seat in other spaces, so those waitlists are retried.
        too_many = (
            tables.version >= gates.DEFERRED_REFIT and len(tables.waitlist.by_id) > MAX_REFITTED_AT_ONCE
        )
        for other_id in sorted(tables.waitlist.queues.keys() - {space.id}):
            if too_many:
                rechecks.defer_space(tables, context, other_id)
            else:
                eligible += line_of(tables, other_id)
        eligible.sort(key=lambda each: each.place_in_line)
    return eligible


def _refit_provisional(
    tables: Tables, context: ApplyContext, space: Space, windows: Windows, offsets: Offsets
) -> None:
    """Refit the promoted entries that return to the waitlist if their booking is declined (`requeue.py`).

    If there are more than MAX_REFITTED_AT_ONCE, none is refitted, and they return as outdated.
    """
    waitlist = tables.waitlist
    if space.id not in waitlist.provisional:
        return
    digest = requeue.slots_digest(tables, context, space.id)
    for stored in waitlist.provisional_in(space.id, MAX_REFITTED_AT_ONCE):
        context.work += REFIT_WORK
        waiter = in_zone(stored, offsets)
        fitted = on_new_slots(waiter, space, windows)
        waitlist.put(waiter if fitted is None else replace(fitted, slots_digest=digest))


def rebase_waiters(tables: Tables, context: ApplyContext, before: Space) -> None:
    """Set the waitlist entries' grids to the space's new revision after a change that affects only seats."""
    space = tables.spaces.by_id[before.id]
    for waiter in _line_to_refit(tables, context, before, (), (), same_slots=True):
        if is_fit(waiter, before):
            tables.waitlist.put(restamped(waiter, space))


def _line_to_refit(
    tables: Tables,
    context: ApplyContext,
    before: Space,
    windows: Windows,
    offsets: Offsets,
    *,
    same_slots: bool,
) -> list[WaitlistEntry]:
    """Return all waiting entries of a changed space for refitting now, or defer the refit to later log entries and return none."""
    pending = tables.waitlist.refits.get(before.id)
    count = tables.waitlist.count_in(before.id)
    if tables.version < gates.DEFERRED_REFIT or (
        pending is None and (not count or (count <= MAX_REFITTED_AT_ONCE and not context.exhausted))
    ):
        context.work += count * REFIT_WORK
        return line_of(tables, before.id)
    if not same_slots:
        offsets = offsets or (pending.offsets if pending else ())
        refit = PendingRefit(before.id, tables.spaces.by_id[before.id].revision, tuple(windows), offsets)
    elif pending is None:
        refit = PendingRefit(before.id, before.revision, tuple(windows))
    else:
        refit = replace(pending, windows=tuple(windows) or pending.windows)
    rechecks.defer_space(tables, context, before.id)
    tables.waitlist.put_refit(refit)
    return []


def serve_all(tables: Tables, context: ApplyContext, waiters: list[WaitlistEntry]) -> None:
    """Try to book a seat for each of these waitlist entries."""
    for waiter in waiters:
        serve(tables, context, waiter)  # Does nothing if the entry was promoted or ended meanwhile.


def offer_seats(tables: Tables, context: ApplyContext, space_id: str, seats: Sequence[Freed]) -> None:
    """Offer the time that changed seats have gained to the waitlist, unless a pending refit already defers the whole waitlist."""
    gained = [(details, ranges) for details, ranges in seats if ranges and not details.retired]
    for details, _ in gained if space_id in tables.assignments.by_space else ():
        if not context.exhausted:
            seating.end_holders_waits(tables, context, space_id, details.seat_id)
    if gained and space_id in tables.waitlist.queues and space_id not in tables.waitlist.refits:
        SeatOffers(tables, context, space_id, gained).run(line_of(tables, space_id))
