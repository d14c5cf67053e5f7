"""The records that the replicated state is made of.

Every record is immutable: a change replaces the record in its table. That is what makes a frozen
view of the state cheap (see `frozen_view.py`), and lets an idempotent answer keep the record it gave.

Time of day is counted in **cells** of five minutes since the Unix epoch, UTC: cell = epoch seconds / 300.
Instants that are not about occupancy are milliseconds since the epoch (`_ms`). A **revision** is
`"index.position"`: the log index of the entry that made the change and the place of the change within that
entry.
"""

from __future__ import annotations

from typing import Literal

from msgspec import Struct

CELL_SECONDS = 300
CELL_MS = CELL_SECONDS * 1000
CELL_MINUTES = CELL_SECONDS // 60
CELLS_PER_DAY = 86_400 // CELL_SECONDS

# Instead of a hash: nobody can log in before an administrator has reset the password.
NO_PASSWORD = "!"  # noqa: S105 - it is none
ERASED = "erased"  # replaces the user id of an erased account; real ids are UUIDs, so it cannot clash
GUEST = "guest"  # the user id of bookings that staff makes for people without an account
NOBODY = frozenset((ERASED, GUEST))

Role = Literal["user", "admin"]
BookingStatus = Literal["confirmed", "cancelled", "released", "requested", "declined"]
LIVE: tuple[BookingStatus, ...] = ("confirmed", "requested")  # the seat is taken
ShownTo = Literal["", "groups", "everybody"]
StepKind = Literal[
    "confirmed", "promoted", "moved", "checked-in", "cancelled", "released", "requested", "declined"
]


