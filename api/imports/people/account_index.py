"""Finds the accounts that share anything with a row of a staff list. `matching.py` decides what that proves."""

import re
from collections.abc import Container, Iterator
from itertools import islice
from operator import attrgetter

from anyascii import anyascii

from deskraft.api.auth.login_names import login_key_of
from deskraft.api.core.transport.pacing import paced
from deskraft.api.imports.people.held_rows import is_unmatched
from deskraft.api.imports.people.identity import Identity, id_digest_in, id_key
from deskraft.statemachine.accounts.store import name_key
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.state import State

_MAX_CANDIDATES = 50  # Accounts with one name, address or employee id that are compared with a row.
_ACCOUNTS_A_TURN = 200
_WORD = re.compile("[a-z]{2,}")


class AccountIndex:
    """What earlier lists said of each account. The state has the indexes of the present logins, addresses and names."""

    def __init__(self, state: State) -> None:
        self._state = state
        self.listed_ids: list[str] = []  # The active accounts that an earlier list has named.
        self.blocked_ids: list[str] = []  # The blocked ones.
        self.imported = 0  # The number of those that an import created.
        # The listed accounts that no row matches, each with the words of its name.
        self.missing: dict[str, frozenset[str]] = {}
        # User ids by "id 7", "address a@b" or "name ada" of the last list, by "word ada" of a missing person,
        # and by "held DIGEST" of the stable id of a held row that matches no account.
        self._user_ids: dict[str, tuple[str, ...]] = {}
        # User ids by the lower-case addresses of their active rows in this list.
        self.by_row_address: dict[str, str] = {}

    async def build(self) -> None:
        """Index the accounts that an earlier list has named, and those that its held rows may mean."""
        state = self._state
        for held_row in filter(is_unmatched, state.held_rows.by_key.values()):
            for user_id in held_row.user_ids:
                self._add("held", id_digest_in(held_row.key), user_id)
        async for user_id in paced(list(state.accounts.users), _ACCOUNTS_A_TURN):
            listing = listing_of(state, user_id)
            status = state.accounts.statuses.get(user_id)
            was_listed = listing.is_synced or (status and status.listing)
            if not was_listed:
                continue
            self._add("id", id_key(listing.employee_id), user_id)
            if user_id not in state.notifications.by_address.get(listing.address.lower(), ()):
                self._add("address", listing.address.lower(), user_id)
            if listing.display_name != state.accounts.users[user_id].display_name:
                self._add("name", name_key(listing.display_name), user_id)
            if user_id in state.accounts.services:
                continue
            if is_blocked(state, user_id):
                self.blocked_ids.append(user_id)
            else:
                self.listed_ids.append(user_id)
                self.imported += listing.is_synced

    async def find_missing(self, matched_ids: Container[str]) -> None:
        """Index the names of the listed people whom no row matches."""
        async for user_id in paced(self.listed_ids, _ACCOUNTS_A_TURN):
            listing = listing_of(self._state, user_id)
            # A leaver who was unblocked by hand is absent from every list, and would be asked about for every newcomer.
            if user_id in matched_ids or listing.has_left or listing.is_unblocked:
                continue
            user = self._state.accounts.users[user_id]
            words = _name_words(listing.display_name or user.display_name, listing.address or user.login)
            self.missing[user_id] = words
            for word in words:
                self._add("word", word, user_id)

    def candidates(self, identity: Identity) -> Iterator[User]:
        """Yield the accounts that share an id, a login, an address or the name with the row, the strongest evidence first."""
        state = self._state
        by_id = [user.id for user in self.with_id(identity)]
        user_ids: list[str] = []
        if identity.has_stable_id:
            user_ids += by_id
        user_ids.append(state.accounts.users_by_login.get(login_key_of(identity.login), ""))
        for address in map(str.lower, (*identity.addresses, *identity.aliases)):
            user_ids += state.notifications.by_address.get(address, ())
            user_ids += (user.id for user in self.listed_without_holding(address))
            user_ids.append(self.by_row_address.get(address, ""))
        user_ids += by_id
        if not (identity.is_name_lost and identity.addresses):
            user_ids += self.namesakes(identity.name)
        for user_id in dict.fromkeys(user_ids):
            user = state.accounts.users.get(user_id)
            if user is not None and user.login_key:
                yield user

    def with_id(self, identity: Identity) -> list[User]:
        """Return the accounts that a list gave the row's employee id, the newest first. A reused id has several."""
        users = map(self._state.accounts.users.__getitem__, self._find("id", id_key(identity.employee_id)))
        return sorted(users, key=attrgetter("created_at_ms"))[::-1]

    def listed_without_holding(self, address: str) -> Iterator[User]:
        """Return the accounts that a list gave this address, but whose emails do not go there.

        Leavers come last, because their listing keeps an address that has since gone to a colleague.
        """
        user_ids = sorted(self._find("address", address.lower()), key=self._is_leaver)
        return filter(None, map(self._state.accounts.users.get, user_ids))

    def _is_leaver(self, user_id: str) -> bool:
        listing = listing_of(self._state, user_id)
        return is_blocked(self._state, user_id) or listing.has_left or listing.is_unblocked

    def held_under_id(self, identity: Identity) -> Iterator[User]:
        """Return the accounts that a held row with this row's stable id may mean."""
        user_ids = self._find("held", id_digest_in(identity.key))
        return filter(None, map(self._state.accounts.users.get, user_ids))

    def namesakes(self, name: str) -> list[str]:
        """Return the ids of the accounts that have this name, or had it in the last list."""
        if not name:
            return []
        user_ids = self._state.accounts.users_by_name.get(name_key(name), ())
        return sorted({*islice(user_ids, _MAX_CANDIDATES), *self._find("name", name_key(name))})

    def missing_under_another_name(self, identity: Identity) -> Iterator[str]:
        """Yield the ids of the missing people whose name differs from the row's in one word, as it does after a marriage."""
        words = _name_words(identity.name, identity.address or identity.login)
        user_ids = {user_id for word in words for user_id in self._find("word", word)}
        for user_id in sorted(user_ids):
            earlier_words = self.missing[user_id]
            if len(words - earlier_words) <= 1 or len(earlier_words - words) <= 1:
                yield user_id

    def _add(self, kind: str, value: str, user_id: str) -> None:
        user_ids = self._find(kind, value)
        if value and len(user_ids) < _MAX_CANDIDATES:
            self._user_ids[f"{kind} {value}"] = (*user_ids, user_id)

    def _find(self, kind: str, value: str) -> tuple[str, ...]:
        return self._user_ids.get(f"{kind} {value}", ())


def _name_words(name: str, address: str) -> frozenset[str]:
    """Return the words of a person's name in Latin letters. Without a name, those of the address stand in.

    A numbered label, such as "Reception 2", is no person's name and has no words.
    """
    text = name or address.partition("@")[0]
    if any(map(str.isdigit, text)):
        return frozenset()
    return frozenset(_WORD.findall(anyascii(text).lower().replace("'", "")))
