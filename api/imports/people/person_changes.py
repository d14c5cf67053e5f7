"""Step 3 of importing a staff list: apply its people, as `ImportPeople` commands that create and update accounts.

A cell applies when it differs from the last list, so a change that somebody made by hand stays. An address goes to the account
whose row has it, in whatever order the rows come. A missing person is blocked or named in a warning.
"""

from collections.abc import Iterator, Sequence
from datetime import date
from itertools import batched
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.api.core.local_time import optional_date
from deskraft.api.core.views.pass_warnings import regrouping_warnings
from deskraft.api.imports.people.account_index import AccountIndex
from deskraft.api.imports.people.identity import id_key
from deskraft.api.imports.people.last_days import LastDays
from deskraft.api.imports.people.person import WARNINGS, Person, StaffOptions, preview_values, warn
from deskraft.api.imports.plans import ROWS_A_TURN, Ledger, Plan
from deskraft.api.imports.reader.table import Row, Table
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import has_joined, has_lost_address, is_released, takers_of
from deskraft.statemachine.accounts.users.model import NO_PASSWORD, AccountStatus, Listing, User
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.imports.model import HeldRows, ImportPeople, JobPart, NewGroup, NewPerson
from deskraft.statemachine.imports.updates import changes_of, groups_after, listing_of
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.problems import LineView
from deskraft.wire.tables import RowView


class _Address(NamedTuple):
    """The address for a person's listing, the address to give the account, and the id of the active account that loses it."""

    listed: str
    assigned: str = ""
    taken_from: str = ""


