"""Authorisation of reads. It uses the role from `acting_user`, which may be lower than the user's stored role.

The state machine's own helpers know of that lower role only while a command is applied, and in the state that `without_role`
returns. `read_state` returns that state, so a preview follows the same rules as the request that it foretells.
"""

from typing import Any, cast

from msgspec.structs import replace

from deskraft.api.core.problems import ApiError
from deskraft.api.core.views.serializers import staff_of
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.policies import is_deputy
from deskraft.statemachine.state import State


def acting_user(state: State, session: Session) -> User:
    """Return the session's user with their effective role. An administrator's token without `admin:` scopes has the role `user`."""
    return as_authenticated(state, state.accounts.users[session.user_id], session.id)


def as_authenticated(state: State, user: User, session_id: str) -> User:
    """Return the user with the role that this session or access token carries."""
    if user.role == "admin" and (token := state.accounts.tokens.get(session_id)) and not token.has_role:
        return replace(user, role="user")
    return user


class _Overlay:
    """A live view of an object in which some attributes have other values."""

    def __init__(self, base: object, **attributes: object) -> None:
        vars(self).update(attributes, _base=base)

    def __getattr__(self, name: str) -> Any:
        return getattr(vars(self)["_base"], name)


def without_role(state: State, user_id: str) -> State:
    """Return a view of the state in which the rules treat this user, even an administrator, as a member.

    The state itself must not change, because entries are applied while a read waits.
    """
    if user_id not in state.accounts.administrators:
        return state
    return cast("State", _Overlay(state, accounts=_Overlay(state.accounts, without_role=user_id)))


def acts_as_staff(state: State, user: User, space_id: str) -> bool:
    """Return whether the user is an administrator or staff of the space."""
    return user.role == "admin" or space_id in state.accounts.front_desks_of(user.id)


def may_see(state: State, user: User, record: Booking | Assignment) -> bool:
    """Return whether the user owns the booking or fixed desk, is the owner's deputy, is staff of its space, or is an administrator."""
    return acts_for_in(state, user, record.user_id, record.space_id)


def managed_booking(state: State, user: User | None, booking_id: str) -> Booking | None:
    """Return the unarchived booking if the user may see and change it, else None. An anonymous caller is None."""
    booking = state.bookings.by_id.get(booking_id)
    if user is None or booking is None or not may_see(state, user, booking):
        return None
    return booking


def acts_for_in(state: State, user: User, owner_id: str, space_id: str) -> bool:
    """Return whether the user may act for the owner in this space: as the owner, a deputy, its staff or an administrator."""
    return (
        owner_id == user.id
        or is_deputy(state, user.id, owner_id, space_id)
        or acts_as_staff(state, user, space_id)
    )


def acts_for(state: State, user: User, owner_id: str) -> bool:
    """Return whether the user may see all of the owner's records in every space: as the owner, a deputy or an administrator."""
    return (
        owner_id == user.id or user.role == "admin" or owner_id in state.accounts.represents.get(user.id, ())
    )


def listed_owner(state: State, user: User, owner_id: str | None) -> str:
    """Return the id of the user whose bookings, series or waitlist entries to list, by default the caller.

    Raises `ApiError` unless the caller acts for that user or is staff of some space.
    """
    if owner_id is None:
        return user.id
    if not acts_for(state, user, owner_id) and not staff_of(state, user.id):
        raise ApiError("forbidden", "This person does not let you book for them.")
    return owner_id
