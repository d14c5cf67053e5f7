"""The history of a booking: every seat, time and status that it has had.

A booking's record holds its current state; its history is an append-only list of steps. If the owner made the
booking and at most cancelled it without a reason, no steps are stored, because the record holds everything
except the original revision. Any other first change adds two steps: the previous state and the new state.
Rules read the steps, for example, to see whether the user has checked in.
"""

import msgspec

from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingChange, HistoryEntryKind
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables


def note(
    tables: Tables,
    context: ApplyContext,
    before: Booking,
    after: Booking,
    kind: HistoryEntryKind,
    by_user_id: str,
    reason: str = "",
    left_cell: int = 0,
) -> None:
    """Append the change from `before` to `after` to the history.

    Call this before recording the event, because both share one revision.
    """
    if before.id not in tables.bookings.steps_by_booking:
        if (
            kind == "cancelled"
            and by_user_id == before.user_id
            and not reason
            and not left_cell
            and before.status == "confirmed"
        ):
            return  # No history entry is needed: the booking record shows this cancellation.
        tables.bookings.add_history_entry(
            _history_entry(before, before.status, before.created_at_ms, before.user_id)
        )
    tables.bookings.add_history_entry(
        _history_entry(after, kind, context.now_ms, by_user_id, reason, left_cell)
    )


def note_made(tables: Tables, booking: Booking, by_user_id: str) -> None:
    """Record in the history which user made a booking on behalf of its owner."""
    tables.bookings.add_history_entry(
        _history_entry(booking, booking.status, booking.created_at_ms, by_user_id)
    )


def note_restored(
    tables: Tables, context: ApplyContext, before: Booking, after: Booking, by_user_id: str
) -> None:
    """Append the undo of a cancellation to the history.

    The steps that only the cancelled record held are stored first.
    """
    if before.id not in tables.bookings.steps_by_booking:
        for entry in history_of(tables, before):
            tables.bookings.add_history_entry(entry)
    tables.bookings.add_history_entry(_history_entry(after, "reinstated", context.now_ms, by_user_id))


def history_of(tables: Tables, booking: Booking) -> tuple[BookingChange, ...]:
    """Return the history of a booking, oldest first.

    If no steps are stored, derive them from the booking record.
    """
    if entries := tables.bookings.history_of(booking):
        return entries
    if booking.status in LIVE:
        return (_history_entry(booking, booking.status, booking.created_at_ms, booking.user_id),)
    confirmed = _history_entry(booking, "confirmed", booking.created_at_ms, booking.user_id)
    creation = msgspec.structs.replace(confirmed, revision="")
    return creation, _history_entry(booking, booking.status, booking.cancelled_at_ms, booking.user_id)


def is_checked_in(tables: Tables, booking: Booking) -> bool:
    """Return whether the booking has a check-in for its current start, or on an earlier seat of its stay."""
    entries = tables.bookings.history_of(booking)
    if not entries:
        return False
    start, began = booking.start_cell, tables.bookings.stay_start(booking)
    undone = False  # True while skipping the history steps of a declined change.
    for history_entry in reversed(entries):
        if began <= history_entry.start_cell < start:
            start = history_entry.start_cell
        if history_entry.start_cell != start:
            if not undone:
                return False
        elif history_entry.kind == "checked-in":
            return True
        else:
            undone = history_entry.kind == "change-declined"
    return False


def is_later(revision: str, other: str) -> bool:
    """Return whether one `index.position` comes after another. Any other text is accepted, in some order."""
    return [(len(part), part) for part in revision.split(".")] > [
        (len(part), part) for part in other.split(".")
    ]


def is_zone_move(step: BookingChange) -> bool:
    """Return whether a step moved a booking back to its local time after new time zone data."""
    return step.kind == "moved" and not step.by_user_id


def placed_at_ms(tables: Tables, booking: Booking) -> int:
    """Return the time at which the booking got its current start."""
    return _first_step_ms(tables, booking, booking.start_cell)


def is_made_ahead(tables: Tables, booking: Booking) -> bool:
    """Return whether the booking's stay got its start before that start.

    A later move to another seat does not change this.
    """
    began = tables.bookings.stay_start(booking)
    return _first_step_ms(tables, booking, began) < began * CELL_MS


def _first_step_ms(tables: Tables, booking: Booking, began: int) -> int:
    """Return the time of the first of the latest steps that lead from `began` to the booking's start."""
    at_ms, start = booking.created_at_ms, booking.start_cell
    for history_entry in reversed(tables.bookings.history_of(booking)):
        if not began <= history_entry.start_cell <= start:
            break
        at_ms, start = history_entry.at_ms, history_entry.start_cell
    return at_ms


def placing_step(tables: Tables, booking: Booking) -> BookingChange:
    """Return the history step that gave a live booking its current seat and time."""
    entries = history_of(tables, booking)
    moves = (
        history_entry
        for history_entry in reversed(entries)
        if history_entry.kind in ("moved", "ended", "change-declined")
    )
    return next(moves, entries[0])


def _history_entry(
    booking: Booking,
    kind: HistoryEntryKind,
    at_ms: int,
    by_user_id: str,
    reason: str = "",
    left_cell: int = 0,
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
        left_cell,
    )