class Changes:
    """Plans the changes for the `people` of one file, who are keyed by login key. `new_groups` holds names by id."""

    def __init__(
        self,
        state: State,
        options: StaffOptions,
        people: dict[str, Person],
        new_groups: dict[str, str],
        succeeded_ids: set[str],
        index: AccountIndex,
        last_days: LastDays,
    ) -> None:
        self._last_days = last_days
        self._index = index
        self._succeeded_ids = succeeded_ids  # See `Matcher`.
        self._state = state
        self._options = options
        self._people = people
        self._new_groups = new_groups
        # The number of active accounts that this list could block, although no import created them.
        self.adopted = 0
        self.without_address: list[Person] = []  # The people who cannot be given their row's address.
        self.leaver_ids: set[str] = set()  # The ids of the users whom the plans so far block.
        self._assigned: set[str] = set()  # The lower-case addresses that the plans so far give to somebody.

    def plans(self, table: Table, expected_ids: list[str]) -> Iterator[Plan]:
        """Yield the plans in batches: leavers first, so that their addresses are free. `expected_ids` must be in the list."""
        leavers = [person for person in self._people.values() if person.has_left]
        staying = [person for person in self._people.values() if not person.has_left]
        people: list[Person | str] = [*expected_ids, *leavers, *staying]
        for part in batched(people, ROWS_A_TURN, strict=False):
            ledger = Ledger(new_groups=self._new_groups)
            planned = []
            for person in part:
                if isinstance(person, Person):
                    planned.append(self._plan(ledger, Row(person.line, {}, table), person))
                elif missing := self._plan_missing(ledger, person):
                    planned.append(missing)
            yield Plan(people_command(planned, self._new_groups), ledger)

    # --- missing people ---

    def _plan_missing(self, ledger: Ledger, user_id: str) -> NewPerson | None:
        """Block or name a person whom an earlier list had, unless this list has the person too. The row has the line number 0."""
        user = self._state.accounts.users[user_id]
        listing = listing_of(self._state, user_id)
        if not user.login_key or user.login_key in self._people:
            return None
        leaving = self._last_days.of_missing(user_id)
        before = {}
        if is_blocked(self._state, user_id):
            if leaving is None or not self._must_be_listed(listing):
                return None
        elif code := self._reason_to_spare_missing(user_id, listing):
            who = f"{user.login} ({user.display_name})" if user.display_name else user.login
            ledger.warnings.append(LineView(1, code, WARNINGS[code].format(who), who))
            return None
        else:
            before["blocked"] = ""
            self.adopted += not listing.is_synced
        self.leaver_ids.add(user_id)
        groups = tuple(sorted(set(listing.groups).intersection(self._state.accounts.groups_of(user_id))))
        if not self._is_version_6:
            listing = replace(listing, groups=groups)
        listing = self._listing(self._last_days.listed(user_id, listing, None))
        planned = NewPerson(
            user_id, user.login, user.login_key, groups=groups, blocked=True, listing=listing, leaving=leaving
        )
        values = {"login": user.login, "display_name": user.display_name, "blocked": "yes"}
        if leaving is not None:
            values["last_day"] = date.fromordinal(self._last_days.count(planned)).isoformat()
        ledger.sent.append(RowView(line=0, action="", values=values, reason="missing", before=before))
        ledger.extra_rows += 1
        return planned

    def _must_be_listed(self, listing: Listing) -> bool:
        """Return whether a person has left if this list lacks them."""
        return listing.is_synced or listing.is_expected or self._options.adopt

    def _reason_to_spare_missing(self, user_id: str, listing: Listing) -> str:
        """Return the code of the warning that says why a missing person is not blocked, or an empty string."""
        if user_id == self._options.importer_id:
            return "missing-importer"
        if not self._must_be_listed(listing):
            return "missing-not-blocked"
        # Absence blocks once. The account is active, so a leaver's block has been lifted by hand too.
        if listing.is_unblocked or listing.has_left:
            return "missing-unblocked"
        return ""

    # --- people with a row ---

    def _plan(self, ledger: Ledger, row: Row, person: Person) -> NewPerson:
        """Return the command's row for a person, and add its preview and warnings to the ledger."""
        user = self._state.accounts.users.get(person.user_id)
        status = self._state.accounts.statuses.get(person.user_id) or AccountStatus("")
        planned = self._with_changed_cells(ledger, row, person, status, is_new=user is None)
        if user is not None:
            return self._plan_update(ledger, row, person, planned, status)
        if self._state.version < SINCE["Listing"]:
            planned = replace(planned, listing=None)
        self._preview(ledger, row, person, planned, changes={})
        return planned

    def _plan_update(
        self, ledger: Ledger, row: Row, person: Person, planned: NewPerson, status: AccountStatus
    ) -> NewPerson:
        """Return the row for an existing account, without the changes that this import may not make."""
        state = self._state
        user = state.accounts.users[person.user_id]
        changes = changes_of(state, user, planned)
        refused = []
        stays_blocked = status.blocked_at_ms and "blocked" not in changes
        if stays_blocked and person.has_left is False:
            refused.append("blocked")
        if person.last_day and planned.leaving and person.last_day != state.departures.last_day_of(user.id):
            refused += [] if "last_day" in changes else ["left_on"]  # An administrator set another date.
        if not self._options.can_update(state):
            planned = replace(planned, listing=None, leaving=None)
            if not self._options.update:
                planned = replace(planned, address="")
            wanted = changes
            changes = changes_of(state, user, planned)
            refused += [name for name in wanted if name not in (*changes, "employee_id", "role")]
        if refused:
            warn(ledger, row, refused[0], "account-not-changed", person.login, ", ".join(refused))
        if "role" in changes:
            warn(ledger, row, "status", "administrator-demoted", person.login)
        if planned.blocked and "blocked" in changes:
            self.leaver_ids.add(user.id)
        if not status.blocked_at_ms and not listing_of(state, user.id).is_synced:
            self.adopted += 1
        self._preview(ledger, row, person, planned, changes)
        if not changes and not self._is_worth_storing(planned.listing, user.id):
            return replace(
                planned, address="", listing=None, leaving=None
            )  # The row is counted, but not sent.
        return planned

    def _preview(
        self, ledger: Ledger, row: Row, person: Person, planned: NewPerson, changes: dict[str, str]
    ) -> None:
        """Add the row's preview to the ledger, and warn if its groups let the person book without passes."""
        state = self._state
        user = state.accounts.users.get(person.user_id)
        groups = state.accounts.groups_of(person.user_id)
        is_regrouped = user is None or "groups" in changes
        if is_regrouped:
            groups = groups_after(state, person.user_id, planned)
        last_day = state.departures.last_day_of(person.user_id)
        if "last_day" in changes:
            changes = changes | {"last_day": optional_date(last_day) or ""}
        if planned.leaving is not None and (user is None or "last_day" in changes):
            last_day = self._last_days.count(planned)
        shown = replace(person, has_left=planned.blocked, address=planned.address, last_day=last_day)
        ledger.sent.append(RowView(row.line, "", preview_values(shown, groups, ledger), before=changes))
        if is_regrouped and not planned.blocked:
            member = user or User(
                person.user_id,
                person.login,
                person.login_key,
                NO_PASSWORD,
                role="user",
                created_at_ms=0,
                revision="",
            )
            for warning in regrouping_warnings(state, member, groups):
                ledger.warn(row, _group_field(row), warning.code, warning.detail, person.login)

    def _is_worth_storing(self, listing: Listing | None, user_id: str) -> bool:
        """Return whether a row that changes nothing visible is stored. A table of bare logins, such as an export, is no staff list."""
        status = self._state.accounts.statuses.get(user_id)
        if listing is None or not (listing.is_synced or self._is_version_6):
            return False
        if status and status.listing:
            return listing != replace(status.listing, staff_of=())
        return bool(self._options.sync or self._options.adopt or listing.address or listing.employee_id)

    # --- cells ---

    def _with_changed_cells(
        self, ledger: Ledger, row: Row, person: Person, status: AccountStatus, *, is_new: bool
    ) -> NewPerson:
        """Return the person's row with the cells that differ from the last list, and a listing with all cells."""
        before = listing_of(self._state, person.user_id)
        address = self._address(ledger, row, person, before.address)
        groups, listed_groups = self._groups(ledger, row, person, status)
        listing = replace(before, address=address.listed, groups=listed_groups)
        if id_key(person.employee_id) not in ("", id_key(before.employee_id)):
            listing = replace(listing, employee_id=person.employee_id)
        if is_new:  # The rule adds the name: see `gates.NAME_LISTED`.
            listing = replace(listing, is_synced=True)
        elif person.name:
            listing = replace(listing, display_name=person.name)
        if (
            self._options.sync
            and not listing.is_synced
            and not person.is_exported
            and self._state.version >= SINCE["Listing.is_expected"]
        ):
            listing = replace(listing, is_expected=True)
        # A list without a status says nothing about a block, unless it is the list of everybody who is here.
        blocked = bool(status.blocked_at_ms)
        if person.has_left:
            listing = replace(listing, has_left=True, is_unblocked=False)
            blocked = self._blocks_leaver(ledger, row, person, status)
        elif person.has_left is False or self._options.sync:
            listing = replace(listing, has_left=False, is_unblocked=False)
            blocked = self._keeps_returner_blocked(ledger, row, person, status)
            blocked = blocked or self._last_days.has_run_out(person.user_id)
        is_here = person.has_left is False or (self._options.sync and not person.has_left)
        leaving, listed_day = self._last_days.of_row(person, blocked=blocked, is_here=is_here)
        if person.last_day and not self._last_days.are_stored:
            ledger.warn(row, "left_on", "not-yet", "last days can be imported once all nodes are upgraded")
        return NewPerson(
            user_id=person.user_id,
            login=person.login,
            login_key=person.login_key,
            groups=groups,
            blocked=blocked,
            display_name="" if person.name == before.display_name else person.name,
            address=address.assigned,
            listing=self._listing(self._last_days.listed(person.user_id, listing, listed_day)),
            address_from=address.taken_from,
            leaving=leaving,
        )

    def _groups(
        self, ledger: Ledger, row: Row, person: Person, status: AccountStatus
    ) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the groups that the row gives the person, and the groups for the listing.

        A group that an administrator has added does not become the list's, and one that was removed is not added again.
        """
        before = listing_of(self._state, person.user_id)
        named = before.groups if person.groups is None else person.groups
        added: set[str] = set()
        removed: set[str] = set()
        if status.listing:
            added = set(status.groups).difference(before.groups)
            removed = set(before.groups).difference(status.groups)
        elif before.is_synced:
            kept = set(status.groups).difference(named)
            joins_group = not set(named) <= set(status.groups)
            if kept and joins_group:
                warn(ledger, row, _group_field(row), "groups-kept", person.login, ", ".join(sorted(kept)))
        if person.groups is not None:
            removed.intersection_update(self._state.accounts.groups)
            if not self._is_version_6:
                removed.clear()
        groups = tuple(group_id for group_id in named if group_id not in removed)
        listed = named if self._is_version_6 else groups
        return groups, tuple(group_id for group_id in listed if group_id not in added)

    # --- leavers and returners ---

    def _blocks_leaver(self, ledger: Ledger, row: Row, person: Person, status: AccountStatus) -> bool:
        """Return whether a leaver is blocked. An unblocking by hand stays while the list keeps saying the same."""
        if listing_of(self._state, person.user_id).has_left and not status.blocked_at_ms:
            warn(ledger, row, "status", "leaver-not-blocked", person.login)
            return False
        return True

    def _keeps_returner_blocked(
        self, ledger: Ledger, row: Row, person: Person, status: AccountStatus
    ) -> bool:
        """Return whether a list's block stays: for the token's maker, or if old rules would restore roles."""
        regains_role = not self._is_version_6 and person.user_id in self._state.accounts.administrators
        if not (regains_role or person.user_id == self._options.maker_id):
            return False
        is_lists_block = 0 < status.blocked_at_ms == listing_of(self._state, person.user_id).blocked_at_ms
        if is_lists_block:
            warn(ledger, row, "status", "administrator-stays-blocked", person.login)
        return is_lists_block

    # --- addresses ---

    def _address(self, ledger: Ledger, row: Row, person: Person, listed: str) -> _Address:
        """Return what becomes of the row's address. `listed` is the person's address in the last list."""
        state = self._state
        address = person.address
        user_id = person.user_id
        # A leaver's row may show a private address, or one that has been passed on.
        is_known_leaver = person.has_left and user_id in state.accounts.users
        if not address or is_known_leaver:
            return _Address(listed)
        holder_ids = state.notifications.by_address.get(address.lower(), {})
        if address.lower() == listed.lower():
            # An unchanged cell also leaves alone an address that the owner chose, or has yet to confirm.
            is_in_use = has_joined(state, user_id) and not is_blocked(state, user_id)
            if user_id in holder_ids or (is_in_use and not has_lost_address(state, user_id)):
                return _Address(listed, assigned=address)
        withheld = _Address(listed="" if self._is_version_6 else listed)
        is_protected = self._options.is_limited and user_id in state.accounts.administrators
        if is_protected and user_id not in holder_ids:
            warn(ledger, row, "email", "administrator-address", person.login)
            self.without_address.append(person)
            return withheld
        holders = [state.accounts.users[holder_id] for holder_id in holder_ids if holder_id != user_id]
        if self._options.can_update(state):
            holders = [holder for holder in holders if not self._is_leaver(holder)]
        is_free = len(holders) <= 1 and all(self._is_taken_from(holder, address) for holder in holders)
        is_reserved = user_id not in holder_ids and self._is_listed_for_other(user_id, address)
        if not is_free or is_reserved or address.lower() in self._assigned:
            detail = f"{address} belongs to another account, so {person.login} does not get it"
            ledger.warn(row, "email", "email-taken", detail, address)
            self.without_address.append(person)
            # The listing keeps an address that a code has taken, so that the next list finds the account.
            is_taken = address.lower() == listed.lower() and takers_of(state, user_id)
            return _Address(listed) if is_taken else withheld
        self._assigned.add(address.lower())
        if not holders:
            return _Address(listed=address, assigned=address)
        (holder,) = holders
        return _Address(listed=address, assigned=address, taken_from=holder.id)

    def _is_leaver(self, user: User) -> bool:
        return user.id in self.leaver_ids or is_blocked(self._state, user.id)

    def _is_taken_from(self, holder: User, address: str) -> bool:
        """Return whether a list gave the holder this address, and the lists no longer do."""
        if not (self._is_version_6 and self._options.update):
            return False
        if is_released(self._state, holder.id):
            return True
        if listing_of(self._state, holder.id).address.lower() != address.lower():
            return False
        return self._list_takes_back(holder, address)

    def _is_listed_for_other(self, user_id: str, address: str) -> bool:
        """Return whether the lists give the mailbox to a colleague who has yet to confirm it, or who chose another address."""
        return any(
            other.id != user_id and not self._is_leaver(other) and not self._list_takes_back(other, address)
            for other in self._index.listed_without_holding(address)
        )

    def _list_takes_back(self, user: User, address: str) -> bool:
        """Return whether this list says that the address is no longer the user's."""
        person = self._people.get(user.login_key)
        if person is None:
            return self._options.sync or user.id in self._succeeded_ids
        return person.has_left or person.address.lower() != address.lower()

    @property
    def _is_version_6(self) -> bool:
        return self._state.version >= gates.ADDRESS_RELEASED

    def _listing(self, listing: Listing) -> Listing:
        """Return the listing without the fields that a command must not have under the cluster's rules version."""
        listing = replace(listing, staff_of=())
        if self._is_version_6:
            return listing
        return replace(listing, display_name="", has_left=False)


def people_command(
    people: Sequence[NewPerson],
    new_groups: dict[str, str],
    part: JobPart | None = None,
    held: HeldRows | None = None,
) -> ImportPeople:
    """Build the `ImportPeople` command for these people, including only the new groups that they join."""
    joined = {group_id for person in people for group_id in person.groups}
    groups = tuple(NewGroup(group_id, name) for group_id, name in new_groups.items() if group_id in joined)
    return ImportPeople(tuple(people), part, groups, held)


def _group_field(row: Row) -> str:
    return "groups" if "groups" in row.table.header.fields else "team"