class Record(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """Base of log and snapshot records: an array of exactly its fields. Each subclass repeats `frozen`, for mypy."""


class Seat(Record, frozen=True):
    """One desk of a space. `label` is what people read on the desk."""

    id: str
    label: str


class Space(Record, frozen=True, tag="space"):
    """A coworking. Opening hours are minutes after local midnight; `closes_minutes` may be 1440 (24:00)."""

    id: str
    name: str
    timezone: str
    opens_minutes: int
    closes_minutes: int
    slot_minutes: int
    seats: tuple[Seat, ...]
    revision: str

    @property
    def slot_cells(self) -> int:
        """Length of one slot in cells."""
        return self.slot_minutes * 60 // CELL_SECONDS


class User(Record, frozen=True, tag="user"):
    """A registered person. `login_key` is the canonical form that is unique; `password_hash` is an argon2
    string.
    """

    id: str
    login: str
    login_key: str
    password_hash: str
    role: Role
    created_at_ms: int
    revision: str


class AccountStatus(Record, frozen=True):
    """An account's status: blocked since (0: is not), whether the password is a one-time one, and what ends with time.

    `reset_at_ms`: when that password was made. Devices that were known before `strange_before_ms` count as unknown.
    `groups`: the ids of the groups that the user is in, `staff_of`: those of the spaces whose front desk they tend, both in order.
    """

    user_id: str
    blocked_at_ms: int = 0
    must_change: bool = False
    revision: str = ""
    reset_at_ms: int = 0
    strange_before_ms: int = 0
    groups: tuple[str, ...] = ()
    staff_of: tuple[str, ...] = ()


class Device(Record, frozen=True):
    """A browser that receives notifications about a user's bookings (Web Push). `endpoint` is its push service URL, `public_key` and
    `auth` are what they are encrypted with, `kid` names the line of the members' secret that signs them. It receives the events after
    `revision`.
    """

    id: str
    endpoint: str
    public_key: str
    auth: str
    language: Literal["ru", "en"]
    kid: str
    revision: str = ""


class OwnChoices(Record, frozen=True):
    """A user's preferences: the seats that they like, each as (space, seat), and who may book for them, both in their order;
    who sees where they sit: nobody, who is in a group with them, or everybody with an account; of whose bookings they want to hear; and which
    browsers notify them, oldest first.
    """

    user_id: str
    favourites: tuple[tuple[str, str], ...] = ()
    deputies: tuple[str, ...] = ()
    shown_to: ShownTo = ""
    colleagues: tuple[str, ...] = ()
    devices: tuple[Device, ...] = ()


class Group(Record, frozen=True):
    """Users with exclusive or early access to some seats. A user's memberships are stored in their `AccountStatus`."""

    id: str
    name: str
    revision: str


class FactorProof(Record, frozen=True):
    """A second factor, as verified by a node.

    `counter` is the time step of an app's code, the log index at which a challenge was made, or when an operator made a code, in ms.
    """

    method: Literal["totp", "passkey", "recovery-code", "operator-code"]
    factor_id: str = ""
    counter: int = 0
    sign_count: int = 0
    code_hash: bytes = b""


class LoginFailures(Record, frozen=True):
    """Log-ins that failed under a throttle key (`login_throttle.py`)."""

    key: str
    count: int
    last_ms: int


class Session(Record, frozen=True, tag="session"):
    """One log-in. `generation` counts rotations of the refresh token; a token of an older one is a reuse."""

    id: str
    user_id: str
    generation: int
    created_at_ms: int
    rotated_at_ms: int
    expires_at_ms: int
    revision: str


class Booking(Record, frozen=True, tag="booking"):
    """A seat taken by a user for the half-open range of cells `[start_cell, end_cell)`."""

    id: str
    space_id: str
    seat_id: str
    user_id: str
    start_cell: int
    end_cell: int
    status: BookingStatus
    created_at_ms: int
    cancelled_at_ms: int  # or released, or declined; 0 while it is live
    revision: str


class BookingDetails(Record, frozen=True):
    """A booking's free text: a note, and a guest's name, which is forgotten at `forget_at_ms` (0: no guest). Its user alone
    writes the `subject`, and nobody else is shown it.

    Stored apart from the booking, so that no event, outcome or webhook contains it.
    """

    booking_id: str
    note: str
    guest: str = ""
    forget_at_ms: int = 0
    subject: str = ""


class BookingChange(Record, frozen=True):
    """One line of a booking's history: what became of it, by whom and why, and the place that it has had since."""

    booking_id: str
    kind: StepKind
    at_ms: int
    by_user_id: str  # empty: time did it
    reason: str
    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int
    revision: str


class FullBooking(Booking, frozen=True, tag="full-booking"):
    """A booking that carries what the state keeps beside it, as an archived one does. For reads: never in the log or a snapshot."""

    details: BookingDetails | None
    steps: tuple[BookingChange, ...]


class Alternative(Record, frozen=True):
    """A free place to offer instead of a taken one."""

    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int


class ItemResult(Record, frozen=True):
    """The result of one item of a basket or series: a booking, or a refusal code with alternatives.

    `limit` is that of the policy which it goes beyond; 0: none. The fields after it are those of `spaces.Limit`.
    """

    code: str  # of `outcomes.Code`
    booking: Booking | None = None
    alternatives: tuple[Alternative, ...] = ()
    limit: int = 0
    until_ms: int = 0
    next_cell: int = 0
    left: int | None = None
    groups: tuple[str, ...] = ()


class BasketResult(Record, frozen=True, tag="together"):
    """The results of a basket's items, in order."""

    items: tuple[ItemResult, ...]


class SeriesResult(Record, frozen=True, tag="planned"):
    """The answer to a series: for each of its starts what became of it."""

    series_id: str
    starts: tuple[int, ...]
    items: tuple[ItemResult, ...]


class Series(Record, frozen=True, tag="series"):
    """Bookings that were made by one rule (RFC 5545, as it was asked for)."""

    id: str
    user_id: str
    rule: str
    booking_ids: tuple[str, ...]
    created_at_ms: int
    revision: str


class Imported(Record, frozen=True, tag="imported"):
    """The result of an import. `refused` holds the number and code of each rejected row; if there are any, nothing was imported."""

    added: int
    changed: int
    unchanged: int
    refused: tuple[tuple[int, str], ...] = ()


class CheckInRule(Record, frozen=True, tag="check-in"):
    """How long after a booking's start its seat is held without a check-in; 0: no limit."""

    space_id: str
    grace_minutes: int
    revision: str


class PendingCheckIn(Record, frozen=True):
    """A booking whose user has to check in before `due_ms`."""

    booking_id: str
    due_ms: int


class OpenRequest(Record, frozen=True):
    """A booking that staff has to approve before `due_ms`."""

    booking_id: str
    due_ms: int
