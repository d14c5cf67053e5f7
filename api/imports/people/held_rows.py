"""With `hold`, a doubtful row of a staff list waits. The accounts that it may mean stay untouched, and the other rows apply.

The file is not kept: the next import reads the row again. The state only records which rows wait and whose addresses are in
doubt (`statemachine/imports/held_rows.py`). A doubt belongs to its row, and ends when that row no longer
waits.
"""

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.api.core.transport.pacing import paced
from deskraft.api.imports.people.identity import Identity, digest_of, person_digest_in
from deskraft.api.imports.people.person import Person, StaffOptions, preview_values
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.table import Row, Table
from deskraft.api.imports.reader.vocabulary import is_out
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import is_given_up
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.imports.model import HeldRow, HeldRows
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.limits import MAX_HELD_ACCOUNTS, MAX_HELD_ROWS
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.problems import LineView

HELD = "held"  # The reason of a row that is skipped because it waits.
_MATCHED = "matched-"  # Begins the `HeldRow.question` of a row whose account is known.


def is_unmatched(row: HeldRow) -> bool:
    """Return whether it is still open whose row this is."""
    return not row.question.startswith(_MATCHED)


def concerns_whole_file(row: Row, error: LineView) -> bool:
    """Return whether the row may be a heading that begins or ends a section, on which the rows below it depend."""
    if error.code != "ambiguous-row":
        return False
    is_in_section = bool(row.get("team") or row.get("status"))
    return is_in_section or is_out(error.value.rpartition(":")[2])


