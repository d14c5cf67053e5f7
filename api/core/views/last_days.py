"""Hides a staff list's last day from those who may not know it (`departures/secrecy.py`).

Every read whose answer depends on a last day takes its state from `as_known_to`.
"""

from copy import copy

from deskraft.statemachine.accounts.departures.secrecy import may_know_last_day
from deskraft.statemachine.accounts.departures.store import DepartureStore
from deskraft.statemachine.state import State


class _KnownDepartures(DepartureStore):
    """A view of the departures in which only the dates that one reader may know count."""

    def __init__(self, state: State, reader_id: str) -> None:
        vars(self).update(vars(state.departures))
        self._state = state
        self._reader_id = reader_id

    def last_day_of(self, user_id: str) -> int:
        is_known = may_know_last_day(self._state, self._reader_id, user_id)
        return super().last_day_of(user_id) if is_known else 0


def as_known_to(state: State, reader_id: str) -> State:
    """Return the state without the last days that a logged-in reader may not know.

    The result may be a shallow copy, which must not be changed.
    """
    if not state.departures.by_user:
        return state
    known = copy(state)
    known.departures = _KnownDepartures(state, reader_id)
    return known
