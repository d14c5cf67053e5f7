"""Refits waitlist entries to a changed space, in the same log entry as the change.

**Fit.** A request is checked against its own grid, whose revision proves that it was built from the current rules. A change that
leaves the slots alone (a name, a policy, a seat) restamps the grids with the new revision. A change of time zone, hours, slot length
or exceptions carries the new slots of the days with waitlist entries (`ReviseSpace.windows`: the state machine has no time zones); an
entry that matches consecutive new slots gets them as its grid. The others are outdated: they keep their position and are skipped until
they leave, their time begins, or another change makes them fit again.

**Promotion.** Capacity that a change frees (a new seat, one that is no longer retired or out of service, time that is open again, a
restored space, a relaxed policy) is offered to the waitlist here, before anything else can be decided.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence

from msgspec.structs import replace

from deskraft.statemachine.booking.placement import validate_slots, would_take
from deskraft.statemachine.booking.waitlist import promote, serve
from deskraft.statemachine.commands import DayGrid
from deskraft.statemachine.limits import MAX_CELL, MAX_LINE_WINDOWS, MAX_WINDOW_SLOTS
from deskraft.statemachine.records import Space
from deskraft.statemachine.records.spaces import SeatDetails, SpaceRules
from deskraft.statemachine.records.waitlist import WaitlistEntry
from deskraft.statemachine.store.tables import ApplyContext, Tables

Windows = Sequence[tuple[int, int]]  # (start cell, slots), in order


def line_of(tables: Tables, space_id: str) -> list[WaitlistEntry]:
    """Those who wait for something in a space, in the order in which they are served."""
    waiting = [
        each
        for each in tables.waitlist.by_id.values()
        if each.want.space_id == space_id and each.status == "waiting"
    ]
    return sorted(waiting, key=lambda each: each.place_in_line)


def is_fit(waiter: WaitlistEntry, space: Space) -> bool:
    """Whether an entry was fitted to the present rules of its space."""
    return waiter.want.grid.rules_revision == space.revision


def are_windows_sound(windows: Windows) -> bool:
    """Whether a node may have sent these."""
    at = -1
    for first, count in windows:
        if not at < first <= MAX_CELL or not 0 < count <= MAX_WINDOW_SLOTS:
            return False
        at = first
    return len(windows) <= MAX_LINE_WINDOWS


def refit(tables: Tables, before: Space, was: SpaceRules, windows: Windows) -> list[WaitlistEntry]:
    """Refit the waitlist of a revised space. Returns the entries that may have become eligible, in queue order."""
    space, rules = tables.spaces.by_id[before.id], tables.spaces.rules[before.id]
    same_slots = (before.timezone, before.slot_minutes, was.week, was.special_days) == (
        space.timezone, space.slot_minutes, rules.week, rules.special_days,
    )  # fmt: skip
    reopened = was.retired or (was.policy, was.zones, was.group_policies) != (
        rules.policy,
        rules.zones,
        rules.group_policies,
    )
    firsts = [first for first, _ in windows]
    anew = []
    for waiter in line_of(tables, space.id):
        was_fit = is_fit(waiter, before)
        if was_fit and same_slots:
            fitted: WaitlistEntry | None = _with_grid(
                waiter, replace(waiter.want.grid, rules_revision=space.revision)
            )
        else:
            fitted = _fitted(waiter, space, windows, firsts)
        if fitted is not None:
            tables.waitlist.put(fitted)
            if reopened or not was_fit:
                anew.append(fitted)
    if was.policy.one_seat_everywhere and not rules.policy.one_seat_everywhere:
        anew += [
            each
            for each in tables.waitlist.by_id.values()
            if each.status == "waiting" and each.want.space_id != space.id
        ]
        anew.sort(key=lambda each: each.place_in_line)  # users booked here may now have a seat elsewhere too
    return anew


def rebase_waiters(tables: Tables, before: Space) -> None:
    """Restamp the entries' grids with the space's new revision after a seat-only change."""
    revision = tables.spaces.by_id[before.id].revision
    for waiter in line_of(tables, before.id):
        if is_fit(waiter, before):
            tables.waitlist.put(_with_grid(waiter, replace(waiter.want.grid, rules_revision=revision)))


def serve_all(tables: Tables, context: ApplyContext, waiters: list[WaitlistEntry]) -> None:
    """Give each of them a place if there is one."""
    for waiter in waiters:
        serve(tables, context, waiter)  # unless what the change cancelled, or one of the others, has done it


def offer_seat(
    tables: Tables, context: ApplyContext, details: SeatDetails, freed: Sequence[tuple[int, int]]
) -> None:
    """Offer a seat's freed cell ranges to the waitlist, in queue order."""
    if not freed:
        return
    for waiter in line_of(tables, details.space_id):
        want = waiter.want
        if would_take(tables, waiter, details.seat_id) and any(
            start < waiter.end_cell and want.start_cell < end for start, end in freed
        ):
            promote(tables, context, waiter, details.seat_id)


def _with_grid(waiter: WaitlistEntry, grid: DayGrid) -> WaitlistEntry:
    return replace(waiter, want=replace(waiter.want, grid=grid))


def _fitted(waiter: WaitlistEntry, space: Space, windows: Windows, firsts: list[int]) -> WaitlistEntry | None:
    """The entry for the same time on the new grid; None when that time does not match consecutive slots."""
    want, step = waiter.want, space.slot_cells
    slots, rest = divmod(waiter.end_cell - want.start_cell, step)
    first = max(0, bisect_right(firsts, want.start_cell) - 1)
    last = bisect_right(firsts, waiter.end_cell - 1)
    # In another zone a week begins some hours earlier or later: a request keeps the one in which it was made.
    grid = DayGrid(space.revision, step, tuple(windows[first:last]), want.grid.week, want.grid.month)
    if rest or validate_slots(grid, space.slot_minutes, want.start_cell, slots) is not None:
        return None
    return replace(waiter, want=replace(want, slots=slots, grid=grid))
