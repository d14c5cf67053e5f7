"""Counts the people whose emails an import of a staff list pauses (`statemachine/accounts/addresses.py`)."""

from collections.abc import Iterable

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.imports.model import HeldRows, NewPerson
from deskraft.statemachine.imports.updates import changes_of, listing_of
from deskraft.statemachine.state import State


class PausedEmails:
    """Collects the `user_ids` of leavers, returners, and people whose address is replaced or in doubt."""

    def __init__(self, state: State) -> None:
        self._state = state
        self.user_ids: set[str] = set()

    def add_people(self, people: Iterable[NewPerson]) -> None:
        """Note the accounts that these planned rows affect."""
        state = self._state
        if state.version < gates.ADDRESS_PAUSED:
            return
        for person in people:
            self._add_if_mailed(person.address_from, must_be_confirmed=True)
            user = state.accounts.users.get(person.user_id)
            if user is None or person.listing is None:
                continue
            address = self._address_of(user.id)
            was_listed = address == listing_of(state, user.id).address.lower()
            if address and "blocked" in changes_of(state, user, person):
                self.user_ids.add(user.id)
            elif was_listed and address != person.listing.address.lower():
                # An address that nobody has confirmed just gives way to the new one.
                self._add_if_mailed(user.id, must_be_confirmed=bool(person.listing.address))

    def add_doubts(self, held: HeldRows | None) -> None:
        """Note the accounts that these rows put in doubt for the first time."""
        if held is None or self._state.version < gates.ADDRESS_PAUSED:
            return
        for row in held.rows:
            earlier = self._state.held_rows.by_key.get(row.key)
            for user_id in set(row.doubted_ids).difference(earlier.doubted_ids if earlier else ()):
                self._add_if_mailed(user_id, must_be_confirmed=False)

    def _add_if_mailed(self, user_id: str, *, must_be_confirmed: bool) -> None:
        state = self._state
        if not self._address_of(user_id) or addresses.has_left(state, user_id):
            return
        settings = state.notifications.settings[user_id]
        if (settings.confirmed or not must_be_confirmed) and not addresses.withholds_emails(state, settings):
            self.user_ids.add(user_id)

    def _address_of(self, user_id: str) -> str:
        """Return the user's confirmed or imported address in lower case, or an empty string."""
        settings = self._state.notifications.settings.get(user_id)
        return settings.address.lower() if settings and (settings.confirmed or settings.imported) else ""
