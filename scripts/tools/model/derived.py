"""All tables of a living state, the derived ones too, against those of the state restored from its own snapshot.

A member that restarted must answer like one that did not, so whatever a rule looks at has to come out of a snapshot as it went in, empty
containers too: `is there an entry` is a question that rules ask. Every attribute of the state and of its stores is compared, so that a new
table is as well; those that may differ are named here with the reason.
"""

from __future__ import annotations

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
    "bookings.edits": "rules only compare it within one entry",
    "assignments.changes": "for caches",
    "assignments.changed": "the same",
    "assignments._period": "the last answer, found again when it is asked for",
    "alternatives": "the last answer, found again when it is asked for",
}


def _occupancy(state: State) -> object:
    """`changes` and `recent` are of this process: no rule looks there. Seats stand in no order that counts but in `_order`."""
    occupancy = state.occupancy
    return occupancy._spaces, occupancy._order, occupancy._outages


def _live_by_seat(state: State) -> object:
    """Who walks over the days of a seat sorts what it finds (`spaces._in_order`)."""
    return state.bookings.live_by_seat


def _by_address(state: State) -> object:
    """Rules only look an address up, and a log-in takes the oldest of its users."""
    return state.notifications.by_address


def _live_by_day(state: State) -> object:
    """Nobody walks over the users of a day."""
    return {day: _spelled(users) for day, users in state.bookings.live_by_day.items()}


def _ended_early(state: State) -> object:
    """The front desk sorts what it finds there."""
    return state.bookings.ended_early


def _used_by_user(state: State) -> object:
    """Rules only add up what they find there."""
    return state.bookings.used_by_user


def _approved_by_user(state: State) -> object:
    """Rules only add up and count what they find there."""
    return state.requests.approved_by_user


def _queues(state: State) -> object:
    """Rules sort the spaces and days that they walk over."""
    return state.waitlist.queues


def _feed(state: State) -> object:
    feed = state.feed
    return feed.after(feed.lost_through, len(feed)), feed.lost_through, feed.last


def _live_by_user(state: State) -> object:
    """Bookings that are over may still stand there: `upcoming_of` passes over them."""

    def is_ahead(booking_id: str) -> bool:
        return state.bookings.by_id[booking_id].end_cell * CELL_MS > state.now_ms

    ahead = {user_id: tuple(filter(is_ahead, ids)) for user_id, ids in state.bookings.live_by_user.items()}
    return {user_id: ids for user_id, ids in ahead.items() if ids}


def _session_ends(state: State) -> object:
    return _queued(state.accounts.session_ends, state.accounts.sessions)


def _token_ends(state: State) -> object:
    return _queued(state.accounts.token_ends, state.accounts.tokens)


def _queued(queue: ExpiryQueue[Any], rows: Mapping[str, Any]) -> list[str]:
    """Entries of dropped rows are skipped, and one that is too early is corrected when it comes up."""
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
    "notifications.by_address": _by_address,
    "bookings.live_by_user": _live_by_user,
    "accounts.session_ends": _session_ends,
    "accounts.token_ends": _token_ends,
    "waitlist.queues": _queues,
    "assignments.by_space": lambda state: {key: list(ids) for key, ids in state.assignments.by_space.items()},
    "assignments.by_user": lambda state: {key: list(ids) for key, ids in state.assignments.by_user.items()},
    "assignments._by_seat": attrgetter("assignments._by_seat"),  # nobody walks over the seats
    "passes.paid_days": attrgetter("passes.paid_days"),  # the bookings of a day all hold the same pass
}


def _spelled(value: Any) -> Any:
    """Dictionaries by key, and what stands in them in its order: rules look up by key and walk over what they find."""
    if isinstance(value, dict):
        return {
            key: list(inner.items()) if isinstance(inner, dict) else inner for key, inner in value.items()
        }
    return value


def _names(state: State) -> Iterator[str]:
    """The attributes of the state, and those of its stores that are no part of another one."""
    for name, value in vars(state).items():
        if not hasattr(value, "__dict__"):
            yield name
            continue
        yield from (f"{name}.{inner}" for inner in vars(value) if not inner.startswith("_"))


def differences(state: State) -> list[str]:
    """The tables in which a state differs from the one that its snapshot gives."""
    restored = restore(state.freeze().chunks(), state.versions)
    found = []
    for name in set(_names(state)) - LEFT_OUT.keys():
        seen = _AS_RULES_SEE_IT.get(name, lambda of, name=name: _spelled(attrgetter(name)(of)))
        if seen(state) != seen(restored):
            found.append(name)
    return sorted(found)