class Holding:
    """Collects the held rows of one file. Call `hold` while reading, then `hold_dependants`, and after planning `to_store`."""

    def __init__(self, state: State, options: StaffOptions) -> None:
        self._state = state
        self._options = options
        self.doubts: list[LineView] = []  # Why each row waits.
        # The ids of the untouched accounts, each with the line that holds it.
        self.accounts: dict[str, int] = {}
        self._rows: dict[str, HeldRow] = {}  # By key.
        self._doubting_rows: dict[str, HeldRow] = {}  # The first of those that put an address in doubt.

    @property
    def is_full(self) -> bool:
        """Whether more is in doubt than the state can record."""
        return len(self.doubts) > MAX_HELD_ROWS or len(self.accounts) > MAX_HELD_ACCOUNTS

    def hold(
        self,
        ledger: Ledger | None,
        row: Row,
        identity: Identity,
        doubt: LineView,
        user_ids: list[str],
        *,
        is_matched: bool,
        is_contested: bool = False,
    ) -> None:
        """Hold a row and its possible accounts. Without a `ledger`, the row refuses the file, and only its
        doubt is noted.

        `is_matched` means that the row's account is known, and `is_contested` that a row with another name matches it too.
        """
        held_row = self._held_row(
            identity.key, identity, doubt, user_ids, is_matched=is_matched, is_contested=is_contested
        )
        if ledger is None:
            self._note_doubt(held_row)
            return
        self._record(held_row)
        self._skip(ledger, row, doubt, user_ids)

    def _skip(self, ledger: Ledger, row: Row, doubt: LineView, user_ids: list[str]) -> None:
        if self.is_full:
            ledger.errors.append(doubt)
            return
        ledger.skip(row, HELD)
        self.doubts.append(doubt)
        for user_id in user_ids:
            self.hold_account(user_id, row.line)

    def hold_account(self, user_id: str, line: int) -> None:
        """Leave an account untouched, or uncreated, because of the row on this line."""
        self.accounts.setdefault(user_id, line)

    async def hold_dependants(self, table: Table, people: dict[str, Person]) -> Ledger:
        """Take out of `people` those whose account is held, and those whose row would take the address of such an account."""
        ledger = Ledger()
        if not self.accounts:
            return ledger
        dependants: dict[str, list[Person]] = {}  # By the id of the account that they would change.
        async for person in paced(people.values()):
            if person.user_id in self.accounts:
                dependants.setdefault(person.user_id, []).append(person)
            elif not person.has_left:
                for holder_id in self._owners([person.address]) - {person.user_id}:
                    dependants.setdefault(holder_id, []).append(person)
        pending = list(self.accounts)
        while pending and not self.is_full:
            held_id = pending.pop()
            line = self.accounts[held_id]
            for person in dependants.pop(held_id, ()):
                if people.pop(person.login_key, None) is None:
                    continue
                row = Row(person.line, preview_values(person, (), ledger), table)
                doubt = LineView(person.line, "depends-on-held", f"this row waits for line {line}", str(line))
                self._record_person(person, doubt)
                self._skip(ledger, row, doubt, [person.user_id])
                pending.append(person.user_id)
        return ledger

    def hold_address(self, person: Person, succeeded_ids: set[str], people: dict[str, Person]) -> None:
        """Record that a row applies without its address, so that the administrators and the person hear of it.

        The address is paused in an account whose own row does not have it. If two rows have it, it is in
        doubt.
        """
        state = self._state
        owner_ids = self._owners([person.address]) - {person.user_id}
        passed_on_ids: set[str] = set()
        stays_blocked = (
            is_blocked(state, person.user_id) and person.has_left is None and not self._options.sync
        )
        if state.version < gates.ADDRESS_PAUSED or stays_blocked:
            owner_ids &= succeeded_ids | state.held_rows.doubted_ids
        else:
            passed_on_ids = {
                owner_id
                for owner_id in owner_ids
                if (own := people.get(state.accounts.users[owner_id].login_key)) is None
                or own.address.lower() != person.address.lower()
            }
        if len(self._rows) < MAX_HELD_ROWS and (self._options.hold or owner_ids):
            self._record_person(person, LineView(person.line, "address-withheld", ""))
            if row := self._rows.get(person.row_key):
                passed_on_ids.intersection_update(row.doubted_ids)
                self._rows[row.key] = replace(row, passed_on_ids=_union(passed_on_ids))

    async def to_store(
        self, table: Table, people: dict[str, Person], answered_addresses: set[str]
    ) -> HeldRows | None:
        """Return all rows that wait once `people` are imported, or None if there is nothing to store.

        A list with `sync` has everybody, so its held rows replace the earlier ones.
        """
        if self._options.sync or not self._state.held_rows.by_key:
            return self._unless_stored(self._rows)
        earlier = [
            row
            for row in self._state.held_rows.by_key.values()
            if row.address.lower() not in answered_addresses
        ]
        if table.options.answers:
            applied_keys = {person.row_key async for person in paced(people.values())}
            earlier = [row for row in earlier if row.key not in applied_keys]
        # Without `hold`, this may be a team's old sheet, which does not correct the list of everybody.
        remaining = await self._not_replaced(earlier, people)
        remaining_keys = {row.key for row in remaining}
        earlier = [
            row for row in earlier if row.key in remaining_keys or not (self._options.hold or row.is_partial)
        ]
        return self._unless_stored(await self._with_next_holders(earlier, people) | self._rows)

    def to_store_if_refused(self) -> HeldRows | None:
        """Return the stored rows with as many of this file's doubts as fit, or None. A refused file ends no doubt."""
        if not self._options.hold and self._state.version < gates.ADDRESS_PAUSED:
            return None
        rows = dict(self._state.held_rows.by_key)
        room = MAX_HELD_ACCOUNTS - sum(map(_size, rows.values()))
        for key, row in self._doubting_rows.items():
            earlier = rows.get(key)
            joined = _joined(earlier, row)
            growth = _size(joined) - (_size(earlier) if earlier else 0)
            if growth <= room and (earlier or len(rows) < MAX_HELD_ROWS):
                rows[key] = joined
                room -= growth
        return self._unless_stored(rows)

    def _unless_stored(self, rows: dict[str, HeldRow]) -> HeldRows | None:
        if self._state.version < SINCE["HeldRows"] or rows == self._state.held_rows.by_key:
            return None
        return HeldRows(tuple(rows.values()))

    async def _not_replaced(self, earlier: list[HeldRow], people: dict[str, Person]) -> list[HeldRow]:
        """Return the earlier doubts whose person and address this list does not name. It may be another department's list."""
        named = {person_digest_in(key) for key in self._rows}
        # Release 0.7.0 stored each key without its last digest.
        named.update(key.partition("_")[0] for key in self._rows)
        async for person in paced(people.values()):
            user = self._state.accounts.users.get(person.user_id)
            # A bare address does not say that the mailbox is still that of the person whom the account names.
            says_who = person.name or person.employee_id or not (user and user.display_name)
            if person.address and says_who:
                named.update((person_digest_in(person.row_key), person.address.lower(), person.user_id))
        named.discard("")
        return [
            row
            for row in earlier
            if not named.issuperset(row.doubted_ids)
            and named.isdisjoint((row.key, person_digest_in(row.key), row.address.lower()))
        ]

    async def _with_next_holders(
        self, earlier: list[HeldRow], people: dict[str, Person]
    ) -> dict[str, HeldRow]:
        """Return the earlier rows by key. If this list gives an account the address of an unmatched row, the doubt follows."""
        rows = {row.key: row for row in earlier}
        keys = {row.address.lower(): row.key for row in earlier if row.address and is_unmatched(row)}
        async for person in paced(people.values()):
            key = keys.get(person.address.lower())
            if key and person.user_id in self._state.accounts.users:
                rows[key] = replace(rows[key], doubted_ids=_union(rows[key].doubted_ids, [person.user_id]))
        return rows

    def _record_person(self, person: Person, doubt: LineView) -> None:
        addresses = [person.address] if person.address else []
        identity = Identity(login=person.login, employee_id="", addresses=addresses, name=person.name)
        is_matched = not person.has_left
        self._record(self._held_row(person.row_key, identity, doubt, [person.user_id], is_matched=is_matched))

    def _record(self, row: HeldRow) -> None:
        row = _joined(self._rows.get(row.key), row)
        if not self.is_full:
            self._rows[row.key] = row
        self._note_doubt(row)

    def _note_doubt(self, row: HeldRow) -> None:
        if row.doubted_ids and len(self._doubting_rows) < MAX_HELD_ROWS:
            self._doubting_rows[row.key] = _joined(self._doubting_rows.get(row.key), row)

    def _held_row(
        self,
        key: str,
        identity: Identity,
        doubt: LineView,
        user_ids: list[str],
        *,
        is_matched: bool,
        is_contested: bool = False,
    ) -> HeldRow:
        existing_ids = {user_id for user_id in user_ids if user_id in self._state.accounts.users}
        doubted_ids = self._addresses_in_doubt(
            identity, existing_ids, is_matched=is_matched and not is_contested
        )
        question = digest_of(doubt.code, doubt.question)
        if is_matched:
            question = _MATCHED + question
        row = HeldRow(key, question, doubt.line, identity.address, _union(existing_ids), _union(doubted_ids))
        if self._state.version >= gates.ADDRESS_PAUSED:
            row = replace(row, is_partial=not self._options.sync)
        return row

    def _addresses_in_doubt(self, identity: Identity, user_ids: set[str], *, is_matched: bool) -> set[str]:
        """Return the ids of the accounts whose mailbox may be somebody else's by now.

        Either the row has their address and may be another person's, or the list no longer confirms the address that it gave them.
        """
        holder_ids = self._holders([*identity.addresses, *identity.aliases])
        listed_ids = {user_id for user_id in user_ids if self._uses_listed_address(user_id)}
        doubted_ids = holder_ids | listed_ids
        keeps_address = not identity.addresses or user_ids <= holder_ids
        if is_matched and keeps_address:
            doubted_ids -= user_ids
        return doubted_ids

    def _uses_listed_address(self, user_id: str) -> bool:
        return user_id in self._holders([listing_of(self._state, user_id).address])

    def _holders(self, addresses: Iterable[str]) -> set[str]:
        """Return the ids of the accounts that have these addresses. A blocked account counts, because it can be unblocked."""
        by_address = self._state.notifications.by_address
        return {user_id for address in addresses for user_id in by_address.get(address.lower(), ())}

    def _owners(self, addresses: Iterable[str]) -> set[str]:
        """Return the ids of the accounts whose links go to these addresses."""
        return {user_id for user_id in self._holders(addresses) if not is_given_up(self._state, user_id)}


def _joined(earlier: HeldRow | None, row: HeldRow) -> HeldRow:
    """Return one row that names the accounts of two rows with the same key."""
    if earlier is None:
        return row
    return replace(
        earlier,
        user_ids=_union(earlier.user_ids, row.user_ids),
        doubted_ids=_union(earlier.doubted_ids, row.doubted_ids),
        is_partial=earlier.is_partial and row.is_partial,
    )


def _union(*user_ids: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(set().union(*user_ids)))


def _size(row: HeldRow) -> int:
    """Return how much of MAX_HELD_ACCOUNTS the row takes."""
    return len(row.user_ids) + len(row.doubted_ids)
