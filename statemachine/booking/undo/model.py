"""The command that undoes a cancellation, and the records of what a cancellation has removed."""

from deskraft.statemachine.booking.approval.model import OpenRequest
from deskraft.statemachine.booking.bookings.model import Alternative, BookSeat
from deskraft.statemachine.booking.checkin.model import PendingCheckIn
from deskraft.statemachine.booking.passes.model import Paid, Payment, Switch
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import Policy, ZoneRules


class Terms(Record, frozen=True):
    """The settings under which a user books a seat. The user's and the zone's groups can be many, so only their checksum is stored."""

    policy: Policy
    zone: ZoneRules | None
    groups_checksum: int
    barred: tuple[int, int]
    is_room: bool
    gap_cells: int


class HeldPlace(Record, frozen=True):
    """A seat and time that a booking held, and its circumstances at the cancellation."""

    place: Alternative
    space_revision: str  # Empty if a change of the space was pending, and may not have reached the booking.
    terms: Terms
    booked_nearby: bytes  # The bitmap of `recording.booked_nearby`, little-endian.


class UndoRecord(Record, frozen=True):
    """What a booking had just before it was cancelled by the log entry `index`."""

    booking_id: str
    user_id: str
    index: int
    expires_at_ms: int
    places: tuple[HeldPlace, ...]  # The booking's own place, and then what its pending change held besides.
    placement_count: int  # The user's `Placements.count`.
    headcount: int
    request: OpenRequest | None
    check_in: PendingCheckIn | None
    payment: Payment | None
    refunds: tuple[Paid, ...] = ()  # The passes that the cancellation returned; see `Transaction.refunds`.
    switches: tuple[Switch, ...] = ()  # The passes that the refund traded with other bookings.
    not_covered: tuple[Paid, ...] = ()  # See `retaking.not_covered_before`.


class Placements(Record, frozen=True):
    """How many bookings a user has made or moved while having an `UndoRecord`, and the ids of the latest."""

    user_id: str
    count: int
    booking_ids: tuple[str, ...]


class RestoreBooking(Record, frozen=True, tag=611):
    """Make a cancelled booking live again, as its owner, the owner's deputy or staff. Restoring a live booking changes nothing.

    `want` repeats the booking's id, seat and time, rounded up to whole slots. `network` is the caller's, for the limits on emails
    to guests. Staff can also restore a no-show.
    """

    want: BookSeat
    network: str = ""


UndoCommand = RestoreBooking
