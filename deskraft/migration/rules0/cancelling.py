from __future__ import annotations

from typing import Literal

from deskraft.migration.rules0 import history, policies
from deskraft.migration.rules0.commands import CancelBooking, CancelBookingBecause, CancelUnchanged, Envelope
from deskraft.migration.rules0.events import BookingCancelled, BookingReleased
from deskraft.migration.rules0.limits import MAX_REASON_CHARS
from deskraft.migration.rules0.outcomes import Outcome
from deskraft.migration.rules0.records import CELL_MS, Booking
from deskraft.migration.rules0.tables import Entry, Tables
from deskraft.migration.rules0.waitlist import offer


def cancel_booking(
    tables: Tables,
    entry: Entry,
    envelope: Envelope,
    command: CancelBooking | CancelBookingBecause | CancelUnchanged,
) -> Outcome:
    reason = "" if isinstance(command, CancelBooking) else command.reason
    if len(reason) > MAX_REASON_CHARS:
        return entry.refuse("malformed")
    user_id = tables.sessions[envelope.session_id].user_id
    before = booking_for(tables, user_id, command.booking_id)
    if before is None:
        return entry.refuse("booking-not-found")
    if before.status == "cancelled":
        return Outcome("ok", entry.index, len(entry.events), before)
    if isinstance(command, CancelUnchanged) and command.revision != before.revision:
        return entry.refuse("booking-changed")
    if before.end_cell * CELL_MS <= entry.now_ms:
        return entry.refuse("booking-completed")
    if before.status == "released":
        return entry.refuse("booking-cancelled")
    breach = policies.breach_by_giving_up(tables, entry, user_id, before)
    if breach is not None:
        return entry.refuse(breach[0], ground=breach[1])
    position = len(entry.events)
    booking = give_up(tables, entry, before, user_id, reason)
    return Outcome("ok", entry.index, position, booking)


def booking_for(tables: Tables, user_id: str, booking_id: str) -> Booking | None:
    booking = tables.bookings.get(booking_id)
    if booking is None or (booking.user_id != user_id and tables.users[user_id].role != "admin"):
        return None
    return booking


def give_up(tables: Tables, entry: Entry, before: Booking, by_user_id: str, reason: str) -> Booking:
    booking = _end(tables, entry, before, "cancelled", by_user_id, reason)
    entry.record(BookingCancelled(booking, by_user_id, entry.now_ms, reason))
    offer(tables, entry, before.space_id, before.seat_id, before.start_cell, before.end_cell)
    return booking


def release(tables: Tables, entry: Entry, before: Booking) -> None:
    booking = _end(tables, entry, before, "released", "", "")
    entry.record(BookingReleased(booking, entry.now_ms))
    offer(tables, entry, before.space_id, before.seat_id, before.start_cell, before.end_cell)


def _end(
    tables: Tables,
    entry: Entry,
    before: Booking,
    status: Literal["cancelled", "released"],
    by_user_id: str,
    reason: str,
) -> Booking:
    days = tables.occupancy.seat(before.space_id, before.seat_id)
    assert days is not None, "a booking's seat does not go away"
    booking = Booking(
        before.id,
        before.space_id,
        before.seat_id,
        before.user_id,
        before.start_cell,
        before.end_cell,
        status,
        before.created_at_ms,
        entry.now_ms,
        entry.revision,
    )
    tables.end_booking(booking, days)
    history.note(tables, entry, before, booking, status, by_user_id, reason)
    return booking
