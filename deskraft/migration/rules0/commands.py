from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta, Struct

from deskraft.migration.rules0.feeds import CloseCalendar, OpenCalendar
from deskraft.migration.rules0.limits import MAX_STAMP_MS
from deskraft.migration.rules0.outbox_commands import OutboxCommand
from deskraft.migration.rules0.people_commands import PeopleCommand
from deskraft.migration.rules0.premises import SeatDetails, SpaceRules, Then
from deskraft.migration.rules0.records import Role, Seat

KEEP_CLIENT_KEY_MS = 24 * 3600 * 1000
KEEP_NODE_KEY_MS = 15000


class NewSpace(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    id: str
    name: str
    timezone: str
    opens_minutes: int
    closes_minutes: int
    slot_minutes: int
    seats: tuple[Seat, ...]


class BirthCluster(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=1):
    admin_id: str
    admin_login: str
    admin_login_key: str
    admin_password_hash: str
    spaces: tuple[NewSpace, ...]


class FoundCluster(BirthCluster, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=11):
    pass


class RegisterUser(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=2):
    user_id: str
    login: str
    login_key: str
    password_hash: str
    role: Role = "user"


class OpenSession(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=3):
    session_id: str
    user_id: str
    verified_hash: str
    new_hash: str
    lifetime_ms: int


class RotateSession(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=4):
    target_session_id: str
    generation: int
    lifetime_ms: int


class CloseSession(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=5):
    pass


class DayGrid(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    rules_revision: str
    slot_cells: int
    windows: tuple[tuple[int, int], ...]


class BookSeat(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=6):
    booking_id: str
    space_id: str
    seat_id: str
    start_cell: int
    slots: int
    grid: DayGrid


class CancelBooking(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=7):
    booking_id: str


class BookTogether(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=30):
    items: tuple[BookSeat, ...]


class MoveBooking(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=31):
    from_revision: str
    want: BookSeat


class CancelBookingBecause(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=32
):
    booking_id: str
    reason: str


class CancelUnchanged(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=80):
    booking_id: str
    reason: str
    revision: str


class Consent(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    token: str
    then: Then
    reason: str


class CreateSpace(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=8):
    space: NewSpace


class ReviseSpace(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=9):
    space_id: str
    base_revision: str
    name: str
    timezone: str
    slot_minutes: int
    rules: SpaceRules
    closing: tuple[tuple[int, int], ...]
    until_cell: int
    consent: Consent
    windows: tuple[tuple[int, int], ...] = ()


class PutSeat(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=10):
    base_revision: str
    new: bool
    details: SeatDetails
    consent: Consent


class BookSeries(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=33):
    series_id: str
    rule: str
    whole: bool
    items: tuple[BookSeat, ...]


class CancelSeries(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=34):
    series_id: str
    from_booking_id: str
    reason: str


class SetCheckIn(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=37):
    space_id: str
    grace_minutes: int


class CheckIn(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=38):
    booking_id: str


class JoinWaitlist(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=35):
    waiter_id: str
    want: BookSeat


class LeaveWaitlist(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=36):
    waiter_id: str


Command = (
    BirthCluster
    | FoundCluster
    | RegisterUser
    | OpenSession
    | RotateSession
    | CloseSession
    | BookSeat
    | CancelBooking
    | CreateSpace
    | ReviseSpace
    | PutSeat
    | BookTogether
    | MoveBooking
    | CancelBookingBecause
    | CancelUnchanged
    | BookSeries
    | CancelSeries
    | JoinWaitlist
    | LeaveWaitlist
    | SetCheckIn
    | CheckIn
    | PeopleCommand
    | OpenCalendar
    | CloseCalendar
    | OutboxCommand
)


class Envelope(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    request_id: int
    scope: str
    key: str
    fingerprint: bytes
    keep_ms: int
    deadline_ms: int
    session_id: str
    command: Command


class Batch(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    stamp_ms: Annotated[int, Meta(ge=0, le=MAX_STAMP_MS)]
    envelopes: list[bytes]


_envelope_decoder = msgspec.msgpack.Decoder(Envelope)
_batch_decoder = msgspec.msgpack.Decoder(Batch)


def decode_envelope(data: bytes | memoryview) -> Envelope:
    return _envelope_decoder.decode(data)


def decode_batch(payload: bytes) -> Batch:
    return _batch_decoder.decode(payload)
