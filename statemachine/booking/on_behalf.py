"""Permissions for managing another user's series and waitlist entries. From rules version 3 on, deputies and the space's staff have them."""

from collections.abc import Iterable

from deskraft.statemachine import gates
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.store.tables import Tables


def may_manage(tables: Tables, actor_id: str, owner_id: str, space_ids: Iterable[str]) -> bool:
    """Return whether the actor is the owner, or may act for the owner in all of these spaces. With no spaces, only the owner may."""
    if actor_id == owner_id:
        return True
    spaces = set(space_ids)
    return (
        tables.version >= gates.MANAGE_ON_BEHALF
        and bool(spaces)
        and all(policies.may_act_for(tables, actor_id, owner_id, space_id) for space_id in spaces)
    )


def spaces_of(tables: Tables, series: Series) -> set[str]:
    """Return the space ids of a series' unarchived bookings."""
    return {booking.space_id for booking in filter(None, map(tables.bookings.by_id.get, series.booking_ids))}


def check_on_behalf(tables: Tables, actor_id: str, owner_id: str, space_ids: Iterable[str]) -> Code | None:
    """Return the refusal code if the actor may not book or join a waitlist for the owner in these spaces, or None."""
    if actor_id == owner_id:
        return None
    if not may_manage(tables, actor_id, owner_id, space_ids):
        return "forbidden"
    owner = tables.accounts.users.get(owner_id)
    if owner is None or not owner.login_key:  # An erased user has no login key.
        return "user-not-found"
    account_status = tables.accounts.statuses.get(owner_id)
    return "person-blocked" if account_status is not None and account_status.blocked_at_ms else None


def may_set_subject(tables: Tables, places: Iterable[Booking | BookSeat]) -> bool:
    """Return whether a user who acts for the owner may set the subject of these bookings: a room's title, but not a desk's private purpose."""
    return tables.version >= gates.TITLES_ON_BEHALF and all(
        tables.spaces.is_room(place.space_id, place.seat_id) for place in places
    )
