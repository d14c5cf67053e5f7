"""Releases and restores a stay's earlier parts (`stays.py`) with its booking: a no-show used no seat."""

from collections.abc import Iterator

from msgspec.structs import replace

from deskraft.statemachine.booking.approval.held_places import occupy, place_of, vacate
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Booking, BookingStatus
from deskraft.statemachine.booking.moves.stays import earlier_id
from deskraft.statemachine.store.tables import ApplyContext, Tables

PART_WORK = 40  # Work units for releasing or restoring one part.


def release_earlier_parts(tables: Tables, context: ApplyContext, booking: Booking, by_user_id: str) -> None:
    """Release the time that a no-show has left on other seats. Call this before recording the release."""
    for part in _earlier_parts(tables, context, booking, "confirmed"):
        released = replace(part, status="released", cancelled_at_ms=context.now_ms, revision=context.revision)
        vacate(tables, (place_of(part),))
        tables.bookings.end(released)
        history.note(tables, context, part, released, "released", by_user_id)


def restore_earlier_parts(tables: Tables, context: ApplyContext, booking: Booking, by_user_id: str) -> None:
    """Give a restored no-show its time on other seats back, unless somebody else has taken that time."""
    for part in _earlier_parts(tables, context, booking, "released"):
        if occupy(tables, (place_of(part),)):
            restored = replace(part, status="confirmed", cancelled_at_ms=0, revision=booking.revision)
            tables.bookings.restore(restored)
            history.note_restored(tables, context, part, restored, by_user_id)


def _earlier_parts(
    tables: Tables, context: ApplyContext, booking: Booking, status: BookingStatus
) -> Iterator[Booking]:
    """Yield the earlier parts that have this status. The booking's history has the start of each."""
    began = tables.bookings.stay_start(booking)
    if began == booking.start_cell:
        return
    stay_id = tables.bookings.stay_id(booking.id)
    starts = {entry.start_cell for entry in tables.bookings.history_of(booking)}
    for start in sorted(start for start in starts if began <= start < booking.start_cell):
        context.work += PART_WORK
        part = tables.bookings.by_id.get(earlier_id(replace(booking, start_cell=start)))
        is_of_stay = part is not None and tables.bookings.stay_id(part.id) == stay_id
        if part is not None and is_of_stay and part.status == status:
            yield part
