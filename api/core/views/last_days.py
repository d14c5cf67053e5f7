"""Hides a staff list's last day from the member, because a list can know of a dismissal first.

Every read whose answer depends on a last day takes its state from `as_known_to`. Only a refused write reveals
such a date.
"""

from copy import copy

from deskraft.statemachine.accounts.departures.store import DepartureStore
from deskraft.statemachine.booking.policies import tends_some_desk
from deskraft.statemachine.state import State


class _ToldDepartures(DepartureStore):
    """A view of the departures in which only the administrators' dates count."""

    def __init__(self, departures: DepartureStore) -> None:
        vars(self).update(vars(departures))

    def last_day_of(self, user_id: str) -> int:
        return self.told_day_of(user_id)


def reads_as_staff(state: State, reader_id: str, owner_id: str) -> bool:
    """Return whether the reader is staff or an administrator, and reads about somebody else."""
    return reader_id != owner_id and tends_some_desk(state, reader_id)


def as_known_to(state: State, reader_id: str, owner_id: str) -> State:
    """Return the state for a read about the owner. A list's last day counts only if other staff read.

    The result may be a shallow copy, which must not be changed.
    """
    departure = state.departures.by_user.get(owner_id)
    if departure is None or not departure.by_list or reads_as_staff(state, reader_id, owner_id):
        return state
    known = copy(state)
    known.departures = _ToldDepartures(state.departures)
    return known
