"""Compares imported bookings and fixed desks with the stored ones that they collide with.

An import only adds. So a corrected row would leave its person with both the stored seat and the new one.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

from deskraft.api.core.local_time import zone_of
from deskraft.api.core.views.assignments import date_text
from deskraft.api.core.views.seat_holders import with_pending_changes
from deskraft.api.imports.former_places import Place, StoredBookings
from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.table import Row, Table
from deskraft.statemachine.booking.assignments import days
from deskraft.statemachine.booking.assignments.admission import promised_part
from deskraft.statemachine.booking.assignments.model import Assignment, NewAssignment
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.limits import MAX_BOOKING_CELLS
from deskraft.statemachine.record import CELL_MS, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space, seat_name
from deskraft.statemachine.state import State
from deskraft.wire.problems import LineView
from deskraft.wire.tables import KEEP_BOTH

QUESTION = "second-desk"


@dataclass
class SecondDesks:
    """The stored desks and rooms that rows would double, and those that the file itself lists, by id."""

    doubled: dict[str, LineError] = field(default_factory=dict)
    listed: set[str] = field(default_factory=set)

    def add(self, row: Row, stored_id: str, description: str) -> None:
        """Record that the row's person already has this seat at the same time."""
        if stored_id not in self.doubled:
            detail = f"this person already has a seat then, which an import does not replace: {description}"
            self.doubled[stored_id] = row.error("seat", "second-desk", detail, description)

    def extend(self, later: SecondDesks) -> None:
        """Merge the findings of a later batch of rows."""
        for stored_id, error in later.doubled.items():
            self.doubled.setdefault(stored_id, error)
        self.listed |= later.listed

    def questions(self, table: Table) -> list[LineView]:
        """Return the file's one question, unless it is answered or no desk is doubled."""
        errors = [error for stored_id, error in self.doubled.items() if stored_id not in self.listed]
        if not errors or table.options.answers.get(QUESTION) == KEEP_BOTH:
            return []
        first = errors[0].asking(QUESTION, KEEP_BOTH)
        if len(errors) > 1:
            first.detail += f", and {len(errors) - 1} more"
        first.detail += ". Cancel or end the stored ones first, or keep both"
        return [first.view()]


def check_booking(state: State, row: Row, place: Place, now_ms: int) -> None:
    """Raise `LineError` if a new booking at this place would move a stored one, or collide with one."""
    space_id, seat_id, start_cell, end_cell = place
    original = state.bookings.by_id.get(row.metadata.get("id", ""))
    if original and _is_live_elsewhere(original, place, now_ms):
        description = booking_text(state, original)
        detail = (
            f"the booking with this id is stored as {description}, and an import moves no booking: "
            "move it on the page, or clear the id to add another"
        )
        raise row.error("", "booking-not-moved", detail, description)
    by_day = state.bookings.live_by_seat.get(seat_name(space_id, seat_id), {})
    start_days = days_of(start_cell - MAX_BOOKING_CELLS, end_cell)
    by_id = state.bookings.by_id
    of_seat = [by_id[booking_id] for day in start_days for booking_id in by_day.get(day, ())]
    for booking in _overlapping(
        with_pending_changes(state, space_id, seat_id, of_seat), start_cell, end_cell
    ):
        raise taken_error(state, row, booking)


def doubled_bookings(
    state: State, stored: StoredBookings, user_id: str, name: str, place: Place
) -> list[Booking]:
    """Return the bookings of a seat of the same kind that the member, or a guest of this name, has then."""
    space_id, seat_id, start_cell, end_cell = place
    ids: list[str] = []
    for day in days_of(start_cell, end_cell):
        ids += state.bookings.live_on(user_id, day)
        ids += stored.ids_of_guest(name, day)
    bookings = list(filter(None, map(state.bookings.by_id.get, ids)))
    is_room = state.spaces.is_room(space_id, seat_id)
    return [
        booking
        for booking in _overlapping(bookings, start_cell, end_cell)
        if booking.status in LIVE and state.spaces.is_room(booking.space_id, booking.seat_id) == is_room
    ]


def check_assignment(
    state: State, row: Row, found: SecondDesks, new: NewAssignment, today: int, now_ms: int
) -> None:
    """Check a new fixed desk. Raises `LineError`."""
    store = state.assignments
    for stored in store.reaching(new.space_id, new.seat_id, now_ms // CELL_MS):
        if days.share_a_day(new, promised_part(state, stored), today):
            description = _assignment_text(state, stored)
            raise row.error(
                "seat", "seat-assigned", f"this is already a fixed desk: {description}", description
            )
    for stored in store.of_user(new.user_id):
        if not store.is_over(stored, now_ms) and days.share_a_day(new, stored, today):
            found.add(row, stored.id, _assignment_text(state, stored))


def taken_error(state: State, row: Row, booking: Booking) -> LineError:
    """Return the error for a row whose seat has this booking."""
    description = booking_text(state, booking)
    return row.error("seat", "seat-taken", f"the seat is taken by the booking {description}", description)


def local_text(space: Space, cell: int) -> str:
    """Format the start of a cell as "YYYY-MM-DD HH:MM" in the space's time zone."""
    return f"{datetime.fromtimestamp(cell * CELL_SECONDS, zone_of(space.timezone)):%Y-%m-%d %H:%M}"


def _is_live_elsewhere(booking: Booking, place: Place, now_ms: int) -> bool:
    if booking.status not in LIVE or booking.end_cell * CELL_MS <= now_ms:
        return False
    return (booking.space_id, booking.seat_id, booking.start_cell, booking.end_cell) != place


def _overlapping(bookings: list[Booking], start_cell: int, end_cell: int) -> Iterator[Booking]:
    return (
        booking for booking in bookings if booking.start_cell < end_cell and start_cell < booking.end_cell
    )


def booking_text(state: State, booking: Booking) -> str:
    space = state.spaces.by_id[booking.space_id]
    details = state.bookings.details_of(booking)
    person = details.guest if details and details.guest else _login(state, booking.user_id)
    ends = local_text(space, booking.end_cell).partition(" ")[2]
    return f"{_label(space, booking.seat_id)}, {local_text(space, booking.start_cell)}–{ends}, {person}"


def _assignment_text(state: State, assignment: Assignment) -> str:
    label = _label(state.spaces.by_id[assignment.space_id], assignment.seat_id)
    return f"{label}, {date_text(assignment.first_day)}, {_login(state, assignment.user_id)}"


def _label(space: Space, seat_id: str) -> str:
    return next((seat.label for seat in space.seats if seat.id == seat_id), seat_id)


def _login(state: State, user_id: str) -> str:
    user = state.accounts.users.get(user_id)
    return user.login if user else ""
