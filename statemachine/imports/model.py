"""Imports of people, seats and bookings: records, commands and events."""

from deskraft.statemachine.accounts.departures.model import Leaving
from deskraft.statemachine.accounts.users.model import Listing
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.rooms.model import ImportedMeeting
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import SeatDetails, ZoneRenaming


class Imported(Record, frozen=True, tag="imported"):
    """The result of an import. `refused` holds the number and code of each rejected row; if there are any, nothing was imported."""

    added: int
    changed: int
    unchanged: int
    refused: tuple[tuple[int, str], ...] = ()
    left: int = 0  # Existing accounts that the import blocked.


class SeatsOfSpace(Record, frozen=True):
    """The new state of some seats of a space, computed from the space's revision `base_revision`.

    `ending` has the ids of the fixed desks whose end the administrator has confirmed.
    """

    space_id: str
    base_revision: str
    seats: tuple[SeatDetails, ...]
    renaming: ZoneRenaming | None = None
    ending: tuple[str, ...] = ()


class NewPerson(Record, frozen=True):
    """A person to import, who gets an account without a password. `groups` holds their group ids, sorted.

    With a `listing`, an existing account follows the row, and `user_id` must be that account's id. `address_from` is
    the id of an active account from which the list takes `address`, so that rows can swap addresses in any order.
    """

    user_id: str
    login: str
    login_key: str
    groups: tuple[str, ...] = ()
    blocked: bool = False
    display_name: str = ""
    address: str = ""
    listing: Listing | None = None
    address_from: str = ""
    leaving: Leaving | None = None  # None if the row leaves the last day alone.


class NewGroup(Record, frozen=True):
    """A group that an import creates, unless it exists."""

    id: str
    name: str


class HeldRow(Record, frozen=True):
    """A row of a staff list that waits for an administrator.

    - `key`, `question`: digests of the row's person and of its doubt, by which the next list recognises them.
    - `address`: the address in the row, which may belong to no account yet.
    - `user_ids`: the accounts that the row may mean.
    - `doubted_ids`: the accounts whose mailbox may be somebody else's by now.
    - `passed_on_ids`: those of `doubted_ids` whose address an applied row gives to somebody else. That pauses
      it.
    - `is_partial`: the row comes from a list without `sync`, so any list that corrects it ends its doubt.
    """

    key: str
    question: str
    line: int
    address: str
    user_ids: tuple[str, ...] = ()
    doubted_ids: tuple[str, ...] = ()
    passed_on_ids: tuple[str, ...] = ()
    is_partial: bool = False


class HeldRows(Record, frozen=True):
    """All rows that wait after an import. They replace the stored ones."""

    rows: tuple[HeldRow, ...]


class PastBooking(Record, frozen=True):
    """An imported booking that has already begun. It belongs to an account or a guest, or is anonymous."""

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
    """Past bookings to import, checked for overlaps with the archive when `ArchiveMark.imports` equalled `checked_at`.

    `entropy` salts their archive rows.
    """

    bookings: tuple[PastBooking, ...]
    checked_at: int
    entropy: bytes


class JobPart(Record, frozen=True):
    """Marks a command as one part of an import job that adds `rows` rows in total.

    The job gets one audit record, written by the first part that adds a row. `is_recorded` is true for the parts after that one.
    """

    rows: int
    is_recorded: bool


class ImportSeats(Record, frozen=True, tag=81):
    """Add seats and update the details of existing ones, atomically. Never affects a booking."""

    spaces: tuple[SeatsOfSpace, ...]


class ImportBookings(Record, frozen=True, tag=82):
    """Import all of these bookings, or none. A booking that already exists is left unchanged.

    Row numbers run through `items` and then through `history`. If `paid` is set, the bookings spend no passes.
    Otherwise only the bookings of `paid_ids` spend none.
    """

    items: tuple[BookFor, ...]
    history: History | None = None
    part: JobPart | None = None
    meetings: tuple[ImportedMeeting, ...] = ()
    paid: bool = False
    paid_ids: tuple[str, ...] = ()


class ImportPeople(Record, frozen=True, tag=80):
    """Create or update the accounts of these people atomically."""

    people: tuple[NewPerson, ...]
    part: JobPart | None = None
    groups: tuple[NewGroup, ...] = ()  # Each group is created when its first member is imported.
    held: HeldRows | None = None


class RowsHeld(Record, frozen=True, tag="rows-held"):
    """Rows of a staff list wait for an answer. Emitted for each administrator when a list brings a new doubt."""

    user_id: str
    waiting: int
    at_ms: int


class AdministratorDemoted(Record, frozen=True, tag="administrator-demoted"):
    """A staff list unblocked the administrator `admin_id` as a member. Emitted for each other administrator."""

    user_id: str
    admin_id: str
    at_ms: int


ImportCommand = ImportSeats | ImportBookings | ImportPeople
ImportEvent = RowsHeld | AdministratorDemoted
