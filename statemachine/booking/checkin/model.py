"""Check-in and no-shows: records, commands and events."""

from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.record import Record


class CheckInRule(Record, frozen=True, tag="check-in"):
    """A space's grace period: how long after a booking's start its seat is held without a check-in. 0 means no limit."""

    space_id: str
    grace_minutes: int
    revision: str


class PendingCheckIn(Record, frozen=True):
    """A booking whose user must check in before `due_ms`. `restarted` is true if the deadline was renewed after a cluster outage."""

    booking_id: str
    due_ms: int
    restarted: bool = False


class SetCheckIn(Record, frozen=True, tag=37):
    """Set how long after a booking's start a space holds the seat without a check-in. 0 makes check-in optional."""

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
    # The previously approved time that the booking held during a change and has now freed.
    freed: tuple[Alternative, ...] = ()


class CheckInSet(Record, frozen=True, tag="check-in-set"):
    """A space's check-in rule changed. It applies to later bookings."""

    rule: CheckInRule
    by_user_id: str
    at_ms: int


CheckinCommand = SetCheckIn | CheckIn
CheckinEvent = BookingCheckedIn | BookingReleased | CheckInSet
