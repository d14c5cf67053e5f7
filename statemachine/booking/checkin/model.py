"""Check-in and no-shows: records, commands and events."""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.record import Record


class CheckInRule(Record, frozen=True, tag="check-in"):
    """How long after a booking's start its seat is held without a check-in; 0: no limit."""

    space_id: str
    grace_minutes: int
    revision: str


class PendingCheckIn(Record, frozen=True):
    """A booking whose user has to check in before `due_ms`. `restarted`: the deadline was renewed after an outage."""

    booking_id: str
    due_ms: int
    restarted: bool = False


class SetCheckIn(Record, frozen=True, tag=37):
    """Whether those who book in a space have to check in, and how long their seats are kept; 0: they have not."""

    space_id: str
    grace_minutes: int


class CheckIn(Record, frozen=True, tag=38):
    """Check in to a booking."""

    booking_id: str


class BookingCheckedIn(Record, frozen=True, tag="booking-checked-in"):
    """The booking's holder checked in."""

    booking: Booking
    by_user_id: str
    at_ms: int


class BookingReleased(Record, frozen=True, tag="booking-released"):
    """A booking was released because there was no check-in. The seat is free again."""

    booking: Booking
    at_ms: int
    freed: tuple[Alternative, ...] = ()  # what it still held of its approved place


class CheckInSet(Record, frozen=True, tag="check-in-set"):
    """A space's check-in rule changed. It applies to later bookings."""

    rule: CheckInRule
    by_user_id: str
    at_ms: int


CheckinCommand = SetCheckIn | CheckIn
CheckinEvent = BookingCheckedIn | BookingReleased | CheckInSet
