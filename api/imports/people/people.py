"""Imports a staff list in three steps.

The functions are named after the rules in `docs/integrating/import-rules.md`.

1. **Match** each row with its account, by proof or by an answer (`matching.py`).
2. **Decide** what the row is: a person, somebody who is not staff, or a doubt. That is this module. A doubt refuses the file or,
   with `hold`, waits (`held_rows.py`). A row that would reopen a leaver's account under another name, or by
   its address alone (`bare_returners.py`), always waits.
3. **Apply** the people's cells to their accounts, and block the missing people (`person_changes.py`).

An import never grants the administrator or staff role.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import date

from msgspec.structs import replace

from deskraft.api.auth.login_names import login_key_of
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.imports.people.account_index import AccountIndex
from deskraft.api.imports.people.bare_returners import BareReturners
from deskraft.api.imports.people.held_rows import Holding, concerns_whole_file
from deskraft.api.imports.people.identity import (
    Identity,
    addresses_in,
    chosen_address,
    filled,
    has_lost_letters,
    has_words,
    id_key,
    identity_of,
)
from deskraft.api.imports.people.last_days import overruled_day
from deskraft.api.imports.people.leavers import Standing, outsider_kind, standing_of
from deskraft.api.imports.people.matching import Match, Matcher
from deskraft.api.imports.people.new_logins import NewLogins
from deskraft.api.imports.people.person import Person, StaffOptions, preview_values, warn
from deskraft.api.imports.people.person_groups import Groups
from deskraft.api.imports.plans import ROWS_A_TURN, Ledger
from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.table import STRUCK_OUT, Row
from deskraft.api.imports.reader.vocabulary import Kind, meaning
from deskraft.statemachine.accounts.departures.dates import today
from deskraft.statemachine.accounts.users.model import AccountStatus, User
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.imports.rules import UNCHANGED
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.problems import LineView
from deskraft.wire.tables import RowView

# The columns that mark rows which are not staff, and the vocabulary of their ordinary values.
_MARKS: tuple[tuple[str, Kind], ...] = (("account_type", "role"), ("system_account", "flag"))
_NAME_FIELDS = ("display_name", "first_name", "last_name", "team", "groups")


class StaffList:
    """Collects the `people` of one file. Call `survey` with all rows, and then `read` for each batch."""

    def __init__(self, state: State, now_ms: int, options: StaffOptions, new_groups: dict[str, str]) -> None:
        self._state = state
        self._now_ms = now_ms
        self._options = options
        self._today = date.fromordinal(today(state, ApplyContext(0, now_ms)))
        self._new_groups = new_groups  # Names by id.
        self.people: dict[str, Person] = {}  # By login key.
        self.index = AccountIndex(state)
        self.matcher = Matcher(state, self.index, options)
        self.holding = Holding(state, options)
        self._returners = BareReturners(state, options)
        self._logins = NewLogins(state, self.people)
        self._matches: dict[int, Match] = {}  # Those of the current batch, by line.

    async def survey(self, rows: Iterable[Row]) -> None:
        """Note the logins and accounts that rows claim, so that an earlier row does not take them."""
        await self.index.build()
        async for row in paced(rows, ROWS_A_TURN):
            if row.role == STRUCK_OUT:
                continue
            self._logins.reserve(row)
            left: bool | None = True  # An unclear status may mean that the person has left.
            with suppress(LineError):
                left = self._standing(row).is_out
            with suppress(LineError):
                identity = identity_of(row)
                self._returners.note(self.matcher.reserve(identity, has_left=bool(left)), identity, left)
        await self.matcher.reserve_taken()
        if self._options.sync:
            await self.index.find_missing(self.matcher.matched)

    def read(self, rows: Sequence[Row]) -> Ledger:
        """Match and decide each row of a batch."""
        ledger = Ledger(new_groups=self._new_groups)
        groups = Groups(self._state, ledger, self._options.create_groups)
        self._matches.clear()
        ledger.read(rows, lambda row: self._read_row(ledger, groups, row))
        if self._options.hold:
            self._hold_doubtful_rows(ledger, list(ledger.errors), rows)
        elif ledger.errors:
            # The errors refuse the file, but their rows raise the same doubts.
            self._hold_doubtful_rows(None, ledger.errors, rows)
        return ledger

    def _read_row(self, ledger: Ledger, groups: Groups, row: Row) -> None:
        """Add the row's person to `people`, or skip the row. Raises `LineError` if the row is in doubt."""
        identity = identity_of(row)
        if self._skips_outsider(ledger, row, identity):
            return
        _warn_of_lost_letters(ledger, row)
        self._check_address_cell(ledger, row, identity)
        left, has_ended, last_day = self._standing(row)

        match = self.matcher.match(row, identity, has_left=bool(left))
        self._matches[row.line] = match
        if match.possible:
            question = self.matcher.question(row, identity, match.possible[0])
            if self._options.hold or not self.matcher.waits_without_hold(identity, match):
                raise question
            self._hold(ledger, row, question.view())
            return
        if returner := self._returners.question(row, match.user, left):
            answer = row.answer(returner.question)
            if answer not in ("same", "new"):
                self._hold(ledger, row, returner.view())
                return
            self.matcher.answered_addresses.update(map(str.lower, identity.addresses))
            match = match if answer == "same" else Match(None)
        if match.assumed:
            ledger.warnings.append(self.matcher.assumption(row, identity, match).view())
        if match.user is None and (reason := _not_staff(row, identity, has_left=bool(left))):
            ledger.skip(row, reason)
            return

        if has_ended and match.user is not None:  # An answer may have matched the row.
            left, has_ended, last_day = self._standing(row, match.user)
        person = self._person(ledger, groups, row, identity, match.user)
        self._add(ledger, row, replace(person, has_left=left, has_ended=has_ended, last_day=last_day))

    def _standing(self, row: Row, user: User | None = None) -> Standing:
        """Return what the row says of the user, or else of the account that it is sure to mean. Raises
        `LineError`.
        """

        def overruled() -> int:
            owner = user or self.matcher.certain_match(identity_of(row), has_left=True)
            return 0 if owner is None else overruled_day(self._state, owner.id)

        return standing_of(row, self._today, overruled)

    def _skips_outsider(self, ledger: Ledger, row: Row, identity: Identity) -> bool:
        """Skip an outside guest or a system account, unless it has an active account. Return whether the row is skipped."""
        kind = outsider_kind(row)
        if not kind:
            return False
        user = self.matcher.certain_match(identity)
        if user is None or is_blocked(self._state, user.id):
            ledger.skip(row, kind)
            return True
        warn(ledger, row, "account_type", "outsider-has-account", user.login)
        return False

    def _check_address_cell(self, ledger: Ledger, row: Row, identity: Identity) -> None:
        if not filled(row, "email") or addresses_in(row.get("email")):
            return
        error = row.error(
            "email", "invalid-email", f"{row.get('email')[:100]!r} is not a valid email address"
        )
        if self._options.sync and not any(identity):  # Skipping the row would block its person.
            raise error
        ledger.warnings.append(error.view())

    def _person(
        self, ledger: Ledger, groups: Groups, row: Row, identity: Identity, user: User | None
    ) -> Person:
        """Return what the row says of the owner of this account, or of a new person."""
        state = self._state
        if user is None:
            address = chosen_address(row, "") or identity.address  # The login may be an address.
            address, name = self._storable(ledger, row, identity, address)
            user_id = uuid7(self._now_ms)
            login, login_key = self._logins.choose(ledger, row, identity, address)
        else:
            address = chosen_address(row, listing_of(state, user.id).address)
            address, name = self._storable(ledger, row, identity, address)
            if user.display_name and (identity.is_name_lost or has_lost_letters(name)):
                name = ""
            user_id = user.id
            login = user.login
            login_key = user.login_key
        _warn_of_unused_cells(state, ledger, row, identity, user, login)
        group_ids = groups.of(row, may_create=user is None or self._options.can_update(state))
        has_groups = group_ids or row.table.header.fields.keys() & {"groups", "team"}
        return Person(
            line=row.line,
            row_key=identity.key,
            user_id=user_id,
            login=login,
            login_key=login_key,
            employee_id=identity.employee_id,
            name=name,
            address=address,
            groups=group_ids if has_groups else None,
            has_left=None,
            is_exported=user_id in (identity.account_id, identity.employee_id),
        )

    def _storable(self, ledger: Ledger, row: Row, identity: Identity, address: str) -> tuple[str, str]:
        """Return the address and the name, or empty strings for what the cluster's rules version cannot store."""
        name = identity.name
        if address and self._state.version < SINCE["NewPerson.address"]:
            error = row.error("email", "not-yet", "addresses can be imported once all nodes are upgraded")
            if not identity.login:
                raise error
            if address != identity.login:
                ledger.warnings.append(error.view())
            address = ""
        if name and self._state.version < SINCE["NewPerson.display_name"]:
            ledger.warn(row, "display_name", "not-yet", "names can be imported once all nodes are upgraded")
            name = ""
        return address, name

    def _add(self, ledger: Ledger, row: Row, person: Person) -> None:
        """Add the person to `people`, merged with an earlier row of the same person. Raises `LineError` if the two conflict."""
        earlier = self.people.setdefault(person.login_key, person)
        if earlier is person:
            return
        listed_id = listing_of(self._state, person.user_id).employee_id
        try:
            self.people[person.login_key] = _merged(earlier, person, row, listed_id)
        except LineError:
            if self._options.hold:
                self.holding.hold_account(earlier.user_id, row.line)
            raise
        values = preview_values(person, person.groups or (), ledger)
        ledger.settled.append(RowView(row.line, UNCHANGED, values, reason="repeated"))

    def _hold_doubtful_rows(self, ledger: Ledger | None, errors: list[LineView], rows: Sequence[Row]) -> None:
        """Hold the rows that have these errors, and take the errors out of the ledger, if there is one."""
        by_line = {row.line: row for row in rows}
        for error in errors:
            row = by_line[error.line]
            if concerns_whole_file(row, error):
                continue
            if ledger is not None:
                ledger.errors.remove(error)
            self._hold(ledger, row, error)

    def _hold(self, ledger: Ledger | None, row: Row, error: LineView) -> None:
        """Hold the row, and the accounts that it may mean. An unreadable row may mean any missing person."""
        is_readable = row.fault is None or row.role != ""
        try:
            identity = identity_of(row)
        except LineError:
            identity = Identity(login="", employee_id="", addresses=addresses_in(row.get("email")), name="")
            is_readable = False
        match = self._matches.get(row.line) or self.matcher.match_without_status(row, identity)
        if match.user is not None:
            # A row without a readable name may be that of the mailbox's next owner.
            self.holding.hold(
                ledger,
                row,
                identity,
                error,
                [match.user.id],
                is_matched=is_readable,
                is_contested=self.matcher.is_contested(match.user, identity),
            )
            return
        user_ids = [user.id for user in match.possible]
        if not (is_readable and any(identity)) and not self.holding.is_full:
            user_ids += self.matcher.missing_since(identity, self.index.missing)
        self.holding.hold(ledger, row, identity, error, user_ids, is_matched=False)


