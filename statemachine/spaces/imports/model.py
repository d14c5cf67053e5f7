"""Imports of people, seats and bookings: records and commands."""

from __future__ import annotations

from deskraft.statemachine.booking.front_desk.model import BookFor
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


class ImportSeats(Record, frozen=True, tag=81):
    """Add seats and update the details of existing ones, atomically. Never affects a booking."""

    spaces: tuple[SeatsOfSpace, ...]


class ImportBookings(Record, frozen=True, tag=82):
    """Enter all of these bookings, or none. One that there is already stays as it is."""

    items: tuple[BookFor, ...]


class ImportPeople(Record, frozen=True, tag=80):
    """Create accounts for these people atomically. Existing accounts are unchanged."""

    people: tuple[NewPerson, ...]


ImportCommand = ImportSeats | ImportBookings | ImportPeople
