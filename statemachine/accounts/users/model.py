"""Records, commands and events for user accounts: passwords, roles, blocks and erasure."""

from typing import Literal

from deskraft.statemachine.record import Record

# Stored in place of a password hash when the account has no password, so that no password log-in succeeds.
NO_PASSWORD = "!"  # noqa: S105 - A marker, not a password.
ERASED = "erased"  # Replaces the user id of an erased account. Real ids are UUIDs, so they cannot clash.
GUEST = "guest"  # The user id of bookings that staff make for people without an account.
NOBODY = frozenset((ERASED, GUEST))
Role = Literal["user", "admin"]
# How an account was let in: by an administrator, or by open registration. Empty if that was not recorded.
Admission = Literal["", "admitted", "open"]


class User(Record, frozen=True, tag="user"):
    """A user account. `login_key` is the unique, canonical form of the login; `password_hash` is an argon2
    string.
    """

    id: str
    login: str
    login_key: str
    password_hash: str
    role: Role
    created_at_ms: int
    revision: str
    display_name: str = ""
    admission: Admission = ""


class Listing(Record, frozen=True):
    """What an imported staff list last said of a person.

    - `address`: the address that the list gave the account; empty if the list has taken it away and could
      give no other.
    - `groups`: the sorted ids of the list's groups, except those that an administrator had added first.
    - `is_synced`: an import created the account, so it is blocked when missing from a list that is imported
      with `sync`.
    - `blocked_at_ms`: when a list blocked the person. A block with another time is an administrator's.
    - `staff_of`: the staff roles that the list's block has suspended.
    - `is_unblocked`: an administrator lifted the list's block, and no list has said since whether the person
      is here.
    - `last_day`: the future leaving date in the list, as an ordinal; 0 if it had none.
    - `is_expected`: no import created the account, but a list with `sync` has named it. So it is blocked when
      missing too.
    - `overruled_day`: the list's leaving date that an administrator has prolonged or cleared.
    """

    employee_id: str = ""
    address: str = ""
    groups: tuple[str, ...] = ()
    is_synced: bool = False
    blocked_at_ms: int = 0
    display_name: str = ""
    has_left: bool = False
    staff_of: tuple[str, ...] = ()
    is_unblocked: bool = False
    last_day: int = 0
    is_expected: bool = False
    overruled_day: int = 0


class AccountStatus(Record, frozen=True):
    """An account's status.

    - `blocked_at_ms`: when the user was blocked; 0 if not blocked.
    - `must_change`: the password is a one-time password, issued at `reset_at_ms`.
    - `strange_before_ms`: devices that last logged in before this time count as unknown.
    - `groups`: the sorted ids of the user's groups.
    - `staff_of`: the sorted ids of the spaces where the user is front desk staff.
    """

    user_id: str
    blocked_at_ms: int = 0
    must_change: bool = False
    revision: str = ""
    reset_at_ms: int = 0
    strange_before_ms: int = 0
    groups: tuple[str, ...] = ()
    staff_of: tuple[str, ...] = ()
    listing: Listing | None = None


class ChangePassword(Record, frozen=True, tag=21):
    """Change the caller's password and end the caller's other sessions."""

    verified_hash: str
    new_hash: str


class EndSessions(Record, frozen=True, tag=22):
    """End one of the caller's sessions, or all of them if `target_session_id` is empty."""

    target_session_id: str


class EndSessionsOf(Record, frozen=True, tag=29):
    """Log a user out everywhere; they may log in again."""

    user_id: str


class EndAllSessions(Record, frozen=True, tag=170):
    """End all sessions except the calling administrator's. With `tokens`, also revoke all access tokens and
    reset links.
    """

    tokens: bool


class SetBlocked(Record, frozen=True, tag=23):
    """Block or unblock a user. Blocking ends the user's sessions."""

    user_id: str
    blocked: bool


class ResetPassword(Record, frozen=True, tag=24):
    """Give a user a one-time password and end all their sessions. The next session can only change the
    password.
    """

    user_id: str
    new_hash: str


class SetRole(Record, frozen=True, tag=25):
    """Promote or demote a user."""

    user_id: str
    role: Role


class SetStaff(Record, frozen=True, tag=40):
    """Set the spaces where a user is front desk staff. An empty list removes the staff role."""

    user_id: str
    space_ids: tuple[str, ...]


class EraseAccount(Record, frozen=True, tag=26):
    """Erase the caller's own account."""

    verified_hash: str


class PasswordChanged(Record, frozen=True, tag="password-changed"):
    """A user's password changed, and their other sessions ended."""

    user_id: str
    at_ms: int


class UserBlocked(Record, frozen=True, tag="user-blocked"):
    """An administrator blocked a user."""

    user_id: str
    by_user_id: str
    at_ms: int


class UserUnblocked(Record, frozen=True, tag="user-unblocked"):
    """A blocked user was unblocked and can log in again."""

    user_id: str
    by_user_id: str
    at_ms: int


class PasswordReset(Record, frozen=True, tag="password-reset"):
    """An administrator gave a user a one-time password."""

    user_id: str
    by_user_id: str
    at_ms: int


class RoleChanged(Record, frozen=True, tag="role-changed"):
    """A user was promoted or demoted."""

    user_id: str
    role: Role
    by_user_id: str
    at_ms: int


class StaffChanged(Record, frozen=True, tag="staff-changed"):
    """The spaces where a user is staff changed. `staff_of` is the new list."""

    user_id: str
    staff_of: tuple[str, ...]
    by_user_id: str
    at_ms: int


class AccountErased(Record, frozen=True, tag="account-erased"):
    """A user was erased. Consumers use the id to erase their own copies."""

    user_id: str
    at_ms: int


class BookingsErased(Record, frozen=True, tag="bookings-erased"):
    """These past bookings were anonymised."""

    booking_ids: tuple[str, ...]
    at_ms: int


UserCommand = (
    ChangePassword
    | EndSessions
    | EndSessionsOf
    | EndAllSessions
    | SetBlocked
    | ResetPassword
    | SetRole
    | SetStaff
    | EraseAccount
)
UserEvent = (
    PasswordChanged
    | UserBlocked
    | UserUnblocked
    | PasswordReset
    | RoleChanged
    | StaffChanged
    | AccountErased
    | BookingsErased
)
