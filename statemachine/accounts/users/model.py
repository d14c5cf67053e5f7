"""User accounts: passwords, roles, blocks and erasure: records, commands and events."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.record import Record

# Instead of a hash: nobody can log in before an administrator has reset the password.
NO_PASSWORD = "!"  # noqa: S105 - it is none
ERASED = "erased"  # replaces the user id of an erased account; real ids are UUIDs, so it cannot clash
GUEST = "guest"  # the user id of bookings that staff makes for people without an account
NOBODY = frozenset((ERASED, GUEST))
Role = Literal["user", "admin"]


class User(Record, frozen=True, tag="user"):
    """A registered person. `login_key` is the canonical form that is unique; `password_hash` is an argon2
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


class AccountStatus(Record, frozen=True):
    """An account's status: blocked since (0: is not), whether the password is a one-time one, and what ends with time.

    `reset_at_ms`: when that password was made. Devices that were known before `strange_before_ms` count as unknown.
    `groups`: the ids of the groups that the user is in, `staff_of`: those of the spaces whose front desk they tend, both in order.
    """

    user_id: str
    blocked_at_ms: int = 0
    must_change: bool = False
    revision: str = ""
    reset_at_ms: int = 0
    strange_before_ms: int = 0
    groups: tuple[str, ...] = ()
    staff_of: tuple[str, ...] = ()


class ChangePassword(Record, frozen=True, tag=21):
    """Replace one's own password; all other sessions end."""

    verified_hash: str
    new_hash: str


class EndSessions(Record, frozen=True, tag=22):
    """End one of one's own sessions, or all of them when `target_session_id` is empty."""

    target_session_id: str


class EndSessionsOf(Record, frozen=True, tag=29):
    """Log a user out everywhere; they may log in again."""

    user_id: str


class EndAllSessions(Record, frozen=True, tag=170):
    """End every session but the administrator's present one; with `tokens`, all access tokens and reset links too."""

    tokens: bool


class SetBlocked(Record, frozen=True, tag=23):
    """Block a user, whose sessions end, or let the user in again."""

    user_id: str
    blocked: bool


class ResetPassword(Record, frozen=True, tag=24):
    """Give a user a one-time password: all sessions end, and the next one can only change the password."""

    user_id: str
    new_hash: str


class SetRole(Record, frozen=True, tag=25):
    """Promote or demote a user."""

    user_id: str
    role: Role


class SetStaff(Record, frozen=True, tag=40):
    """Name the spaces whose front desk a user tends from now on; none: no longer staff."""

    user_id: str
    space_ids: tuple[str, ...]


class EraseAccount(Record, frozen=True, tag=26):
    """Erase one's own account."""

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
    """A user who was blocked can log in again."""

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
