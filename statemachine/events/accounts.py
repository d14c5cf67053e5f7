"""User events other than bookings.

None of these holds a name or a hash: events travel further than those may.
"""

from __future__ import annotations

from deskraft.statemachine.records import Group, Record, Role


class PasswordChanged(Record, frozen=True, tag="password-changed"):
    """A user has another password; the other sessions have ended."""

    user_id: str
    at_ms: int


class UserBlocked(Record, frozen=True, tag="user-blocked"):
    """An administrator keeps a user out."""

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
    """A user tends the front desk of these spaces from now on, and of no others."""

    user_id: str
    staff_of: tuple[str, ...]
    by_user_id: str
    at_ms: int


class GroupSet(Record, frozen=True, tag="group-set"):
    """There is a group of this name."""

    group: Group
    by_user_id: str
    at_ms: int


class GroupRemoved(Record, frozen=True, tag="group-removed"):
    """A group and its memberships were deleted."""

    group_id: str
    by_user_id: str
    at_ms: int


class GroupsChanged(Record, frozen=True, tag="groups-changed"):
    """A user is in these groups from now on, and in no others."""

    user_id: str
    groups: tuple[str, ...]
    by_user_id: str
    at_ms: int


class LimitsChanged(Record, frozen=True, tag="limits-changed"):
    """A user has other limits of their own."""

    user_id: str
    by_user_id: str
    at_ms: int


class Invited(Record, frozen=True, tag="invited"):
    """An administrator has invited somebody to make an account; without `by_user_id` somebody has asked for an invitation, and may get none."""

    invitation_id: str
    by_user_id: str
    at_ms: int


class ChoicesChanged(Record, frozen=True, tag="choices-changed"):
    """A user likes other seats, or lets others book for them."""

    user_id: str
    at_ms: int


class AccountErased(Record, frozen=True, tag="account-erased"):
    """A user was erased. Consumers use the id to erase their own copies."""

    user_id: str
    at_ms: int


class BookingsErased(Record, frozen=True, tag="bookings-erased"):
    """These bookings, which are over, belong to nobody any more."""

    booking_ids: tuple[str, ...]
    at_ms: int


class LogInsFailed(Record, frozen=True, tag="log-ins-failed"):
    """So many log-ins have failed that the next has to wait, under so many throttle keys."""

    keys: int
    at_ms: int


class ActNoted(Record, frozen=True, tag="act-noted"):
    """An administrative act that is no command of the state was recorded in the audit."""

    what: str
    at_ms: int


PeopleEvent = (
    PasswordChanged
    | UserBlocked
    | UserUnblocked
    | PasswordReset
    | RoleChanged
    | StaffChanged
    | GroupSet
    | GroupRemoved
    | GroupsChanged
    | LimitsChanged
    | Invited
    | ChoicesChanged
    | AccountErased
    | BookingsErased
    | LogInsFailed
    | ActNoted
)
