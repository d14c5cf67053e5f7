"""The history of a booking: every place and state that it has had.

A booking's record holds its current state; its history is an append-only list of steps. A booking that its own user made, and at most
cancelled without a reason, has no steps: the record holds everything except its original revision. Any other first change adds two
steps, the replaced state and the new one. Rules read the steps only to see whether the user has checked in.
"""

from __future__ import annotations

import msgspec

from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingChange, HistoryEntryKind
from deskraft.statemachine.store.tables import ApplyContext, Tables


def note(
    tables: Tables,
    context: ApplyContext,
    before: Booking,
    after: Booking,
    kind: HistoryEntryKind,
    by_user_id: str,
    reason: str = "",
) -> None:
    """Write down that `before` became `after`. To be called before the event is recorded: they share the revision."""
    if before.id not in tables.bookings.steps_by_booking:
        if (
            kind == "cancelled"
            and by_user_id == before.user_id
            and not reason
            and before.status == "confirmed"
        ):
            return  # as the record will say
        tables.bookings.add_history_entry(
            _history_entry(before, before.status, before.created_at_ms, before.user_id, "")
        )
    tables.bookings.add_history_entry(_history_entry(after, kind, context.now_ms, by_user_id, reason))


def note_made(tables: Tables, booking: Booking, by_user_id: str) -> None:
    """Record who made a booking on someone's behalf."""
    tables.bookings.add_history_entry(
        _history_entry(booking, booking.status, booking.created_at_ms, by_user_id, "")
    )


def history_of(tables: Tables, booking: Booking) -> tuple[BookingChange, ...]:
    """The history of a booking, oldest first."""
    if entries := tables.bookings.history_of(booking):
        return entries
    if booking.status in LIVE:
        return (_history_entry(booking, booking.status, booking.created_at_ms, booking.user_id, ""),)
    confirmed = _history_entry(booking, "confirmed", booking.created_at_ms, booking.user_id, "")
    made = msgspec.structs.replace(confirmed, revision="")
    return made, _history_entry(booking, booking.status, booking.cancelled_at_ms, booking.user_id, "")


def is_checked_in(tables: Tables, booking: Booking) -> bool:
    """Whether the booking has a check-in for its current time."""
    undone = False  # the steps of a declined change do not count
    for history_entry in reversed(tables.bookings.history_of(booking)):
        if history_entry.start_cell != booking.start_cell:
            if not undone:
                return False
        elif history_entry.kind == "checked-in":
            return True
        else:
            undone = history_entry.kind == "change-declined"
    return False


def placed_at_ms(tables: Tables, booking: Booking) -> int:
    """When the booking got its present start."""
    at_ms = booking.created_at_ms
    for history_entry in reversed(tables.bookings.history_of(booking)):
        if history_entry.start_cell != booking.start_cell:
            break
        at_ms = history_entry.at_ms
    return at_ms


def placing_step(tables: Tables, booking: Booking) -> BookingChange:
    """The step that gave a live booking its present seat and time."""
    entries = history_of(tables, booking)
    moves = (
        history_entry
        for history_entry in reversed(entries)
        if history_entry.kind in ("moved", "ended", "change-declined")
    )
    return next(moves, entries[0])


def _history_entry(
    booking: Booking, kind: HistoryEntryKind, at_ms: int, by_user_id: str, reason: str
) -> BookingChange:
    return BookingChange(
        booking.id,
        kind,
        at_ms,
        by_user_id,
        reason,
        booking.space_id,
        booking.seat_id,
        booking.start_cell,
        booking.end_cell,
        booking.revision,
    )
