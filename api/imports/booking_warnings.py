"""Warns about data in a booking row that the import does not store: extra names, and changes to an existing booking."""

from deskraft.api.core.local_time import instant_of_ms, zone_of
from deskraft.api.imports import attendees
from deskraft.api.imports.directory import Directory
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.errors import shortened
from deskraft.api.imports.reader.table import Row, tidy
from deskraft.statemachine.accounts.users.model import ERASED, User
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms.model import Invitee
from deskraft.statemachine.booking.rooms.rules import identity_of
from deskraft.statemachine.state import State

NAME_FIELDS = ("login", "email", "who", "guest", "creator")
NOT_CHANGED = "the booking exists already, and an import does not change it"


def check_names(
    state: State, row: Row, directory: Directory, ledger: Ledger, user: User | None, guest: str
) -> None:
    """Warn about cells that name a person other than the booking's owner, and about a guest name that gets truncated."""
    if user is not None:
        ledger.check_holder(state, row, user)
    for name in filter(row.get, NAME_FIELDS):
        text = row.get(name)
        names_user = user is not None and (
            text == user.display_name or (name != "guest" and directory.user(state, text) is user)
        )
        if guest and text != guest and text.startswith(guest):
            ledger.warn(
                row,
                name,
                "name-shortened",
                f"the guest's name is stored without its end, {shortened(text[len(guest) :])!r}",
                guest,
            )
        elif text != guest and not names_user:
            ledger.ignore(row, name)


def has_other_note(state: State, stored: Booking, note: str) -> bool:
    """Return whether the row's note differs from the stored note. Always False for an anonymised booking, which stores no note."""
    details = state.bookings.details_of(stored)
    return stored.user_id != ERASED and note != tidy(details.note if details else "")


def check_corrections(
    state: State, row: Row, directory: Directory, ledger: Ledger, stored: Booking, note: str
) -> None:
    """Warn where a row differs from the existing booking that it matches. Raises `LineError`."""
    ledger.match_metadata(id=stored.id, checked_in="yes" if is_checked_in(state, stored) else "no")
    created = instant_of_ms(stored.created_at_ms, zone_of(state.spaces.by_id[stored.space_id].timezone))
    if row.get("created") != created.isoformat():
        ledger.ignore(row, "created")
    columns = [name for name in ("note", "description") if name in row.cells]
    if columns and has_other_note(state, stored, note):
        ledger.warn(
            row,
            columns[0],
            "booking-not-changed",
            f"{NOT_CHANGED}: its note is not {shortened(note)!r}",
            note,
        )
    if attendees.COLUMN in row.cells and _has_other_attendees(state, row, directory, ledger, stored):
        detail = f"{NOT_CHANGED}: its attendees are not {shortened(row.get(attendees.COLUMN))!r}"
        ledger.warn(row, attendees.COLUMN, "booking-not-changed", detail)


def _has_other_attendees(
    state: State, row: Row, directory: Directory, ledger: Ledger, stored: Booking
) -> bool:
    if row.get(attendees.COLUMN) == (attendees.cell_of(state, stored.id) or ""):
        return False
    is_room = state.spaces.is_room(stored.space_id, stored.seat_id)
    listed = attendees.read(state, row, directory, ledger, stored.id, stored.user_id, is_room=is_room)
    meeting = state.meetings.by_booking.get(stored.id)
    row_attendees = (
        {(identity_of(invitee), at in listed.declined) for at, invitee in enumerate(listed.invitees)}
        if listed
        else set()
    )
    return row_attendees != {
        (identity_of(Invitee(attendee.user_id, attendee.name, attendee.email)), attendee.status == "declined")
        for attendee in (meeting.attendees if meeting else ())
    }
