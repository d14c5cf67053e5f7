"""The state machine's commands as stored in the log, named in the imperative.

A log entry is a `Batch`: the leader's time stamp and the envelopes that were waiting. An `Envelope` wraps one
command with what makes it happen once (`scope`, `key`, `fingerprint`), in time (`deadline_ms`), and on whose
behalf (`session_id`). Everything that needs chance, a clock, a time zone or a password hasher has been
resolved before the command is made: identifiers, hashes and the grid of the day travel inside it.

Unknown fields are refused: members that read one entry differently would diverge. A new field or command waits until all members know it
(`versions.SINCE`).
"""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta

from deskraft.statemachine.commands.accounts import PeopleCommand
from deskraft.statemachine.commands.delivery import OutboxCommand
from deskraft.statemachine.limits import MAX_STAMP_MS
from deskraft.statemachine.records import FactorProof, Record, Role, Seat
from deskraft.statemachine.records.access_tokens import (
    AddServiceAccount,
    MakeToken,
    NoteTokenUse,
    RemoveServiceAccount,
    RevokeToken,
)
from deskraft.statemachine.records.archive import GiveUpSegment
from deskraft.statemachine.records.backups import ScheduleBackups, SeedBackups
from deskraft.statemachine.records.calendar_feed import CloseCalendar, OpenCalendar
from deskraft.statemachine.records.cluster_flags import RequirePeerTls
from deskraft.statemachine.records.factors import FactorCommand
from deskraft.statemachine.records.key_ring import KeyCommand
from deskraft.statemachine.records.kiosks import AddKiosk, RemoveKiosk
from deskraft.statemachine.records.mail_texts import PutMailText
from deskraft.statemachine.records.password_recovery import AskReset, FinishReset
from deskraft.statemachine.records.pictures import PutPicture, RemovePicture
from deskraft.statemachine.records.registration import (
    AskToRegister,
    DeleteAccount,
    Invite,
    SetRegistration,
    WithdrawInvitation,
)
from deskraft.statemachine.records.seat_fields import Condition
from deskraft.statemachine.records.security_log import DisownRecord, NoteFailures, Origin
from deskraft.statemachine.records.spaces import Attribute, OnAffected, SeatDetails, SpaceRules
from deskraft.statemachine.records.sso import SsoCommand
from deskraft.statemachine.versions import VERSION, HoldUpgrades, RaiseVersion, encode

KEEP_CLIENT_KEY_MS = 24 * 3600 * 1000  # an Idempotency-Key given by a client
KEEP_NODE_KEY_MS = 15_000  # a key made by a node for its own retries; longer than any deadline it sets


class NewSpace(Record, frozen=True):
    """A space as an administrator describes it; it has no revision yet."""

    id: str
    name: str
    timezone: str
    opens_minutes: int
    closes_minutes: int
    slot_minutes: int
    seats: tuple[Seat, ...]


class BirthCluster(Record, frozen=True, tag=1):
    """Applied once, when the cluster is born: the administrator and the first spaces."""

    admin_id: str
    admin_login: str
    admin_login_key: str
    admin_password_hash: str
    spaces: tuple[NewSpace, ...]


class RegisterUser(Record, frozen=True, tag=2):
    """Refused with `login-taken` when `login_key` is in use. `invitation` is the hash of its secret; empty: no invitation."""

    user_id: str
    login: str
    login_key: str
    password_hash: str
    role: Role = "user"
    invitation: bytes = b""
    network: str = ""  # a keyed hash, where registrations are counted


class OpenSession(Record, frozen=True, tag=3):
    """Log in. The password was verified outside against `verified_hash`; refused with `credentials-changed`
    when that is no longer the user's hash. A non-empty `new_hash` replaces it (rehash with newer parameters).
    The failed log-ins under the keys of `forget` are forgotten.
    """

    session_id: str
    user_id: str
    verified_hash: str
    new_hash: str
    lifetime_ms: int
    forget: tuple[str, ...] = ()
    proof: FactorProof | None = None


class RotateSession(Record, frozen=True, tag=4):
    """Exchange a refresh token. A generation older than the session's ends the session (`refresh-reused`)."""

    target_session_id: str
    generation: int
    lifetime_ms: int


class CloseSession(Record, frozen=True, tag=5):
    """Log out the envelope's own session."""


class DayGrid(Record, frozen=True):
    """The bookable slots around a request, in UTC, resolved from the space's rules of `rules_revision`.

    `windows` are `(start_cell, slot_count)` in rising order; a window that begins where the one before ends
    continues it (a space open around the clock). `week` (from Monday) and `month` are those of the space's calendar in which the request begins,
    as half-open ranges of cells.
    """

    rules_revision: str
    slot_cells: int
    windows: tuple[tuple[int, int], ...]
    week: tuple[int, int] = (0, 0)
    month: tuple[int, int] = (0, 0)


