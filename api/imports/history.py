"""Parses rows of past bookings that are imported as history. They do not have to fit the current slots or opening hours."""

from contextlib import suppress
from datetime import datetime, timedelta

from deskraft.api.auth.person_lookup import people_named
from deskraft.api.core.local_time import zone_of
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.imports.booking_warnings import NAME_FIELDS, check_corrections, check_names
from deskraft.api.imports.bookings import (
    cell_of,
    end_cell_of,
    is_skipped_as_changed,
    note_of,
    owner_of,
    stored_booking,
)
from deskraft.api.imports.directory import Directory
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.table import Row
from deskraft.api.imports.reader.times import Clock
from deskraft.api.imports.stored_places import local_text
from deskraft.statemachine.accounts.users.model import ERASED, User
from deskraft.statemachine.imports import past_bookings
from deskraft.statemachine.imports.model import PastBooking
from deskraft.statemachine.limits import MAX_BOOKING_CELLS, MAX_GUEST_CHARS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Space, seat_name
from deskraft.statemachine.state import State


def past_booking(
    state: State, row: Row, directory: Directory, starts: datetime, ledger: Ledger, now_ms: int
) -> tuple[PastBooking, bool] | None:
    """Return the row's past booking and whether the state already contains it, or None if the row is skipped.

    A row that names no person becomes an anonymous booking. Raises `LineError`.
    """
    space = directory.space(state, row)
    start_cell = cell_of(space, row, "starts", starts)
    end_cell = end_cell_of(space, row, starts)
    if end_cell <= start_cell:
        raise row.error("ends", "ends-before-start", "the end must be after the start")
    if end_cell - start_cell > MAX_BOOKING_CELLS:
        days = str(MAX_BOOKING_CELLS // CELLS_PER_DAY)
        raise row.error("ends", "booking-too-long", f"a booking can last at most {days} days: split it", days)
    seat_id = directory.seat_id(state, space, row, row.get("seat"))
    if seat_id is None:
        raise row.error("seat", "unknown-seat", f"{space.id} has no seat {row.get('seat')[:100]}")
    user, guest = _past_owner(state, row, directory, ledger)
    past = PastBooking(
        uuid7(now_ms), space.id, seat_id, start_cell, end_cell, _created_at_ms(space, row, start_cell * CELL_MS),
        user.id if user else "", guest, note_of(row, ledger),
    )  # fmt: skip
    check_names(state, row, directory, ledger, user, guest)
    stored = stored_booking(state, seat_name(space.id, seat_id), start_cell, end_cell, user, row)
    is_there = stored is not None or past_bookings.is_there(state, past)
    place = space.id, seat_id, start_cell, end_cell
    if not is_there and is_skipped_as_changed(state, row, directory, ledger, place, user):
        return None
    if stored is not None:
        check_corrections(state, row, directory, ledger, stored, past.note)
    else:
        if user is None and not row.get("guest") and len(people_named(state, guest)) > 1:
            ledger.omissions.add("namesake-as-guest", row.line, guest)
        ledger.match_metadata(checked_in="no")
        if past.created_at_ms == start_cell * CELL_MS:
            ledger.ignore(row, "created")
    return past, is_there


def _past_owner(state: State, row: Row, directory: Directory, ledger: Ledger) -> tuple[User | None, str]:
    """Return the row's user or guest. An unknown login becomes a guest, because a staff list gives leavers no account."""
    if not any(map(row.get, NAME_FIELDS)):
        return None, ""
    login = row.get("login")
    if login and directory.holder(state, row) is None:
        ledger.omissions.add("login-as-guest", row.line, login, row.table.heading("login"))
        return None, login[:MAX_GUEST_CHARS].rstrip()
    return owner_of(state, row, directory)


def is_anonymised(state: State, past: PastBooking, now_ms: int) -> bool:
    """Return whether the booking names a user or guest but is too old to be stored with that name."""
    return bool(past.user_id or past.guest) and past_bookings.owner_of(state, past, now_ms) == ERASED


def values_of(state: State, past: PastBooking, now_ms: int) -> dict[str, str]:
    """Return the fields of a past booking as they would be stored, for the import preview."""
    space = state.spaces.by_id.get(past.space_id)
    values = {"space": past.space_id, "seat": past.seat_id}
    if space is not None:
        values |= {"starts": local_text(space, past.start_cell), "ends": local_text(space, past.end_cell)}
    if past_bookings.owner_of(state, past, now_ms) != ERASED:
        user = state.accounts.users.get(past.user_id)
        values |= {"login": user.login if user else "", "guest": past.guest, "note": past.note}
    return {name: text for name, text in values.items() if text}


def _created_at_ms(space: Space, row: Row, start_ms: int) -> int:
    """Return the row's creation time, which reports use for lead times. Fall back to `start_ms` if it is missing, invalid or
    not before the start.
    """
    with suppress(LineError, OverflowError):
        day, clock = row.when("created")
        if day is not None:
            created = (clock or Clock(timedelta())).on(day)
            created_ms = int(
                created.replace(tzinfo=created.tzinfo or zone_of(space.timezone)).timestamp() * 1000
            )
            return created_ms if 0 < created_ms < start_ms else start_ms
    return start_ms
