"""Resolves the groups that the rows of a staff list name."""

import re

from deskraft.api.core.views.people import tidy_name
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.table import Row
from deskraft.api.imports.reader.vocabulary import key_of, meaning
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.statemachine.limits import MAX_GROUPS
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.names import group_id_for, name_key

_LIST = re.compile(r"[;|]")
_PLURAL_HEADINGS = ("teams", "подразделения")


class Groups:
    """Resolves the groups that a row names, and adds missing groups to the ledger's `new_groups`."""

    def __init__(self, state: State, ledger: Ledger, create: bool | None) -> None:
        self._ledger = ledger
        self._existing = state.accounts.groups
        self._create = create if state.version >= SINCE["NewGroup"] else False
        self._ids = {name_key(name): group_id for group_id, name in ledger.new_groups.items()}
        self._ids |= {name_key(group.name): group.id for group in self._existing.values()}
        self._ids |= {name_key(group_id): group_id for group_id in (*self._existing, *ledger.new_groups)}

    def of(self, row: Row, *, may_create: bool) -> tuple[str, ...]:
        """Return the sorted ids of the row's groups. Raises `LineError`."""
        ids = {
            self._id(row, field, name, may_create=may_create)
            for field in ("groups", "team")
            for name in self._names(row, field)
            if name_key(name) in self._ids or not meaning("blank", name)
        }
        return tuple(sorted(ids - {""}))

    def _names(self, row: Row, field: str) -> list[str]:
        """Split a cell into the names of groups. A department's name may contain a comma, as "Sales, EMEA" does."""
        cell = row.get(field)
        names: list[str] = []
        texts = [cell] if name_key(cell) in self._ids else _LIST.split(cell)
        for text in texts:
            if self._is_one_group(row, field, text):
                names.append(text)
            else:
                names += text.split(",")
        return [name for name in map(tidy_name, names) if name]

    def _is_one_group(self, row: Row, field: str, text: str) -> bool:
        """Return whether the commas in the text are part of one name. Warn if that is an assumption."""
        if "," not in text or name_key(text) in self._ids:
            return True
        if field != "team":
            return False
        if answer := row.answer("commas"):
            return answer == "one"
        if key_of(row.table.heading(field)) in _PLURAL_HEADINGS:
            return False
        are_groups = all(name_key(part) in self._ids for part in text.split(","))
        if are_groups:
            detail = f"{text[:100]!r} is read as several groups"
            choices = ("several", "one")
        else:
            detail = f"{text[:100]!r} is read as one group"
            choices = ("one", "several")
        warning = row.error(field, "comma-in-team", detail, text).asking("commas", *choices)
        self._ledger.warnings.append(warning.view())
        return not are_groups

    def _id(self, row: Row, field: str, name: str, *, may_create: bool) -> str:
        if name_key(name) in self._ids:
            return self._ids[name_key(name)]
        create = field == "team" if self._create is None else self._create
        if not create and field == "groups":
            raise row.error(field, "unknown-group", f"there is no group {name[:100]}: create it first", name)
        if not create or not may_create:
            self._ledger.ignore(row, field)
            return ""
        if len(name) > MAX_TITLE_CHARACTERS:
            detail = f"a group's name can have at most {MAX_TITLE_CHARACTERS} characters"
            raise row.error(field, "too-long-text", detail, str(MAX_TITLE_CHARACTERS))
        new_groups = self._ledger.new_groups
        if len(self._existing) + len(new_groups) >= MAX_GROUPS:
            raise row.error(field, "too-many-groups", f"there can be at most {MAX_GROUPS} groups", name)
        group_id = group_id_for(name, self._ids)  # An id that is another group's name would take its members.
        self._ids[name_key(name)] = self._ids[group_id] = group_id
        new_groups[group_id] = name
        return group_id
