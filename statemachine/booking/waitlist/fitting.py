"""Adapts the request of one waitlist entry to the current slots of its space. `refit.py` decides when to do so."""

from bisect import bisect_right
from collections.abc import Sequence
from operator import itemgetter

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import DayGrid
from deskraft.statemachine.booking.bookings.placement import validate_slots
from deskraft.statemachine.booking.waitlist.model import WaitlistEntry
from deskraft.statemachine.spaces.spaces.closing import periods_at
from deskraft.statemachine.spaces.spaces.model import Offsets, Space
from deskraft.statemachine.store.tables import Tables

Windows = Sequence[tuple[int, int]]  # Sorted (start cell, slot count) pairs.


def is_fit(waiter: WaitlistEntry, space: Space) -> bool:
    """Return whether a waitlist entry's slot grid matches the current revision of its space."""
    return waiter.want.grid.rules_revision == space.revision


def fitted(tables: Tables, waiter: WaitlistEntry) -> WaitlistEntry:
    """Return the waitlist entry as it will be after its space's pending refit, if there is one."""
    refit = tables.waitlist.refits.get(waiter.want.space_id)
    if refit is None or waiter.status != "waiting":
        return waiter
    space = tables.spaces.by_id[refit.space_id]
    if _place_of(waiter.want.grid.rules_revision) >= _place_of(refit.same_slots_since):
        return restamped(waiter, space)
    waiter = in_zone(waiter, refit.offsets)
    return on_new_slots(waiter, space, refit.windows) or waiter


def in_zone(waiter: WaitlistEntry, offsets: Offsets) -> WaitlistEntry:
    """Return the waitlist entry with its quota week and month recomputed for a new time zone; unchanged if `offsets` is empty."""
    if not offsets:
        return waiter
    week, month = periods_at(offsets, waiter.want.start_cell)
    return replace(waiter, want=replace(waiter.want, grid=replace(waiter.want.grid, week=week, month=month)))


def restamped(waiter: WaitlistEntry, space: Space) -> WaitlistEntry:
    """Return the waitlist entry with its grid set to the space's new revision. Use this only if the slots did not change."""
    grid = replace(waiter.want.grid, rules_revision=space.revision)
    return replace(waiter, want=replace(waiter.want, grid=grid))


def on_new_slots(waiter: WaitlistEntry, space: Space, windows: Windows) -> WaitlistEntry | None:
    """Return the waitlist entry for the same time on the new slot grid, or None if that time is not a run of new slots."""
    want, step = waiter.want, space.slot_cells
    slots, rest = divmod(waiter.end_cell - want.start_cell, step)
    first = max(0, bisect_right(windows, want.start_cell, key=itemgetter(0)) - 1)
    last = bisect_right(windows, waiter.end_cell - 1, key=itemgetter(0))
    grid = DayGrid(space.revision, step, tuple(windows[first:last]), want.grid.week, want.grid.month)
    if rest or validate_slots(grid, space.slot_minutes, want.start_cell, slots) is not None:
        return None
    return replace(waiter, want=replace(want, slots=slots, grid=grid))


def _place_of(revision: str) -> list[int]:
    return [int(part) for part in revision.split(".")]
