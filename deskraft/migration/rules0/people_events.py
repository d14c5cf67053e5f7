from __future__ import annotations

from msgspec import Struct

from deskraft.migration.rules0.records import Role


class PasswordChanged(Struct, frozen=True, array_like=True, gc=False, tag="password-changed"):
    user_id: str
    at_ms: int


class UserBlocked(Struct, frozen=True, array_like=True, gc=False, tag="user-blocked"):
    user_id: str
    by_user_id: str
    at_ms: int


class UserUnblocked(Struct, frozen=True, array_like=True, gc=False, tag="user-unblocked"):
    user_id: str
    by_user_id: str
    at_ms: int


class PasswordReset(Struct, frozen=True, array_like=True, gc=False, tag="password-reset"):
    user_id: str
    by_user_id: str
    at_ms: int


class RoleChanged(Struct, frozen=True, array_like=True, gc=False, tag="role-changed"):
    user_id: str
    role: Role
    by_user_id: str
    at_ms: int


class AccountErased(Struct, frozen=True, array_like=True, gc=False, tag="account-erased"):
    user_id: str
    at_ms: int


class BookingsErased(Struct, frozen=True, array_like=True, gc=False, tag="bookings-erased"):
    booking_ids: tuple[str, ...]
    at_ms: int


class LogInsFailed(Struct, frozen=True, array_like=True, gc=False, tag="log-ins-failed"):
    keys: int
    at_ms: int


class ActNoted(Struct, frozen=True, array_like=True, gc=False, tag="act-noted"):
    what: str
    at_ms: int


PeopleEvent = (
    PasswordChanged
    | UserBlocked
    | UserUnblocked
    | PasswordReset
    | RoleChanged
    | AccountErased
    | BookingsErased
    | LogInsFailed
    | ActNoted
)