class BookSeat(Record, frozen=True, tag=6):
    """Take `slots` consecutive slots of a seat from `start_cell` for the session's user."""

    booking_id: str
    space_id: str
    seat_id: str
    start_cell: int
    slots: int
    grid: DayGrid


class BookFor(Record, frozen=True, tag=39):
    """Take a place with a note, for another user or for a guest by name; both empty: for the session's user.

    `here`: the caller is at the seat, so the slot may have begun. A `subject` is for a booking of one's own.
    """

    user_id: str
    guest: str
    note: str
    want: BookSeat
    here: bool = False
    subject: str = ""


class CancelBooking(Record, frozen=True, tag=7):
    """Cancel one's own booking (an administrator: any). Cancelling twice gives the same outcome.

    The history keeps the reason. With a revision, refused with `booking-changed` when the booking has another one by now.
    """

    booking_id: str
    reason: str = ""
    revision: str = ""


class BookTogether(Record, frozen=True, tag=30):
    """Take several places for the session's user, all of them or none."""

    items: tuple[BookSeat, ...]


class MoveBooking(Record, frozen=True, tag=31):
    """Give the booking `want.booking_id` the place of `want`. What the request left open was taken from the record of
    `from_revision`; refused with `booking-changed` when the booking has another one by now.
    """

    from_revision: str
    want: BookSeat


class ChangeConsent(Record, frozen=True):
    """What to do with the accepted bookings that a change affects. `token` identifies the list that the caller saw (empty: none); if the
    list differs, the change is refused.
    """

    token: str
    then: OnAffected
    reason: str


class CreateSpace(Record, frozen=True, tag=8):
    """A new coworking. For administrators, as all that changes spaces and seats."""

    space: NewSpace


class ReviseSpace(Record, frozen=True, tag=9):
    """A space's new settings, except its seats, computed from its revision `base_revision`.

    `closing` is the time that is open before the change and not after it, as ranges of cells up to `until_cell`. `windows` are the
    slots after it, `(start_cell, slot_count)` in rising order, of the days with waitlist entries.
    """

    space_id: str
    base_revision: str
    name: str
    timezone: str
    slot_minutes: int
    rules: SpaceRules
    closing: tuple[tuple[int, int], ...]
    until_cell: int
    consent: ChangeConsent
    windows: tuple[tuple[int, int], ...] = ()


class PutSeat(Record, frozen=True, tag=10):
    """A new seat, or how a known one is from now on, worked out from the space's revision `base_revision`."""

    base_revision: str
    new: bool
    details: SeatDetails
    consent: ChangeConsent


class SeatsOfSpace(Record, frozen=True):
    """Seats of a space as they are from now on, worked out from its revision `base_revision`."""

    space_id: str
    base_revision: str
    seats: tuple[SeatDetails, ...]


class ImportSeats(Record, frozen=True, tag=81):
    """Add seats and update the details of existing ones, atomically. Never affects a booking."""

    spaces: tuple[SeatsOfSpace, ...]


class ImportBookings(Record, frozen=True, tag=82):
    """Enter all of these bookings, or none. One that there is already stays as it is."""

    items: tuple[BookFor, ...]


class BookSeries(Record, frozen=True, tag=33):
    """Take a place on each of several days for the session's user; `whole`: all of them or none, otherwise what is free.
    `rule` is what they were made from, to be shown.
    """

    series_id: str
    rule: str
    whole: bool
    items: tuple[BookSeat, ...]


class CancelSeries(Record, frozen=True, tag=34):
    """Cancel the bookings of a series that have not begun; with `from_booking_id`, only that one and later ones."""

    series_id: str
    from_booking_id: str
    reason: str


class MoveSeries(Record, frozen=True, tag=41):
    """Move bookings of a series, each by its own command; one whose target is unavailable stays."""

    series_id: str
    moves: tuple[MoveBooking, ...]


class GiveUpDays(Record, frozen=True, tag=42):
    """Give up all that begins on some days: one's bookings and one's places in lines. `ranges` are those days in each space, by its clocks, as
    `(space id, first cell, end cell)`.
    """

    ranges: tuple[tuple[str, int, int], ...]
    reason: str


class SetCheckIn(Record, frozen=True, tag=37):
    """Whether those who book in a space have to check in, and how long their seats are kept; 0: they have not."""

    space_id: str
    grace_minutes: int


class CheckIn(Record, frozen=True, tag=38):
    """Check in to a booking."""

    booking_id: str


class WriteNote(Record, frozen=True, tag=74):
    """Write on a booking, instead of what is there; empty: nothing; None: leave it. The `subject` is for its user alone."""

    booking_id: str
    note: str | None
    subject: str | None = None


