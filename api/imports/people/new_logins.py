"""Chooses the logins of imported people, and generates one where a row has none."""

import re
from collections.abc import Iterator
from itertools import count

from anyascii import anyascii

from deskraft.api.auth.login_names import MAX_CHARACTERS, MIN_CHARACTERS, canonical_login, login_key_of
from deskraft.api.core.problems import ApiError
from deskraft.api.imports.people.identity import Identity, filled, id_key
from deskraft.api.imports.people.person import Person
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.table import Row
from deskraft.statemachine.state import State

_NUMBER_CHARACTERS = 7  # Characters reserved for the numeric suffix that makes a login unique.


class NewLogins:
    """Chooses the logins for one file. `people` holds the people of the rows so far, by login key."""

    def __init__(self, state: State, people: dict[str, Person]) -> None:
        self._state = state
        self._people = people
        self._taken: set[str] = set()
        # The login keys of new people, by employee id and by lower-case address.
        self._by_id: dict[str, str] = {}
        self._by_address: dict[str, str] = {}
        # Generators of candidate logins, keyed by their first candidate, so that no login is tried twice.
        self._proposals: dict[str, Iterator[str]] = {}

    def reserve(self, row: Row) -> None:
        """Keep the row's own login from being generated for another row."""
        self._taken.add(login_key_of(row.get("login")))

    def choose(self, ledger: Ledger, row: Row, identity: Identity, address: str) -> tuple[str, str]:
        """Return a new person's login and its key: the row's, else that of the person's earlier row, else a generated one."""
        text = identity.login
        if not text or self._state.user_by_login_key(login_key_of(text)):
            text = self._of_earlier_row(identity, address)
        may_generate = address or row.get("login") or "login" not in row.table.header.fields
        if not text and may_generate:
            text = self._generate(ledger, row, address, identity.name)
        try:
            login, login_key = canonical_login(text)
        except ApiError as error:
            raise row.error("login", error.code, error.detail) from None
        if identity.employee_id:
            self._by_id.setdefault(id_key(identity.employee_id), login_key)
        if address:
            self._by_address.setdefault(address.lower(), login_key)
        return login, login_key

    def _of_earlier_row(self, identity: Identity, address: str) -> str:
        if login_key := self._by_id.get(id_key(identity.employee_id)):
            return login_key
        earlier = self._people.get(self._by_address.get(address.lower(), ""))
        if earlier is None:
            return ""
        has_two_ids = identity.employee_id and earlier.employee_id
        has_two_jobs = identity.name and identity.name == earlier.name
        if has_two_ids and not has_two_jobs:
            return ""
        return earlier.login

    def _generate(self, ledger: Ledger, row: Row, address: str, name: str) -> str:
        best = next(proposed_logins(address, name))
        proposals = self._proposals.setdefault(best, proposed_logins(address, name))
        login = next(proposals)
        while login in self._taken or self._state.user_by_login_key(login):
            login = next(proposals)
        self._taken.add(login)
        if filled(row, "login"):
            detail = f"the username {row.get('login')[:100]} is too short or taken, so the account is called {login}"
            ledger.warn(row, "login", "login-proposed", detail, login)
        elif login != best:
            detail = f"the login {best} is taken, so a new account {login} is created"
            ledger.warn(row, "email", "login-numbered", detail, login)
        return login


def proposed_logins(address: str, name: str) -> Iterator[str]:
    """Yield an endless series of valid logins, best first (`ada.lovelace`, `ada.lovelace2`, ...), derived from the email
    address or else the name.

    The email domain is omitted, because colleagues can see logins but not addresses.
    """
    stems = (_stem(address.partition("@")[0]), _stem(name))
    stem = next((stem for stem in stems if len(stem) >= MIN_CHARACTERS), "member")
    yield stem
    separator = "-" if stem[-1].isdigit() else ""
    for number in count(2):
        yield f"{stem}{separator}{number}"


def _stem(text: str) -> str:
    words = re.sub(r"[^a-z0-9._+ -]", "", anyascii(text).lower()).split()
    return ".".join(words)[: MAX_CHARACTERS - _NUMBER_CHARACTERS]
