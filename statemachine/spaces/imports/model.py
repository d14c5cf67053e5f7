"""Imports of people, seats and bookings: records and commands."""

from __future__ import annotations

from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.rooms.model import ImportedMeeting
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import SeatDetails


class Imported(Record, frozen=True, tag="imported"):
    """The result of an import. `refused` holds the number and code of each rejected row; if there are any, nothing was imported."""

    added: int
    changed: int
    unchanged: int
    refused: tuple[tuple[int, str], ...] = ()


class SeatsOfSpace(Record, frozen=True):
    """Seats of a space as they are from now on, worked out from its revision `base_revision`."""

    space_id: str
    base_revision: str
    seats: tuple[SeatDetails, ...]


class NewPerson(Record, frozen=True):
    """Somebody who gets an account without a password, and the ids of their groups in order."""

    user_id: str
    login: str
    login_key: str
    groups: tuple[str, ...] = ()
    blocked: bool = False
    display_name: str = ""
    address: str = ""


class NewGroup(Record, frozen=True):
    """A group that an import creates, unless it exists."""

    id: str
    name: str


class PastBooking(Record, frozen=True):
    """A booking that has begun, of an account, of a guest, or anonymous."""

    booking_id: str
    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int
    created_at_ms: int
    user_id: str = ""
    guest: str = ""
    note: str = ""


class History(Record, frozen=True):
    """Past bookings that overlapped no archived one when `ArchiveMark.imports` was `checked_at`. `entropy` salts their rows."""

    bookings: tuple[PastBooking, ...]
    checked_at: int
    entropy: bytes


class JobPart(Record, frozen=True):
    """Marks a command as a part of a job that is to add `rows`. The audit log gets one record, with the first part that adds any."""

    rows: int
    is_recorded: bool


class ImportSeats(Record, frozen=True, tag=81):
    """Add seats and update the details of existing ones, atomically. Never affects a booking."""

    spaces: tuple[SeatsOfSpace, ...]


class ImportBookings(Record, frozen=True, tag=82):
    """Enter all of these bookings, or none. One that there is already stays as it is. Rows are numbered through `items`, then `history`.

    `paid` bookings spend no passes.
    """

    items: tuple[BookFor, ...]
    history: History | None = None
    part: JobPart | None = None
    meetings: tuple[ImportedMeeting, ...] = ()
    paid: bool = False


class ImportPeople(Record, frozen=True, tag=80):
    """Create accounts for these people atomically. Of an existing account only the address changes, until its owner joins."""

    people: tuple[NewPerson, ...]
    part: JobPart | None = None
    groups: tuple[NewGroup, ...] = ()  # each is created with its first member


ImportCommand = ImportSeats | ImportBookings | ImportPeople