def _not_staff(row: Row, identity: Identity, *, has_left: bool) -> str:
    """Return why a row without an account gets none: "vacant" or "leaver". Return an empty string for a new colleague."""
    if not (identity.login or identity.addresses or identity.name):
        return "vacant"
    # The column "blocked" of Deskraft's own export is about accounts, which move to another cluster with their history.
    is_exported = row.table.heading("blocked").lower() == "blocked" and identity.login
    if has_left and not is_exported:
        return "leaver"
    return ""


def _merged(earlier: Person, later: Person, row: Row, listed_id: str) -> Person:
    """Merge two rows of one person. Somebody with several jobs stays while any of them is active. Raises `LineError`."""
    has_two_jobs = id_key(earlier.employee_id) != id_key(later.employee_id) and earlier.name == later.name
    if has_two_jobs and earlier.has_left != later.has_left:
        return replace(later if earlier.has_left else earlier, line=earlier.line)
    names = {earlier.name, later.name} - {""}
    addresses = {earlier.address.lower(), later.address.lower()} - {""}
    if len(names) > 1 or len(addresses) > 1 or bool(earlier.has_left) != bool(later.has_left):
        detail = f"{later.login} is on line {earlier.line} too, with another name, address or status"
        raise row.error("login", "person-twice", detail)
    groups = later.groups
    if earlier.groups is not None:
        groups = tuple(sorted({*earlier.groups, *(later.groups or ())}))
    is_listed = listed_id and id_key(later.employee_id) == id_key(listed_id)
    return replace(
        earlier,
        employee_id=later.employee_id if is_listed else earlier.employee_id or later.employee_id,
        name=earlier.name or later.name,
        address=earlier.address or later.address,
        groups=groups,
        has_ended=earlier.has_ended and later.has_ended,
        is_exported=earlier.is_exported and later.is_exported,
        last_day=_end_of_last_job(earlier, later),
    )


