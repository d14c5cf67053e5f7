"""Plans what a staff list does to the last days of memberships, and counts the desks that this will free."""

from __future__ import annotations

from deskraft.api.imports.person import Person
from deskraft.statemachine.accounts.departures import dates, desks
from deskraft.statemachine.accounts.departures.model import Leaving
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.imports.model import NewPerson
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE


class LastDays:
    """The last days of one file. `bookings` and `fixed_desks` count what lies after the days that it sets."""

    def __init__(self, state: State, now_ms: int) -> None:
        self._state = state
        self._today = dates.today(state, ApplyContext(0, now_ms))
        self.are_stored = state.version >= SINCE["Leaving"]
        self.bookings = 0
        self.fixed_desks = 0

    def ending(self, user_id: str) -> Leaving | None:
        """Return what ends the membership of a person who has left or is missing, or None if nothing is left
        to end.

        An account that an earlier list has blocked, and that holds no desk, gets no last day. A list may name
        thousands who left before last days were stored, and would be refused for changing too many accounts.
        """
        state = self._state
        if not self.are_stored or user_id not in state.accounts.users:
            return None
        departure = state.departures.by_user.get(user_id)
        if departure is not None:
            return None if departure.has_ended else Leaving(has_ended=True)
        listing = listing_of(state, user_id)
        is_repeated = listing.has_left or bool(listing.blocked_at_ms)
        if is_repeated and is_blocked(state, user_id) and not desks.holds_desks(state, user_id):
            return None
        return Leaving(has_ended=True)

    def of_row(self, person: Person, *, blocked: bool, is_here: bool) -> tuple[Leaving | None, int]:
        """Return what a row does to the last day, and the date for its listing.

        `blocked` means that the row blocks the account or keeps it blocked, and `is_here` that it says that
        the person is back. A date applies when it differs from the last list's.
        """
        if not self.are_stored:
            return None, 0
        if person.has_ended:
            return self.ending(person.user_id) if blocked else None, 0
        listed = listing_of(self._state, person.user_id).last_day
        if person.last_day is not None and person.last_day != listed:
            return Leaving(last_day=person.last_day), person.last_day
        departure = self._state.departures.by_user.get(person.user_id)
        is_back = is_here and departure is not None and departure.has_ended
        return Leaving() if is_back else None, listed

    def count(self, planned: NewPerson) -> int:
        """Count the desks after a row's changed last day, and return that day, or 0 if it is cleared."""
        assert planned.leaving is not None, "only `leaving` changes a last day"
        last_day = dates.day_to_restore(self._state, planned.user_id, self._today) or planned.leaving.last_day
        if planned.leaving.has_ended:
            last_day = min(self._today, self._state.departures.last_day_of(planned.user_id) or self._today)
        if last_day:
            self.bookings += len(desks.bookings_after(self._state, planned.user_id, last_day))
            self.fixed_desks += len(desks.fixed_desks_after(self._state, planned.user_id, last_day))
        return last_day
