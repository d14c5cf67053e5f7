"""Plans what a staff list does to the last days of memberships, and counts the desks that this will free."""

from msgspec.structs import replace

from deskraft.api.imports.people.person import Person
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.departures import dates, desks
from deskraft.statemachine.accounts.departures.model import Departure, Leaving
from deskraft.statemachine.accounts.users.model import Listing
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.imports.model import NewPerson
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE


def overruled_day(state: State, user_id: str) -> int:
    """Return the list's leaving date if an administrator has prolonged the membership beyond it, or else 0."""
    listing = listing_of(state, user_id)
    departure = state.departures.by_user.get(user_id)
    if departure is None:
        return listing.overruled_day
    can_be_undone = departure.by_list and departure.stage == "desks-held"
    if departure.has_ended and not can_be_undone:
        return 0
    return listing.last_day if 0 < listing.last_day < departure.told_day else listing.overruled_day


class LastDays:
    """The last days of one file. `bookings` and `fixed_desks` count what lies after the days that it sets."""

    def __init__(self, state: State, now_ms: int) -> None:
        self._state = state
        self._today = dates.today(state, ApplyContext(0, now_ms))
        self.are_stored = state.version >= SINCE["Leaving"]
        self._are_kept = state.version >= gates.LIST_KEEPS_LAST_DAYS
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

    def of_missing(self, user_id: str) -> Leaving | None:
        """Return what a list that omits the user does to the last day.

        An administrator who has unblocked a missing person has the last word, also after blocking by hand.
        """
        if listing_of(self._state, user_id).is_unblocked or (leaving := self.ending(user_id)) is None:
            return None
        return replace(leaving, is_missing=self._are_kept)

    def of_row(self, person: Person, *, blocked: bool, is_here: bool) -> tuple[Leaving | None, int | None]:
        """Return what a row does to the last day, and the date for `listed`.

        `blocked` means that the row blocks the account or keeps it blocked, and `is_here` that it says that
        the person is back. A date applies when it differs from the last list's.
        """
        if not self.are_stored:
            return None, None
        if person.has_ended:
            return self.ending(person.user_id) if blocked else None, None
        listing = listing_of(self._state, person.user_id)
        listed = listing.last_day or overruled_day(self._state, person.user_id)
        if person.last_day is not None and person.last_day != listed:
            return Leaving(last_day=person.last_day), person.last_day
        departure = self._state.departures.by_user.get(person.user_id)
        if departure is None or not departure.has_ended:
            return None, listed
        # A list without a column for it does not clear the date that an earlier list had set.
        earlier_day = departure.listed_day if person.last_day is None else 0
        if person.has_left and _is_only_missing(departure, listing):
            return Leaving(last_day=earlier_day), earlier_day or listed
        if not is_here:
            return None, listed
        earlier_day = earlier_day if earlier_day >= self._today else 0
        return Leaving(last_day=earlier_day), earlier_day or listed

    def listed(self, user_id: str, listing: Listing, day: int | None) -> Listing:
        """Return the listing with a row's leaving date. None stands for a person who has left or is missing."""
        overruled = overruled_day(self._state, user_id) if self._are_kept else 0
        return replace(listing, last_day=day or 0, overruled_day=overruled if day in (None, overruled) else 0)

    def has_run_out(self, user_id: str) -> bool:
        """Return whether an administrator's last day has ended while a list's block stood in for it."""
        return 0 < dates.day_to_restore(self._state, user_id, self._today, by_list=True) < self._today

    def count(self, planned: NewPerson) -> int:
        """Count the desks after a row's changed last day, and return that day, or 0 if it is cleared."""
        assert planned.leaving is not None, "only `leaving` changes a last day"
        restored_day = dates.day_to_restore(self._state, planned.user_id, self._today, by_list=True)
        last_day = restored_day or planned.leaving.last_day
        if planned.leaving.has_ended:
            last_day = min(self._today, self._state.departures.last_day_of(planned.user_id) or self._today)
        if last_day:
            self.bookings += len(desks.bookings_after(self._state, planned.user_id, last_day))
            self.fixed_desks += len(desks.fixed_desks_after(self._state, planned.user_id, last_day))
        return last_day


def _is_only_missing(departure: Departure, listing: Listing) -> bool:
    """Return whether the desks are held because a list omitted the person.

    Rules version 11 does not record that, but every other end by a list sets `has_left`.
    """
    is_held = departure.by_list and departure.stage == "desks-held"
    return is_held and (departure.is_missing or not listing.has_left)
