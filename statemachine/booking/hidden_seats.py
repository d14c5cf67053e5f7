"""Conceals the seats of hidden zones: a request with such a seat's id gets the same response as for an unknown seat.

Once a hidden zone is released to all users, its seats can be booked by id and from the waitlist, but are never listed or offered.
"""

from collections.abc import Mapping

from deskraft.statemachine import gates
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.spaces.spaces.model import ZoneRules
from deskraft.statemachine.store.tables import Tables

# Refusal codes that are checked before the seat is looked up. An unknown seat gets them too, so they reveal nothing.
_BEFORE_THE_SEAT: frozenset[Code] = frozenset(
    {
        "malformed",
        "unknown-space",
        "rules-changed",
        "booking-cancelled",
        "booking-completed",
        "booking-begun",
        "too-many-changes",
    }
)


def hiding_zone(
    tables: Tables, closed: Mapping[str, ZoneRules], space_id: str, seat_id: str
) -> ZoneRules | None:
    """Return the seat's zone if it is hidden from the user, else None. `closed` is the user's `policies.closed_zones`."""
    zone = closed.get(policies.zone_name(tables, space_id, seat_id)) if closed else None
    return zone if zone is not None and zone.hidden else None


def conceal(
    tables: Tables,
    fault: Code | None,
    want: BookSeat,
    requester_id: str,
    owner_id: str,
    leaving: Booking | None = None,
) -> Code | None:
    """Return "unknown-seat" if the seat is hidden from both the requester and the booking's owner, else the validation result `fault`."""
    space_id, rules = want.space_id, tables.spaces.rules.get(want.space_id)
    if rules is None or not rules.zones or not want.seat_id or fault in _BEFORE_THE_SEAT:
        return fault
    if tables.version < gates.HIDDEN_SEATS_UNKNOWN or not any(
        zone_rules.hidden for zone_rules in rules.zones
    ):
        return fault
    zone = hiding_zone(tables, policies.closed_zones(tables, requester_id, space_id), space_id, want.seat_id)
    if zone is None or (
        owner_id in tables.accounts.users
        and zone.zone not in policies.closed_zones(tables, owner_id, space_id)
    ):
        return fault
    if fault is None and 0 < policies.release_ms(zone, want.start_cell) <= tables.now_ms:
        return None
    current_bookings = () if leaving is None else (leaving, approved_booking(tables, leaving))
    if any(
        booking and (booking.space_id, booking.seat_id) == (space_id, want.seat_id)
        for booking in current_bookings
    ):
        return fault
    return "unknown-seat"
