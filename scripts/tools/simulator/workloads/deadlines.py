"""Checks from the event feed that no-shows are released neither early nor straight after an outage."""

from collections.abc import Iterable

from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.booking.bookings.model import SeatBooked
from deskraft.statemachine.booking.checkin.model import BookingReleased, CheckInSet
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS

MINUTE_MS = 60_000


def deadline_complaints(events: Iterable[Event]) -> list[str]:
    """Return the no-show releases that happened at a forbidden time.

    No booking may be released before its check-in deadline. From version 3 on, it must be released within a minute of the
    deadline, or else a full extra grace period after that minute. Assumes that a space's grace period has one length while it is on.
    The deadline of a no-show that staff have restored counts from then.
    """
    found = []
    version, graces = 1, {}
    restored_ms: dict[str, int] = {}  # By the id of each released booking; 0 until it is restored.
    for event in events:
        if isinstance(event, ActNoted) and event.what == "version-raised":
            version += 1
        elif isinstance(event, CheckInSet):
            graces[event.rule.space_id] = event.rule.grace_minutes * MINUTE_MS
        elif isinstance(event, SeatBooked) and event.booking.id in restored_ms:
            restored_ms[event.booking.id] = event.at_ms
        elif isinstance(event, BookingReleased) and (grace_ms := graces.get(event.booking.space_id)):
            expected_ms = restored_ms.setdefault(event.booking.id, 0) or event.booking.start_cell * CELL_MS
            late_ms = event.at_ms - expected_ms - grace_ms
            if late_ms < 0:
                found.append(f"{event.booking.id} was released before its deadline")
            elif version >= 3 and MINUTE_MS < late_ms <= MINUTE_MS + grace_ms:
                found.append(f"{event.booking.id} was released late, without a new grace period")
    return found
