"""The time zone data of the cluster, and the moves that new data causes: records, command and event."""

from typing import Literal

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import Offsets

# The stages of a `ZoneShift`, in order. The last three repeat for each seat.
Stage = Literal["series-patterns", "waiting-entries", "seat-outages", "moves-earlier", "moves-later"]


class ZoneData(Record, frozen=True):
    """The UTC offsets that nodes have used for a time zone from `since_ms` on.

    `release` names the newest release of the time zone database that has these offsets, such as "2026b", or
    is empty. `revision` is empty in a record from before rules version 11, when each node still used its own
    data.
    """

    zone: str
    offsets: Offsets
    since_ms: int
    release: str = ""
    revision: str = ""


class ZoneShift(Record, frozen=True):
    """The unfinished move of a zone's coming bookings back to their local times (`shifting.py`).

    `is_upgrade` marks the move of bookings that shifted before rules version 11. `space_revisions` has the
    revision that each space with a waitlist had before the change. The work resumes in `stage`, at
    `space_id`, `item_id` (a series or a seat) and `cell`.
    """

    zone: str
    is_upgrade: bool
    revision: str
    at_ms: int
    due_ms: int
    space_revisions: tuple[tuple[str, str], ...] = ()
    stage: Stage = "series-patterns"
    space_id: str = ""
    item_id: str = ""
    cell: int = 0


class NoteZoneData(Record, frozen=True, tag=236):
    """Offer a node's UTC offsets for the time zone of a space. `release` is that of the node's database, or
    empty.
    """

    zone: str
    offsets: Offsets
    release: str = ""


class BookingShifted(Record, frozen=True, tag="booking-shifted"):
    """New time zone data has changed a booking's local time, and the booking cannot move back, because its
    hours are taken. Emitted for its owner and for each staff member.

    `booked_minutes` is the local time at which the booking was to begin, in minutes after midnight.
    """

    booking: Booking
    user_id: str  # The user who is notified.
    booked_minutes: int
    at_ms: int


TimeZoneCommand = NoteZoneData
TimeZoneEvent = BookingShifted
