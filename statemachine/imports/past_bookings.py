"""Imports past bookings as history. They emit no event and set no reminder or check-in deadline, so no user is notified.

A booking that the next sweep would archive goes directly to the archive, so years of history take no memory. The current
opening hours, slots, policies and blocks do not apply to past bookings.

**No overlap.** Rules cannot read the archive, so the proposing node checks the rows against the state and then against the
archive. After that check, only another history import can add a past booking unnoticed. `ArchiveMark.imports` counts those
imports, and a command that was checked at a different count is refused with `rules-changed`.
"""

from collections.abc import Mapping
from hashlib import blake2s

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED, GUEST
from deskraft.statemachine.archive import sweep
from deskraft.statemachine.booking.bookings.model import Booking, BookingDetails
from deskraft.statemachine.booking.rooms import importing as rooms
from deskraft.statemachine.booking.rooms.model import ImportedMeeting
from deskraft.statemachine.context import EVENT_WORK
from deskraft.statemachine.imports.model import History, PastBooking
from deskraft.statemachine.limits import (
    ARCHIVE_AFTER_MS,
    GUEST_KEPT_MS,
    MAX_BOOKING_CELLS,
    MAX_GUEST_CHARS,
    MAX_ID_CHARS,
    MAX_NOTE_CHARS,
)
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import seat_name
from deskraft.statemachine.store.occupancy import cells_between
from deskraft.statemachine.store.tables import ApplyContext, Tables


def is_valid(past: PastBooking) -> bool:
    """Return whether the imported past booking is well formed."""
    return (
        0 < len(past.booking_id) <= MAX_ID_CHARS
        and 0 < past.start_cell < past.end_cell <= past.start_cell + MAX_BOOKING_CELLS
        and 0 < past.created_at_ms <= past.start_cell * CELL_MS
        and not (past.user_id and past.guest)
        and len(past.guest) <= MAX_GUEST_CHARS
        and len(past.note) <= MAX_NOTE_CHARS
    )


def is_same(tables: Tables, past: PastBooking, stored: Booking) -> bool:
    """Return whether a stored booking of the same seat duplicates the imported booking. If either is anonymous, equal times suffice."""
    if (stored.start_cell, stored.end_cell) != (past.start_cell, past.end_cell):
        return False
    if stored.user_id == ERASED or not (past.user_id or past.guest):
        return True
    if stored.user_id != GUEST:
        return stored.user_id == past.user_id
    details = tables.bookings.details_of(stored)
    return details is not None and details.guest == past.guest


def is_there(tables: Tables, past: PastBooking) -> bool:
    """Return whether the state already contains the imported booking. The archive is not checked."""
    days = tables.bookings.live_by_seat.get(seat_name(past.space_id, past.seat_id), {})
    ids = days.get(past.start_cell // CELLS_PER_DAY, ())
    return any(is_same(tables, past, tables.bookings.by_id[booking_id]) for booking_id in ids)


def refusal_of(tables: Tables, now_ms: int, past: PastBooking) -> Code | None:
    """Return the refusal code if the past booking cannot be imported, or None. The archive is not checked."""
    days = tables.occupancy.seat(past.space_id, past.seat_id)
    if days is None:
        return "unknown-seat"
    if past.booking_id in tables.bookings.by_id:
        return "duplicate-id"
    if past.start_cell * CELL_MS > now_ms:
        return "booking-not-begun"
    user = tables.accounts.users.get(past.user_id)
    if past.user_id and (user is None or not user.login_key):
        return "user-not-found"
    return "seat-taken" if cells_between(days, past.start_cell, past.end_cell) else None


def enter(
    tables: Tables,
    context: ApplyContext,
    history: History,
    bookings: list[PastBooking],
    meetings: Mapping[str, ImportedMeeting],
) -> None:
    """Store past bookings that were verified to be new and free. `ArchiveMark.imports` is incremented even if the list is empty."""
    archive = tables.archive
    secret = blake2s(archive.mark.seed + history.entropy).digest()
    archive.mark = replace(archive.mark, seed=blake2s(secret).digest(), imports=archive.mark.imports + 1)
    for past in bookings:
        booking = Booking(
            past.booking_id, past.space_id, past.seat_id, owner_of(tables, past, tables.now_ms), past.start_cell, past.end_cell,
            "confirmed", past.created_at_ms, 0, context.revision,
        )  # fmt: skip
        tables.past.backdate_seat(past.space_id, past.seat_id, past.start_cell)
        details = None
        if booking.user_id != ERASED and (past.guest or past.note):
            details = BookingDetails(booking.id, past.note, past.guest, is_history=bool(past.guest))
        context.work += EVENT_WORK
        if booking.id in meetings and keeps_attendees(tables, past, tables.now_ms):
            _keep(tables, booking, details)
            rooms.enter(tables, context, booking, meetings[booking.id])
        elif past.end_cell * CELL_MS + ARCHIVE_AFTER_MS > tables.now_ms or sweep.is_needed(tables, booking):
            _keep(tables, booking, details)
        else:
            sweep.archive_directly(tables, booking, details, secret)


def owner_of(tables: Tables, past: PastBooking, now_ms: int) -> str:
    """Return the `user_id` to store for an imported booking: ERASED if it is anonymous or its retention period has passed."""
    rules = tables.spaces.rules.get(past.space_id)
    if (
        rules is not None
        and rules.keep_history_months
        and past.end_cell < sweep.cutoff_cell(now_ms, rules.keep_history_months)
    ):
        return ERASED
    return past.user_id or (
        GUEST if past.guest and past.end_cell * CELL_MS + GUEST_KEPT_MS > now_ms else ERASED
    )


def keeps_attendees(tables: Tables, past: PastBooking, now_ms: int) -> bool:
    """Return whether to store the attendees of an imported booking. They are dropped if their retention period has passed."""
    return past.end_cell * CELL_MS + GUEST_KEPT_MS > now_ms and owner_of(tables, past, now_ms) != ERASED


def _keep(tables: Tables, booking: Booking, details: BookingDetails | None) -> None:
    days = tables.occupancy.seat(booking.space_id, booking.seat_id)
    claimed = days is not None and tables.occupancy.claim(days, booking.start_cell, booking.end_cell)
    assert claimed, "validation found the seat free"
    tables.bookings.add(booking)
    if details is not None:
        tables.bookings.put_details(details)
        tables.bookings.keep_guest(booking.id, booking.end_cell * CELL_MS)
