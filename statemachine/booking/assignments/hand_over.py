"""Gives fixed desks to another user. The days before today stay with the earlier holder."""

from collections import Counter
from hashlib import blake2s

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.assignments import days, ending, withdrawals
from deskraft.statemachine.booking.assignments.model import NO_END, Assignment
from deskraft.statemachine.limits import MAX_ASSIGNMENTS, MAX_ASSIGNMENTS_PER_SPACE
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import day_start
from deskraft.statemachine.store.tables import ApplyContext, Tables

SPLIT_WORK = 30  # Work units for ending one assignment and making its successor.


def hand_over(
    tables: Tables, context: ApplyContext, desks: list[Assignment], to_id: str, actor_id: str
) -> None:
    """Give current and future fixed desks to the user `to_id`."""
    store, added = tables.assignments, Counter[str]()
    for desk in desks:
        successor = desk
        if tables.version >= gates.HAND_OVER_SPLITS_DESK and _has_past(tables, desk, context.now_ms):
            successor = _split(tables, context, desk, actor_id)
            added[desk.space_id] += 1
        else:
            withdrawals.remember(tables, desk)
        successor = replace(successor, user_id=to_id, revision=context.revision)
        store.put(successor)
        ending.announce(tables, context, "created", successor, actor_id)
    for space_id, count in added.items():
        _evict(tables, context, space_id, count)


def _has_past(tables: Tables, desk: Assignment, now_ms: int) -> bool:
    store = tables.assignments
    first_day = max(desk.first_day, days.day_at(store.zones[desk.space_id].offsets, desk.since_cell))
    return first_day < store.today(desk.space_id, now_ms)


def _split(tables: Tables, context: ApplyContext, desk: Assignment, actor_id: str) -> Assignment:
    """End an assignment with yesterday, and return its part from today on, under a new id."""
    store = tables.assignments
    today = store.today(desk.space_id, context.now_ms)
    midnight = min(day_start(store.zones[desk.space_id].offsets, today), context.now_ms // CELL_MS)
    context.work += SPLIT_WORK + len(desk.released) // 2
    ended = replace(
        desk,
        last_day=today - 1,
        until_cell=midnight,
        released=days.within(desk.released, 0, today - 1),
        revision=context.revision,
    )
    store.put(ended)
    ending.announce(tables, context, "ended", ended, actor_id)
    released = days.within(desk.released, today, NO_END)
    return replace(desk, id=_successor_id(ended), first_day=today, since_cell=midnight, released=released)


def _successor_id(ended: Assignment) -> str:
    """Derive a UUID of version 8 from an assignment's id and revision."""
    digits = blake2s(f"{ended.id} {ended.revision}".encode()).hexdigest()
    return f"{digits[:8]}-{digits[8:12]}-8{digits[12:15]}-8{digits[15:18]}-{digits[18:30]}"


def _evict(tables: Tables, context: ApplyContext, space_id: str, added: int) -> None:
    """Evict up to `added` of a space's oldest ended assignments, as far as the table is over its limits."""
    store = tables.assignments
    excess = max(
        len(store.by_id) - MAX_ASSIGNMENTS, len(store.by_space[space_id]) - MAX_ASSIGNMENTS_PER_SPACE
    )
    remaining = min(added, excess)
    for assignment in store.of_space(space_id) if remaining > 0 else ():
        context.work += 1
        if store.is_over(assignment, context.now_ms):
            store.drop(assignment)
            remaining -= 1
            if not remaining:
                return
