"""The places that a booking holds while a change of it waits for approval: the requested one, and the approved one to fall back on."""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.keys import day_name, days_of
from deskraft.statemachine.store.tables import Tables


def place_of(booking: Booking) -> Alternative:
    """The seat and time of a booking."""
    return Alternative(booking.space_id, booking.seat_id, booking.start_cell, booking.end_cell)


def approved_place(tables: Tables, booking: Booking) -> Alternative | None:
    """Where a booking returns to if its change is declined; None when no change is pending."""
    request = tables.requests.open.get(booking.id)
    return None if request is None else request.approved


def approved_booking(tables: Tables, booking: Booking) -> Booking | None:
    """The booking as far as it is approved: itself if confirmed, or as it was before a pending change."""
    if booking.status == "confirmed":
        return booking
    place = approved_place(tables, booking)
    if place is None:
        return None
    where = {"space_id": place.space_id, "seat_id": place.seat_id}
    return replace(booking, **where, start_cell=place.start_cell, end_cell=place.end_cell, status="confirmed")


def may_check_in(tables: Tables, booking: Booking) -> bool:
    """Whether the start of a booking is approved."""
    approved = approved_booking(tables, booking)
    return approved is not None and approved.start_cell == booking.start_cell


def held_besides(booking: Booking, approved: Alternative | None) -> tuple[Alternative, ...]:
    """The parts of the approved place that the booking's own place does not cover."""
    if approved is None:
        return ()
    if (approved.space_id, approved.seat_id) != (booking.space_id, booking.seat_id):
        return (approved,)
    start, end = approved.start_cell, approved.end_cell
    around = (start, min(end, booking.start_cell)), (max(start, booking.end_cell), end)
    return tuple(replace(approved, start_cell=first, end_cell=last) for first, last in around if first < last)


def occupy(tables: Tables, places: tuple[Alternative, ...]) -> bool:
    """Mark places taken; False when one of them was not free."""
    for place in places:
        days = tables.occupancy.seat(place.space_id, place.seat_id)
        if days is None or not tables.occupancy.claim(days, place.start_cell, place.end_cell):
            return False
        _note_change(tables, place)
    return True


def vacate(tables: Tables, places: tuple[Alternative, ...]) -> None:
    """Mark taken places free. The caller offers them to the waitlist."""
    for place in places:
        days = tables.occupancy.seat(place.space_id, place.seat_id)
        assert days is not None, "a seat that is held does not go away"
        tables.occupancy.release(days, place.start_cell, place.end_cell)
        _note_change(tables, place)


def vacate_approved(tables: Tables, booking: Booking) -> tuple[Alternative, ...]:
    """Free what a booking holds besides its own place, and return it."""
    places = held_besides(booking, approved_place(tables, booking))
    vacate(tables, places)
    return places


def _note_change(tables: Tables, place: Alternative) -> None:
    for day in days_of(place.start_cell, place.end_cell):
        tables.changes.note(day_name(place.space_id, day))
