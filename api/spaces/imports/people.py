"""Rows of people as an `ImportPeople` command. It creates accounts; it never changes one, nor makes an administrator or staff."""

from __future__ import annotations

import re
from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.api.auth.login_names import canonical_login
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.people import tidy_name
from deskraft.api.spaces.imports.plans import Ledger, Plan
from deskraft.api.spaces.imports.reader.table import Row
from deskraft.api.spaces.imports.reader.vocabulary import key_of, meaning
from deskraft.statemachine.accounts.users.model import AccountStatus
from deskraft.statemachine.limits import MAX_DISPLAY_NAME_CHARS
from deskraft.statemachine.spaces.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.spaces.imports.rules import UNCHANGED
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.names import name_key
from deskraft.wire.tables import RowView

_LIST = re.compile(r"[,;|]")
_WORD = re.compile(r"\w+")
_NAME_PARTS = ("first_name", "last_name")


def plan_people(state: State, rows: Iterable[Row], now_ms: int) -> Plan:
    """Several rows of one person are merged, so they must be planned together."""
    ledger = Ledger()
    groups = {name_key(each.name): each.id for each in state.accounts.groups.values()}
    groups |= {name_key(each): each for each in state.accounts.groups}
    people: dict[str, tuple[int, NewPerson]] = {}

    def take(row: Row) -> None:
        blocked = ledger.is_switched_off(row, "blocked")
        person = _person(row, groups, bool(blocked), now_ms)
        ledger.ignore(
            row, *(part for part in _NAME_PARTS if not _has_words(person.display_name, row.get(part)))
        )
        _warn_of_what_is_left(state, ledger, row, person, blocked)
        if state.version < SINCE["NewPerson.display_name"] and person.display_name:
            ledger.warn(row, "display_name", "not-yet", "names can be imported once all nodes are upgraded")
            person = replace(person, display_name="")
        line, earlier = people.setdefault(person.login_key, (row.line, person))
        if earlier is not person:
            people[person.login_key] = line, _merged(earlier, line, person, row)
            ledger.settled.append(RowView(row.line, UNCHANGED, _values(person), "repeated"))

    ledger.read(rows, take)
    ledger.sent = [RowView(line, "", _values(person)) for line, person in people.values()]
    return Plan(ImportPeople(tuple(person for _, person in people.values())), ledger)


def _person(row: Row, groups: dict[str, str], blocked: bool, now_ms: int) -> NewPerson:
    try:
        login, login_key = canonical_login(row.get("login"))
    except ApiError as refusal:
        raise row.error("login", refusal.code, refusal.detail) from None
    return NewPerson(uuid7(now_ms), login, login_key, _groups(row, groups), blocked, _display_name(row))


def _groups(row: Row, groups: dict[str, str]) -> tuple[str, ...]:
    cell = row.get("groups")
    named = (
        [cell] if name_key(cell) in groups else [each.strip() for each in _LIST.split(cell) if each.strip()]
    )
    for name in named:
        if name_key(name) not in groups:
            raise row.error(
                "groups", "unknown-group", f"there is no group {name[:100]}: create it first", name
            )
    return tuple(sorted({groups[name_key(each)] for each in named}))


def _display_name(row: Row) -> str:
    whole, first, last = row.get("display_name"), row.get("first_name"), row.get("last_name")
    # "Name" is the first name next to "Surname", and the last name next to "Vorname".
    is_complete = bool(first and last) or (" " in whole and _has_words(whole, first or last))
    if whole and not is_complete and key_of(row.table.heading("display_name")) != "name":
        is_complete = " " in whole
    parts = [whole] if whole and is_complete else [first, whole, last]
    name = tidy_name(" ".join(parts))
    if len(name) > MAX_DISPLAY_NAME_CHARS:
        detail = f"a name can have at most {MAX_DISPLAY_NAME_CHARS} characters"
        raise row.error("display_name", "too-long-text", detail, str(MAX_DISPLAY_NAME_CHARS))
    return name


def _has_words(name: str, part: str) -> bool:
    return set(_WORD.findall(part.casefold())) <= set(_WORD.findall(name.casefold()))


def _merged(earlier: NewPerson, line: int, later: NewPerson, row: Row) -> NewPerson:
    names = {earlier.display_name, later.display_name} - {""}
    if len(names) > 1 or (earlier.blocked != later.blocked):
        detail = f"{later.login} is on line {line} too, with another name or status"
        raise row.error("login", "person-twice", detail)
    groups = tuple(sorted({*earlier.groups, *later.groups}))
    return replace(earlier, groups=groups, display_name=next(iter(names), ""))


def _warn_of_what_is_left(
    state: State, ledger: Ledger, row: Row, person: NewPerson, blocked: bool | None
) -> None:
    user = state.user_by_login_key(person.login_key)
    account_status = (user and state.accounts.statuses.get(user.id)) or AccountStatus("")
    role = row.get("role")
    if role and meaning("role", role) is None and (user is None or user.role != role.casefold()):
        detail = (
            f"{person.login} does not get the role {role[:100]!r}: an import never makes an administrator"
        )
        ledger.warn(row, "role", "role-not-imported", detail, person.login)
    staff_of = row.get("staff_of")
    if staff_of and meaning("flag", staff_of) != "no" and staff_of != ",".join(account_status.staff_of):
        detail = f"{person.login} is not made staff of {staff_of[:100]}: an import never does that"
        ledger.warn(row, "staff_of", "staff-not-imported", detail, person.login)
    if user is None:
        return
    ledger.match_metadata(id=user.id, created_at=instant_of_ms(user.created_at_ms).isoformat())
    differences = {
        "display_name": person.display_name not in ("", user.display_name),
        "groups": not set(person.groups) <= set(account_status.groups),
        "blocked": blocked not in (None, account_status.blocked_at_ms > 0),
    }
    if different := [name for name, differs in differences.items() if differs]:
        detail = f"{person.login} has an account already, which stays as it is; not imported: {', '.join(different)}"
        ledger.warn(row, different[0], "account-not-changed", detail, person.login)


def _values(person: NewPerson) -> dict[str, str]:
    values = {
        "login": person.login,
        "display_name": person.display_name,
        "groups": ", ".join(person.groups),
        "blocked": "yes" if person.blocked else "",
    }
    return {name: text for name, text in values.items() if text}