def _end_of_last_job(*jobs: Person) -> int | None:
    """Return the latest last day of the jobs that have not ended, or 0 if one of them has no end."""
    days = [job.last_day for job in jobs if job.last_day is not None]
    return 0 if 0 in days else max(days, default=None)


def _warn_of_lost_letters(ledger: Ledger, row: Row) -> None:
    for field in _NAME_FIELDS:
        if has_lost_letters(row.get(field)):
            ledger.omissions.add("letters-lost", row.line, row.get(field), row.table.heading(field))


def _warn_of_unused_cells(
    state: State, ledger: Ledger, row: Row, identity: Identity, user: User | None, login: str
) -> None:
    for part in ("first_name", "last_name"):
        if not has_words(identity.name, row.get(part)):
            ledger.ignore(row, part)
    if not addresses_in(row.get("principal_name")):
        ledger.ignore(row, "principal_name")
    ledger.ignore(row, *(name for name, kind in _MARKS if not meaning(kind, row.get(name))))
    role = row.get("role")
    staff_of = row.get("staff_of")
    has_role = user is not None and user.role == role.casefold()
    if role and meaning("role", role) is None and not has_role:
        warn(ledger, row, "role", "role-not-imported", login, role[:100])
    status = (user and state.accounts.statuses.get(user.id)) or AccountStatus("")
    if staff_of and meaning("flag", staff_of) != "no" and staff_of != ",".join(status.staff_of):
        warn(ledger, row, "staff_of", "staff-not-imported", login, staff_of[:100])
    if user is not None:
        ledger.match_metadata(id=user.id, created_at=instant_of_ms(user.created_at_ms).isoformat())
        if login_key_of(identity.login) not in ("", user.login_key):
            ledger.ignore(row, "login")
