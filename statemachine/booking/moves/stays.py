"""Moves a running booking to another seat. Applies from rules version 11 on.

The booking needs its new seat only from now on, so it gets a later start. The time that has passed stays on
the old seat, as a completed booking with an id of its own. Together, these parts are one *stay*. The booking
keeps its id, its check-in, its attendees and the payment for the whole stay. Its `Continuation` lets charges,
limits and reports count the stay once.
"""

from hashlib import blake2s

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.approval.held_places import occupy, place_of
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookSeat, Continuation
from deskraft.statemachine.booking.lost_time import slot_start
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.occupancy import cells_between
from deskraft.statemachine.store.tables import ApplyContext, Tables

ID_BYTES = 6  # The last group of a UUID.
STEP_WORK = 3  # Work units for copying one entry of a history.


def is_reseating(tables: Tables, booking: Booking | None, want: BookSeat, now_ms: int) -> bool:
    """Return whether the request gives a running booking another seat."""
    return (
        booking is not None
        and tables.version >= gates.PAST_STAYS_ON_ITS_SEAT
        and booking.start_cell * CELL_MS <= now_ms
        and (want.space_id, want.start_cell) == (booking.space_id, booking.start_cell)
        and want.seat_id != booking.seat_id
    )


def needed_from(tables: Tables, booking: Booking | None, want: BookSeat, now_ms: int) -> int:
    """Return the cell from which the requested seat must be free.

    `booking` is the booking that moves, if any.
    """
    return now_ms // CELL_MS if is_reseating(tables, booking, want, now_ms) else want.start_cell


def from_now_on(tables: Tables, booking: Booking, place: Alternative, now_ms: int) -> Alternative:
    """Return the part of `place` that a running booking takes over.

    That part begins with the current slot, or later if the new seat has become free only during that slot.
    """
    start, now = slot_start(tables, booking, now_ms), now_ms // CELL_MS
    if start < now:
        seat = place.space_id, place.seat_id
        unavailable = cells_between(tables.occupancy.seats(place.space_id)[place.seat_id], start, now)
        unavailable |= tables.occupancy.out_cells(*seat, start, now)
        unavailable |= tables.assignments.held_cells(*seat, start, now)
        start += unavailable.bit_length()
    return replace(place, start_cell=start)


def in_whole_slots(tables: Tables, booking: Booking) -> Booking:
    """Return the booking as requests name it: from its first slot's start, even if it began in mid-slot."""
    into_slot = (booking.start_cell - tables.bookings.stay_start(booking)) % tables.spaces.by_id[
        booking.space_id
    ].slot_cells
    return replace(booking, start_cell=booking.start_cell - into_slot) if into_slot else booking


def earlier_id(booking: Booking) -> str:
    """Return the id for the past time that a running booking leaves on its seat.

    It has the form of the booking's id.
    """
    digest = blake2s(f"{booking.id} {booking.start_cell}".encode(), digest_size=ID_BYTES).hexdigest()
    return booking.id[: -len(digest)] + digest


def leave_past(tables: Tables, context: ApplyContext, before: Booking, end_cell: int, by_user_id: str) -> str:
    """Store the time of `before` up to `end_cell` as a completed booking, and return its id.

    The caller has vacated that time.
    """
    bookings = tables.bookings
    earlier = replace(
        before, id=earlier_id(before), end_cell=end_cell, status="confirmed", revision=context.revision
    )
    occupied = occupy(tables, (place_of(earlier),))
    assert occupied, "the booking held this time"
    bookings.add(earlier)
    for entry in history.history_of(tables, before):
        context.work += STEP_WORK
        bookings.add_history_entry(replace(entry, booking_id=earlier.id))
    history.note(tables, context, earlier, earlier, "ended", by_user_id)
    if (details := bookings.details.get(before.id)) is not None:
        bookings.put_details(replace(details, booking_id=earlier.id))
    if (continuation := bookings.continuations.get(before.id)) is not None:
        bookings.put_continuation(replace(continuation, booking_id=earlier.id))
    else:
        bookings.put_continuation(Continuation(before.id, earlier.id, before.start_cell))
    return earlier.id
