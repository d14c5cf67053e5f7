"""Unblock nobody by an address alone without an answer: the mailbox may have a new owner."""

from itertools import islice
from zlib import crc32

from deskraft.api.imports.people.identity import Identity
from deskraft.api.imports.people.person import StaffOptions
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.table import Row
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.state import State

_LOGINS_NAMED = 20


class BareReturners:
    """The leavers whom such rows of one file would unblock.

    Call `note` for every row before asking about any.
    """

    def __init__(self, state: State, options: StaffOptions) -> None:
        self._state = state
        self._options = options
        self._logins: dict[str, str] = {}  # By user id.
        self._identified_ids: set[str] = (
            set()
        )  # The leavers whom another row identifies by more than an address.
        self._digest = 0

    def note(self, user: User | None, identity: Identity, has_left: bool | None) -> None:
        """Record a row with the account that it matches."""
        if user is None or not (blocked_at_ms := self._lifted_block(user, has_left)):
            return
        if not _has_only_address(user, identity):
            self._identified_ids.add(user.id)
        elif user.id not in self._logins:
            self._logins[user.id] = user.login
            self._digest ^= crc32(f"{user.id} {blocked_at_ms}".encode())

    def question(self, row: Row, user: User | None, has_left: bool | None) -> LineError | None:
        """Return the file's one question if this row needs it.

        Its name fits only these people and their present blocks.
        """
        if user is None or has_left or user.id not in self._logins or user.id in self._identified_ids:
            return None
        logins = shortened(", ".join(islice(self._logins.values(), _LOGINS_NAMED)))
        detail = (
            f"rows with only an address would unblock people who have left ({len(self._logins)}: {logins}). "
            "Are they the same people, or have the mailboxes passed to new ones?"
        )
        error = row.error("", "ambiguous-returner", detail, str(len(self._logins)))
        error.about = logins
        return error.asking(f"returners-{self._digest:08x}", "same", "new")

    def _lifted_block(self, user: User, has_left: bool | None) -> int:
        """Return the time of the block that the user's row would lift, or 0."""
        status = self._state.accounts.statuses.get(user.id)
        says_is_here = has_left is False or (has_left is None and self._options.sync)
        if not (status and status.listing and says_is_here and self._options.can_update(self._state)):
            return 0
        return status.blocked_at_ms if status.blocked_at_ms == status.listing.blocked_at_ms else 0


def _has_only_address(user: User, identity: Identity) -> bool:
    has_id = identity.account_id == user.id or (identity.employee_id and not identity.may_be_row_number)
    has_login = identity.login and identity.login not in identity.addresses
    return not (identity.name or has_id or has_login)
