"""What the steps of importing a staff list share: the options, one person's values, and the warnings."""

from collections.abc import Iterable
from dataclasses import dataclass

from msgspec import Struct

from deskraft.api.core.local_time import optional_date
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.table import Row
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE

# The warnings about a person, by code. The first placeholder is the login.
WARNINGS = {
    "account-not-changed": "{} has an account already; not changed: {}",
    "administrator-address": "{} is an administrator, so this token cannot give the account an address: import the list when logged in",
    "administrator-demoted": "{} is unblocked as a member: a list never gives back the administrator's role",
    "administrator-stays-blocked": "{} was an administrator, and stays blocked until you unblock the account",
    "groups-kept": "{} stays in {}: it is not known whether a list added these groups",
    "leaver-not-blocked": "{} has left according to the list, but an administrator has unblocked the account",
    "missing-importer": "{} is missing from the list, and is not blocked, because this import runs as that account",
    "missing-not-blocked": "{} is missing from the list and keeps access, because no import created the account "
    "and no list with sync has named it: block it, or import with adopt (--adopt)",
    "missing-unblocked": "{} is missing from the list and keeps access, because an administrator has unblocked the account",
    "outsider-has-account": "{} is marked as a guest or system account, but has an account: block it unless it is needed",
    "role-not-imported": "{} does not get the role {!r}: an import never makes an administrator",
    "staff-not-imported": "{} is not made staff of {}: an import never does that",
}


@dataclass(frozen=True)
class StaffOptions:
    """The request's options for a staff list. `is_limited` means that the caller must not be able to take over an administrator."""

    create_groups: bool | None = None
    sync: bool = False
    adopt: bool = False
    update: bool = True
    hold: bool = False
    importer_id: str = ""
    is_limited: bool = False
    maker_id: str = ""  # The user who made the caller's token, and whom the list therefore cannot unblock.

    def can_update(self, state: State) -> bool:
        """Return whether existing accounts follow the list."""
        return self.update and state.version >= SINCE["Listing"]


class Person(Struct, gc=False):
    """What all rows of one person say. `groups` is None if the list has no column for it.

    `has_left`, `has_ended` and `last_day` are the fields of a `Standing`. `is_exported` means that the row
    has the account's own id, so it comes from Deskraft's export and says nothing about who works here.
    """

    line: int
    row_key: str  # The `Identity.key` of the first row.
    user_id: str
    login: str
    login_key: str
    employee_id: str
    name: str
    address: str
    groups: tuple[str, ...] | None
    has_left: bool | None
    has_ended: bool = False
    last_day: int | None = None
    is_exported: bool = False


def warn(ledger: Ledger, row: Row, field: str, code: str, login: str, *details: str) -> None:
    """Add one of the `WARNINGS` about the person with this login."""
    ledger.warn(row, field, code, WARNINGS[code].format(login, *details), login)


def preview_values(person: Person, group_ids: Iterable[str], ledger: Ledger) -> dict[str, str]:
    """Return the person's non-empty values by field."""
    values = {
        "login": person.login,
        "display_name": person.name,
        "email": person.address,
        "employee_id": person.employee_id,
        "groups": ", ".join(ledger.new_groups.get(group_id, group_id) for group_id in group_ids),
        "blocked": "yes" if person.has_left else "",
        "last_day": optional_date(person.last_day or 0) or "",
    }
    return {name: text for name, text in values.items() if text}