class AnswerRequest(Record, frozen=True, tag=76):
    """Approve a booking that waits for it, or decline it; the history keeps the reason. For the staff of its space."""

    booking_id: str
    approved: bool
    reason: str = ""


class JoinWaitlist(Record, frozen=True, tag=35):
    """Wait for a place; when `want.seat_id` is empty, of any seat that has all `attributes` and meets all `conditions`. `want.booking_id`
    is for the booking that may come of it.
    """

    waiter_id: str
    want: BookSeat
    attributes: tuple[Attribute, ...] = ()
    conditions: tuple[Condition, ...] = ()


class LeaveWaitlist(Record, frozen=True, tag=36):
    """Wait no longer."""

    waiter_id: str


Command = (
    BirthCluster
    | RegisterUser
    | OpenSession
    | RotateSession
    | CloseSession
    | BookSeat
    | BookFor
    | CancelBooking
    | CreateSpace
    | ReviseSpace
    | PutSeat
    | BookTogether
    | MoveBooking
    | BookSeries
    | CancelSeries
    | MoveSeries
    | GiveUpDays
    | JoinWaitlist
    | LeaveWaitlist
    | SetCheckIn
    | CheckIn
    | WriteNote
    | AnswerRequest
    | ImportSeats
    | ImportBookings
    | PeopleCommand
    | SetRegistration
    | Invite
    | WithdrawInvitation
    | AskToRegister
    | NoteFailures
    | DisownRecord
    | DeleteAccount
    | FactorCommand
    | AskReset
    | FinishReset
    | SsoCommand
    | MakeToken
    | RevokeToken
    | NoteTokenUse
    | AddServiceAccount
    | RemoveServiceAccount
    | KeyCommand
    | OpenCalendar
    | CloseCalendar
    | AddKiosk
    | RemoveKiosk
    | PutMailText
    | PutPicture
    | RemovePicture
    | OutboxCommand
    | RaiseVersion
    | HoldUpgrades
    | GiveUpSegment
    | RequirePeerTls
    | SeedBackups
    | ScheduleBackups
)


class Envelope(Record, frozen=True):
    """One command with its request metadata.

    `request_id` is unique per request and only pairs it with its outcome on the node that received it. `scope` is the namespace of the
    idempotency key: a user id, or `"login:…"` before authentication. `session_id` is empty for commands that need no log-in.
    `fingerprint` is empty for a key that a node made.
    """

    request_id: int
    scope: str
    key: str
    fingerprint: bytes
    keep_ms: int
    deadline_ms: int
    session_id: str
    command: Command


class AttributedEnvelope(Envelope, frozen=True):
    """With where the request came from, for the security log. A type of its own, so that the envelope of a booking stays as it is."""

    origin: Origin


def attributed(envelope: Envelope, origin: Origin | None) -> Envelope:
    """The envelope with its origin, if it has one."""
    if origin is None:
        return envelope
    return AttributedEnvelope(**msgspec.structs.asdict(envelope), origin=origin)


class Batch(Record, frozen=True):
    """One log entry: the leader's stamp and the encoded envelopes, in order.

    Each envelope is a byte string of its own, so that a bad one spoils neither the framing nor the meaning of
    its neighbours.
    """

    stamp_ms: Annotated[int, Meta(ge=0, le=MAX_STAMP_MS)]
    envelopes: list[bytes]


_encoder = msgspec.msgpack.Encoder()
_envelope_decoder = msgspec.msgpack.Decoder(Envelope)
_attributed_decoder = msgspec.msgpack.Decoder(AttributedEnvelope)
_batch_decoder = msgspec.msgpack.Decoder(Batch)


def encode_envelope(envelope: Envelope, version: int = VERSION) -> bytes:
    """Bytes of an envelope, as forwarded between nodes and kept in the log of a cluster that works by that version."""
    return encode(envelope, version)


def decode_envelope(data: bytes | memoryview) -> Envelope:
    """Inverse of `encode_envelope`. Raises ValueError (`msgspec.DecodeError`, or UnicodeDecodeError for bad
    text).
    """
    try:
        return _envelope_decoder.decode(data)
    except msgspec.ValidationError:
        return _attributed_decoder.decode(data)


def encode_batch(stamp_ms: int, envelopes: list[bytes]) -> bytes:
    """Bytes of one log entry from envelopes that are already encoded."""
    return _encoder.encode(Batch(stamp_ms, envelopes))


def decode_batch(payload: bytes) -> Batch:
    """Inverse of `encode_batch`. Raises ValueError (`msgspec.DecodeError`, or UnicodeDecodeError for bad
    text).
    """
    return _batch_decoder.decode(payload)
