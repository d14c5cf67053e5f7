"""Compares every table of a live state, including derived indexes, with the state restored from its snapshot.

A restarted node must behave like a node that kept running, so everything that a rule reads has to survive a snapshot round
trip. That includes empty containers, because rules test whether a key exists. Every attribute of the state and its stores is
compared, so new tables are covered automatically. The attributes that may differ are listed here with the reason.
"""

from collections.abc import Callable, Iterator, Mapping
from itertools import chain
from operator import attrgetter
from typing import Any

from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State, restore
from deskraft.statemachine.store.expiry_queue import ExpiryQueue

LEFT_OUT = {
    "views": "frozen views of this very process",
    "changes": "when it was last changed what nodes have kept answers about: no rule looks there",
    "discarded": "memory that waits to be freed",
    "meter": "the entry that is being applied",
    "steps": "how far `apply` has come within an entry",
    "past.replaced": "the entry that is being applied",
    "assignments.replaced": "the entry that is being applied",
    "bookings.edits": "rules only compare it within one entry",
    "assignments.changes": "for caches",
    "assignments.changed": "the same",
    "assignments._period": "the last answer, found again when it is asked for",
    "alternatives": "the last answer, found again when it is asked for",
}


def _occupancy(state: State) -> object:
    """Return the occupancy index without `changes` and `recent`, which are process-local and which no rule reads.

    Seat order is significant only in `_order`.
    """
    occupancy = state.occupancy
    return occupancy._spaces, occupancy._order, occupancy._outages


def _live_by_seat(state: State) -> object:
    """Return the index for a comparison that ignores the order of a seat's days, since readers sort the results (`spaces._in_order`)."""
    return state.bookings.live_by_seat


def _by_address(state: State) -> object:
    """Return the index for a comparison that ignores order: rules only look up addresses, and a login picks the oldest matching user."""
    return state.notifications.by_address


def _live_by_day(state: State) -> object:
    """Return the index for a comparison that ignores the order of a day's users, since no code iterates over them."""
    return {day: _spelled(users) for day, users in state.bookings.live_by_day.items()}


def _ended_early(state: State) -> object:
    """Return the index for a comparison that ignores order, since the front desk view sorts its results."""
    return state.bookings.ended_early


def _used_by_user(state: State) -> object:
    """Return the index for a comparison that ignores order, since rules only sum its values."""
    return state.bookings.used_by_user


def _approved_by_user(state: State) -> object:
    """Return the index for a comparison that ignores order, since rules only sum and count its values."""
    return state.requests.approved_by_user


def _queues(state: State) -> object:
    """Return the queues for a comparison that ignores key order, since rules sort the spaces and days before iterating."""
    return state.waitlist.queues


def _feed(state: State) -> object:
    feed = state.feed
    return feed.after(feed.lost_through, len(feed)), feed.lost_through, feed.last


def _live_by_user(state: State) -> object:
    """Return the index without bookings that have ended. Those may remain in it, because `upcoming_of` skips them."""

    def is_ahead(booking_id: str) -> bool:
        return state.bookings.by_id[booking_id].end_cell * CELL_MS > state.now_ms

    ahead = {user_id: tuple(filter(is_ahead, ids)) for user_id, ids in state.bookings.live_by_user.items()}
    return {user_id: ids for user_id, ids in ahead.items() if ids}


def _session_ends(state: State) -> object:
    return _queued(state.accounts.session_ends, state.accounts.sessions)


def _token_ends(state: State) -> object:
    return _queued(state.accounts.token_ends, state.accounts.tokens)


def _queued(queue: ExpiryQueue[Any], rows: Mapping[str, Any]) -> list[str]:
    """Return the sorted keys of the existing rows that are queued no later than their expiry.

    Other differences are harmless: the queue skips entries of deleted rows and reschedules entries that are too early.
    """
    return sorted(
        {key for at_ms, key in chain(*queue.heaps()) if key in rows and at_ms <= rows[key].expires_at_ms}
    )


_AS_RULES_SEE_IT: dict[str, Callable[[State], object]] = {
    "occupancy": _occupancy,
    "feed": _feed,
    "bookings.ended_early": _ended_early,
    "bookings.used_by_user": _used_by_user,
    "requests.approved_by_user": _approved_by_user,
    "bookings.live_by_day": _live_by_day,
    "bookings.live_by_seat": _live_by_seat,
    "price_marks.live": attrgetter("price_marks.live._entries", "price_marks.live._by_owner"),
    "notifications.by_address": _by_address,
    "bookings.live_by_user": _live_by_user,
    "accounts.session_ends": _session_ends,
    "accounts.token_ends": _token_ends,
    "waitlist.queues": _queues,
    **{
        f"past.{name}": attrgetter(f"past.{name}.rows", f"past.{name}._by_subject")
        for name in (
            "terms",
            "pricings",
            "openings",
            "seats",
            "zones",
            "replaced_openings",
            "withdrawn_desks",
        )
    },
    "past.priced_in": attrgetter("past.priced_in"),  # Order is ignored, because rules only take a minimum.
    "assignments.by_space": lambda state: {key: list(ids) for key, ids in state.assignments.by_space.items()},
    # Order is ignored, because rules only count or search the desks, or take them from `ending.desks_in_order`.
    "assignments.by_user": lambda state: state.assignments.by_user,
    # Order is ignored, because no code iterates over the seats.
    "assignments._by_seat": attrgetter("assignments._by_seat"),
    # Order is ignored, because all bookings of a day are paid with the same pass.
    "passes.paid_days": attrgetter("passes.paid_days"),
}


def _spelled(value: Any) -> Any:
    """Convert inner dicts to lists of items, so that a comparison ignores the outer key order but not the inner order.

    Rules look up the outer dict by key and iterate over the inner one.
    """
    if isinstance(value, dict):
        return {
            key: list(inner.items()) if isinstance(inner, dict) else inner for key, inner in value.items()
        }
    return value


def _names(state: State) -> Iterator[str]:
    """Yield the names of the state's plain attributes and, as `store.attribute`, of its stores' public attributes."""
    for name, value in vars(state).items():
        if not hasattr(value, "__dict__"):
            yield name
            continue
        yield from (f"{name}.{inner}" for inner in vars(value) if not inner.startswith("_"))


def differences(state: State, restored: State | None = None) -> list[str]:
    """Return the names of the tables that differ between the state and a copy restored from its snapshot.

    A caller that has just restored such a copy can pass it as `restored`.
    """
    if restored is None:
        restored = restore(state.freeze().chunks(), state.versions)
    found = []
    for name in set(_names(state)) - LEFT_OUT.keys():
        seen = _AS_RULES_SEE_IT.get(name, lambda of, name=name: _spelled(attrgetter(name)(of)))
        if seen(state) != seen(restored):
            found.append(name)
    return sorted(found)
