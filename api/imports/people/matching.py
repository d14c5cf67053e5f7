"""Step 1 of importing a staff list: match a row with its account.

A row matches an account if they share an employee id, a login or an address, and nothing else in the row contradicts the account.
Only a stable id lets a name change, because logins and addresses are passed on to new colleagues. Once a person has left, the id
may be passed on too. The import asks about every other account that the row may mean.

If a code has taken an account's listed address, that address alone proves nothing until the taker has
another row.

Without `hold`, a question refuses the file. So where a row can give nobody access, the import assumes the answer, and warns.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple
from zlib import crc32

from anyascii import anyascii

from deskraft.api.auth.login_names import login_key_of
from deskraft.api.core.transport.pacing import paced
from deskraft.api.imports.people.account_index import AccountIndex
from deskraft.api.imports.people.identity import Identity, id_key
from deskraft.api.imports.people.new_logins import proposed_logins
from deskraft.api.imports.people.person import StaffOptions
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.table import Row
from deskraft.statemachine.accounts.addresses import has_joined, is_released, owner_of, takers_of
from deskraft.statemachine.accounts.store import name_key
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.state import State


class Match(NamedTuple):
    """A row's account, or else the accounts that the row may mean. A row with neither is a new person.

    `assumed` holds the accounts about which an answer is assumed: "same" for `user`, and "new" for any other.
    """

    user: User | None
    possible: tuple[User, ...] = ()
    assumed: tuple[User, ...] = ()


class Matcher:
    """Matches the rows of one file. Call `reserve` for every row, then `reserve_taken`, and then `match`."""

    def __init__(self, state: State, index: AccountIndex, options: StaffOptions) -> None:
        self._state = state
        self._index = index
        self._options = options
        self._names: set[str] = set()  # The `name_key` of each row.
        # Rows whose id matches an account but that still need confirmation, by name and login or address.
        self._unproved_jobs: dict[tuple[str, str], Identity] = {}
        # The rows whose address has been taken, each with whether its person has left.
        self._taken_rows: list[tuple[Identity, bool]] = []
        # The ids of the accounts that a row matches, each with the first such row whose person has not left.
        self.matched: dict[str, Identity | None] = {}
        # The ids of the accounts whose address is in the row of another person, according to an answer.
        self.succeeded_ids: set[str] = set()
        # The lower-case addresses of the rows whose person an answer has identified.
        self.answered_addresses: set[str] = set()

    def reserve(self, identity: Identity, *, has_left: bool) -> User | None:
        """Return the account that this row matches, and keep it from being offered to the other rows."""
        self._names.add(name_key(identity.name))
        if user := self.certain_match(identity, has_left=has_left):
            self._claim(user, identity, has_left=has_left)
        elif self._listed_with_taken_address(identity):
            self._taken_rows.append((identity, has_left))
        elif identity.has_stable_id and self._index.with_id(identity):
            for key in _person_keys(identity):
                self._unproved_jobs.setdefault(key, identity)
        return user

    async def reserve_taken(self) -> None:
        """Reserve the accounts of the rows that came before the row of their address's taker."""
        async for identity, has_left in paced(self._taken_rows):
            if user := self.certain_match(identity, has_left=has_left):
                self._claim(user, identity, has_left=has_left)

    def match(self, row: Row, identity: Identity, *, has_left: bool) -> Match:
        """Return the account that the row proves or that an answer chooses, or else the accounts to ask about."""
        match = self._find(row, identity, has_left=has_left)
        if match.user is not None:
            self._claim(match.user, identity, has_left=has_left)
        return match

    def match_without_status(self, row: Row, identity: Identity) -> Match:
        """Match a row whose person may have left. A namesake at the same address may be a successor, so it is not a second job."""
        match = self._find(row, identity, has_left=False)
        if match.user is not None:
            self._claim(match.user, identity, has_left=True)
        return match

    def _find(self, row: Row, identity: Identity, *, has_left: bool) -> Match:
        if user := self.certain_match(identity, has_left=has_left):
            return Match(user)
        job = self._job_to_ask_about(identity)
        if job != identity and (user := self._confirmed_holder(row, job)):
            self.answered_addresses.update(map(str.lower, identity.addresses))
            return Match(user)
        match = self._match_by_answer(row, job, has_left=has_left)
        if match.user is not None or self._options.hold or self._listed_with_taken_address(identity):
            return match
        return self._with_assumed_answers(row, job, match)

    def _claim(self, user: User, identity: Identity, *, has_left: bool) -> None:
        """Record that the row matches the account, so that the rows of the person's other jobs find it too."""
        self.matched.setdefault(user.id, None)
        if has_left:
            return
        first_job = self.matched[user.id] or identity
        self.matched[user.id] = first_job
        for address in first_job.addresses:
            self._index.by_row_address[address.lower()] = user.id

    # --- proof ---

    def certain_match(self, identity: Identity, *, has_left: bool = False) -> User | None:
        """Return the account that the row matches without a question, or None."""
        if listed := self._listed_with_taken_address(identity):
            is_settled = all(
                taker.id in self.matched or is_blocked(self._state, taker.id)
                for taker in takers_of(self._state, listed.id)
            )
            return listed if is_settled and self._agrees(listed, identity) else None
        for user in self._index.candidates(identity):
            if self._agrees(user, identity) and (has_left or not self._may_be_successor(user, identity)):
                return user
        return None

    def _listed_with_taken_address(self, identity: Identity) -> User | None:
        """Return the account whose listed address was taken, if the row has that, and no id or login."""
        state = self._state
        has_id = identity.employee_id and not identity.may_be_row_number
        for address in identity.addresses:
            for user in self._index.listed_without_holding(address):
                if has_id and listing_of(state, user.id).employee_id:
                    continue
                is_named = identity.account_id or state.user_by_login_key(login_key_of(identity.login))
                if not is_named and takers_of(state, user.id):
                    return user
        return None

    def is_contested(self, user: User, identity: Identity) -> bool:
        """Return whether a row with another name matches the account too."""
        first_job = self.matched.get(user.id)
        return first_job is not None and _names_differ(first_job.name, identity.name)

    def _agrees(self, user: User, identity: Identity) -> bool:
        """Return whether the row shares a key with the account, and does not contradict it."""
        if self._is_leaver_of_other_name(user, identity):
            return self._follows_answered_row(user, identity)
        if identity.account_id == user.id:
            return True
        listed_id = listing_of(self._state, user.id).employee_id
        if not (identity.employee_id and listed_id):
            return self._agrees_without_id(user, identity)
        if id_key(identity.employee_id) != id_key(listed_id):
            return self._is_second_job(user, identity) or self._is_renumbered(user, identity)
        if identity.has_stable_id:
            return not self._is_id_reused(user, identity)
        if self._is_name_changed(user, identity):
            return False
        return (
            identity.may_be_username
            or self._has_name(user, identity)
            or self._agrees_without_id(user, identity)
        )

    def _may_be_successor(self, user: User, identity: Identity) -> bool:
        """Return whether a named row would reopen a nameless account, or a nameless row would reopen one at a new address."""
        listing = listing_of(self._state, user.id)
        if not (listing.blocked_at_ms and is_blocked(self._state, user.id)) or self.matched.get(user.id):
            return False
        if identity.name:
            return not self._listed_name(user)
        return bool(identity.addresses and listing.address) and not self._has_address(user, identity)

    def _is_leaver_of_other_name(self, user: User, identity: Identity) -> bool:
        """Return whether the account's person has left, and the row has another name. Only an answer can join the two."""
        if not self._is_name_changed(user, identity):
            return False
        return is_blocked(self._state, user.id) or self._has_given_up_id(user, identity)

    def _has_given_up_id(self, user: User, identity: Identity) -> bool:
        """Return whether an active account has the row's stable id, but no sole claim to it, as after an unblocking by hand."""
        holders = self._index.with_id(identity)
        if not identity.has_stable_id or user not in holders:
            return False
        listing = listing_of(self._state, user.id)
        has_left = listing.has_left or listing.is_unblocked
        is_in_question = user in self._index.held_under_id(identity)
        has_successor = user != holders[0]
        is_predecessors_row = any(self._has_name(holder, identity) for holder in holders[1:])
        return has_left or is_in_question or has_successor or is_predecessors_row

    def _follows_answered_row(self, user: User, identity: Identity) -> bool:
        """Return whether the row is a second job of a returner whose new name an answer has confirmed."""
        first_job = self.matched.get(user.id)
        return first_job is not None and bool(first_job.name) and self._is_second_job(user, identity)

    def _agrees_without_id(self, user: User, identity: Identity) -> bool:
        if self._is_name_changed(user, identity):
            return False
        if self._has_address(user, identity):
            has_new_login = identity.login and not self._state.user_by_login_key(login_key_of(identity.login))
            return self._has_name(user, identity) or not has_new_login
        if self._has_registered(user) and identity.addresses:
            return False  # Anybody can register a colleague's username.
        return _has_login(user, identity)

    def _is_id_reused(self, user: User, identity: Identity) -> bool:
        """Return whether the row shares nothing but its id with the account, not even a word of the name."""
        if _has_login(user, identity) or self._has_address(user, identity):
            return False
        return _share_no_word(self._listed_name(user), identity.name)

    def _is_renumbered(self, user: User, identity: Identity) -> bool:
        """Return whether the "ID" column may only number the rows, and the rest of the row matches an active account."""
        if (
            not identity.may_be_row_number
            or is_blocked(self._state, user.id)
            or self._is_name_changed(user, identity)
        ):
            return False
        return _has_login(user, identity) or self._has_address(user, identity)

    def _is_second_job(self, user: User, identity: Identity) -> bool:
        return not identity.is_name_lost and self._repeats_first_job(user, identity)

    def _is_unreadable_second_job(self, user: User, identity: Identity) -> bool:
        return identity.is_name_lost and self._repeats_first_job(user, identity)

    def _repeats_first_job(self, user: User, identity: Identity) -> bool:
        """Return whether the row repeats the name, and the login or address, of the active row that matches the account.

        The account's own address proves nothing if that row has another one: the list may be passing it on to a namesake.
        """
        first_job = self.matched.get(user.id)
        if first_job is None or _names_differ(first_job.name, identity.name):
            return False
        if _has_login(user, identity):
            return True
        if not first_job.addresses:
            return self._has_address(user, identity)
        return any(
            self._index.by_row_address.get(address.lower()) == user.id for address in identity.addresses
        )

    # --- questions that do not stop a list ---

    def waits_without_hold(self, identity: Identity, match: Match) -> bool:
        """Return whether the row's question is about a leaver of another name, and about no active account's
        address.

        A row whose address was taken waits too.
        """
        if self._listed_with_taken_address(identity):
            return True
        identity = self._job_to_ask_about(identity)
        leavers = [
            user
            for user in match.possible
            if self._is_leaver_of_other_name(user, identity) or self._may_be_successor(user, identity)
        ]
        others = [user for user in match.possible if user not in leavers]
        return bool(leavers) and not any(self._has_address(user, identity) for user in others)

    def _with_assumed_answers(self, row: Row, identity: Identity, match: Match) -> Match:
        """Assume "same" if the row only renames an account, and "new" if it shares only a part of a missing person's name."""
        candidates = list(self._index.candidates(identity))
        for user in candidates:
            if (
                self._only_renames(user, identity)
                and row.answer(self._question_name(user, identity)) != "new"
            ):
                return Match(user, assumed=(user,))
        if not self._options.sync:
            return match
        candidates += self._still_in_question(identity)
        return Match(
            None,
            possible=tuple(user for user in match.possible if user in candidates),
            assumed=tuple(user for user in match.possible if user not in candidates),
        )

    def _only_renames(self, user: User, identity: Identity) -> bool:
        """Return whether the row would match an active account but for its name, and puts no new name at an address."""
        if self._is_leaver_of_other_name(user, identity) or user.id in self._state.held_rows.doubted_ids:
            return False
        if is_blocked(self._state, user.id) or not self._agrees(user, identity._replace(name="")):
            return False
        if self._has_name(user, identity) or self._is_unreadable_second_job(user, identity):
            return identity.is_name_lost  # A damaged export repeats its question marks.
        name = self._listed_name(user)
        if identity.addresses or name_key(name) in self._names:
            return False
        # Anybody can register a colleague's username, and would get that colleague's groups.
        may_be_stranger = self._has_registered(user) and _share_no_word(name, identity.name)
        return _has_login(user, identity) and not may_be_stranger

    def assumption(self, row: Row, identity: Identity, match: Match) -> LineError:
        """Build the warning about an assumed answer, which is its first choice."""
        warning = self.question(row, identity, match.assumed[0])
        if match.user is None:
            warning.choices.reverse()
        warning.detail += f" Without an answer, the import assumes {warning.choices[0]!r}"
        return warning

    # --- questions ---

    def question(self, row: Row, identity: Identity, user: User) -> LineError:
        """Build the question whether the row is about this account."""
        listing = listing_of(self._state, user.id)
        account = ", ".join(
            filter(None, (user.login, user.display_name, listing.address, listing.employee_id))
        )
        person = ", ".join(filter(None, (identity.name, identity.address)))
        error = row.error(
            "", "ambiguous-match", f"is {person or 'this'} the person who has the account {account}?", account
        )
        error.about = shortened(person)
        return error.asking(self._question_name(user, self._job_to_ask_about(identity)), "same", "new")

    def _job_to_ask_about(self, identity: Identity) -> Identity:
        """Return the row of the same person that has an account's id, or else this row.

        An account stores the id of only one job. The rows of the other jobs share that job's question and its answer.
        """
        for key in _person_keys(identity):
            if key in self._unproved_jobs and not self._index.with_id(identity):
                return self._unproved_jobs[key]
        return identity

    def _confirmed_holder(self, row: Row, job: Identity) -> User | None:
        """Return the account with the job's id if the answer was `same` and no current employee's row has matched it."""
        for user in self._index.with_id(job):
            if not self.matched.get(user.id) and row.answer(self._question_name(user, job)) == "same":
                return user
        return None

    def _question_name(self, user: User, identity: Identity) -> str:
        keys = [identity.login, identity.employee_id, *identity.addresses]
        # A saved answer about one change of name must not let in the next person who gets the address or the id.
        has_new_id = identity.has_stable_id and user not in self._index.with_id(identity)
        if not has_new_id and self._is_name_changed(user, identity):
            keys += [name_key(self._listed_name(user)), name_key(identity.name)]
        # A successor's name may be damaged in the same way, so an answer about such a name lifts only one block.
        if identity.is_name_lost and is_blocked(self._state, user.id):
            keys.append(str(listing_of(self._state, user.id).blocked_at_ms))
        return f"same-{user.login[:36]}-{crc32(' '.join(keys).lower().encode()):08x}"

    def _match_by_answer(self, row: Row, identity: Identity, *, has_left: bool) -> Match:
        unanswered: dict[str, User] = {}
        for user in self._possible_accounts(identity, has_left=has_left):
            answer = row.answer(self._question_name(user, identity))
            if answer in ("same", "new"):
                self.answered_addresses.update(map(str.lower, identity.addresses))
            is_exported_leaver = has_left and identity.account_id == user.id
            if answer == "same" or is_exported_leaver or self._was_created_from_name(user, identity):
                return Match(user)
            if answer == "new":
                if self._has_address(user, identity):
                    self.succeeded_ids.add(user.id)
            # A leaver's row cannot change a blocked account.
            elif not (has_left and is_blocked(self._state, user.id)):
                unanswered[user.id] = user
        return Match(None, tuple(unanswered.values()))

    def _possible_accounts(self, identity: Identity, *, has_left: bool) -> Iterator[User]:
        """Yield the accounts that the row may mean, the most likely one first."""
        if (listed := self._listed_with_taken_address(identity)) and listed.id not in self.matched:
            yield listed
        for user in self._index.candidates(identity):
            # Beside the account's own row, the same name and address may be another contract or a namesake.
            is_alike = self._has_address(user, identity) and self._has_name(user, identity)
            may_be_contract = not has_left and (is_alike or self._is_unreadable_second_job(user, identity))
            is_free = user.id not in self.matched or may_be_contract
            if is_free and user.id not in self._state.accounts.services:
                yield user
        if not has_left:
            yield from self._still_in_question(identity)
            yield from self._missing_beside_new_row(identity)

    def _still_in_question(self, identity: Identity) -> Iterator[User]:
        """Yield the accounts of an open question about the row's stable id, whose name and address may have changed since."""
        for user in self._index.held_under_id(identity):
            if user.id not in self.matched and not self._is_id_reused(user, identity):
                yield user

    def _missing_beside_new_row(self, identity: Identity) -> Iterator[User]:
        """Yield the missing people who may have changed both name and address. Two stable ids rule that out."""
        for user_id in self.missing_since(identity, self._index.missing_under_another_name(identity)):
            if not (identity.has_stable_id and listing_of(self._state, user_id).employee_id):
                yield self._state.accounts.users[user_id]

    def missing_since(self, identity: Identity, missing_ids: Iterable[str]) -> list[str]:
        """Return the missing people whom the row may mean: `missing_ids` or, for a held row, those of its first list.

        Somebody who has been listed beside the held row is another person, and so a plain leaver.
        """
        if held := self._state.held_rows.by_key.get(identity.key):
            missing_ids = held.user_ids
        return [user_id for user_id in missing_ids if user_id not in self.matched]

    def _was_created_from_name(self, user: User, identity: Identity) -> bool:
        """Return whether the same row created this account from its name, because it has no address or another account's."""
        listing = listing_of(self._state, user.id)
        keys = (identity.login, identity.employee_id, listing.address, listing.employee_id)
        if any(keys) or self._has_registered(user) or not self._has_name(user, identity):
            return False
        if self._is_leaver_of_other_name(user, identity):
            return False
        if identity.address and owner_of(self._state, identity.address) in (None, user):
            return False
        return user.login.startswith(next(proposed_logins(identity.address, identity.name)))

    # --- what a row shares with an account ---

    def _listed_name(self, user: User) -> str:
        return listing_of(self._state, user.id).display_name or user.display_name

    def _has_name(self, user: User, identity: Identity) -> bool:
        names = (name_key(self._listed_name(user)), name_key(user.display_name))
        return bool(identity.name) and name_key(identity.name) in names

    def _is_name_changed(self, user: User, identity: Identity) -> bool:
        if not (identity.name and self._listed_name(user)):
            return False
        return identity.is_name_lost or not self._has_name(user, identity)

    def _has_address(self, user: User, identity: Identity) -> bool:
        """Return whether the row has the address that the last list gave the account, or one that its owner has proved."""
        state = self._state
        addresses = [address.lower() for address in identity.addresses]
        if listing_of(state, user.id).address.lower() in addresses:
            return True
        is_holder = any(user.id in state.notifications.by_address.get(address, ()) for address in addresses)
        return is_holder and not is_released(state, user.id)

    def _has_registered(self, user: User) -> bool:
        return not listing_of(self._state, user.id).is_synced and has_joined(self._state, user.id)


def _person_keys(identity: Identity) -> list[tuple[str, str]]:
    """Return the row's name paired with its login and with each address. Rows that share a pair are one person's jobs."""
    if identity.is_name_lost:
        return []
    name = name_key(identity.name)
    return [(name, text.lower()) for text in (identity.login, *identity.addresses) if text]


def _has_login(user: User, identity: Identity) -> bool:
    return login_key_of(identity.login) == user.login_key


def _names_differ(name: str, other: str) -> bool:
    """Return whether both full names are known, and are not the same."""
    return bool(name and other) and name_key(name) != name_key(other)


def _share_no_word(name: str, other: str) -> bool:
    """Return whether both names are known, and have no word in common in any script."""
    words = name_key(anyascii(name)).split()
    other_words = name_key(anyascii(other)).split()
    return bool(words and other_words) and set(words).isdisjoint(other_words)
