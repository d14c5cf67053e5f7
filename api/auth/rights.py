"""Authorisation of reads. The role is that of `acting_user`, which may be less than the state has for the user."""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.api.core.problems import ApiError
from deskraft.api.core.views.serializers import staff_of
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State


def acting_user(state: State, session: Session) -> User:
    """The user of a session or an access token, in the role that it acts with."""
    user = state.accounts.users[session.user_id]
    if user.role == "admin" and (token := state.accounts.tokens.get(session.id)) and not token.has_role:
        return replace(user, role="user")
    return user


def acts_as_staff(state: State, user: User, space_id: str) -> bool:
    """Whether the caller tends the front desk of a space."""
    return user.role == "admin" or space_id in staff_of(state, user.id)


def may_see(state: State, user: User, booking: Booking) -> bool:
    """Whether the caller owns the booking, is its owner's deputy, or is staff of its space."""
    return acts_for(state, user, booking.user_id) or acts_as_staff(state, user, booking.space_id)


def acts_for(state: State, user: User, owner_id: str) -> bool:
    """Whether the caller may see all that a person has, in every space: as that person, their deputy, or an administrator."""
    return (
        owner_id == user.id or user.role == "admin" or owner_id in state.accounts.represents.get(user.id, ())
    )


def listed_owner(state: State, user: User, owner_id: str | None) -> str:
    """Whose series or waitlist entries a list shows. Raises `ApiError` unless the caller acts for that person or is staff somewhere."""
    if owner_id is None:
        return user.id
    if not acts_for(state, user, owner_id) and not staff_of(state, user.id):
        raise ApiError("forbidden", "This person does not let you book for them.")
    return owner_id
