from __future__ import annotations

from typing import Literal

from msgspec import Struct

CELL_SECONDS = 300
CELL_MS = CELL_SECONDS * 1000
CELL_MINUTES = CELL_SECONDS // 60
CELLS_PER_DAY = 86400 // CELL_SECONDS
ERASED = "erased"
Role = Literal["user", "admin"]
BookingStatus = Literal["confirmed", "cancelled", "released"]
StepKind = Literal["confirmed", "promoted", "moved", "checked-in", "cancelled", "released"]


class Seat(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    id: str
    label: str


class Space(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="space"):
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
        return self.slot_minutes * 60 // CELL_SECONDS


class User(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="user"):
    id: str
    login: str
    login_key: str
    password_hash: str
    role: Role
    created_at_ms: int
    revision: str


class Standing(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    user_id: str
    blocked_at_ms: int = 0
    must_change: bool = False
    revision: str = ""


class Failures(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    key: str
    count: int
    last_ms: int


class Session(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="session"):
    id: str
    user_id: str
    generation: int
    created_at_ms: int
    rotated_at_ms: int
    expires_at_ms: int
    revision: str


class Booking(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="booking"):
    id: str
    space_id: str
    seat_id: str
    user_id: str
    start_cell: int
    end_cell: int
    status: BookingStatus
    created_at_ms: int
    cancelled_at_ms: int
    revision: str


class Step(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    booking_id: str
    kind: StepKind
    at_ms: int
    by_user_id: str
    reason: str
    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int
    revision: str


class Alternative(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int


class Placed(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    code: str
    booking: Booking | None = None
    alternatives: tuple[Alternative, ...] = ()


class Together(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="together"):
    items: tuple[Placed, ...]


class TogetherLimited(
    Together, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="together-limited"
):
    limits: tuple[int, ...]


class Planned(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="planned"):
    series_id: str
    starts: tuple[int, ...]
    items: tuple[Placed, ...]


class PlannedLimited(
    Planned, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="planned-limited"
):
    limits: tuple[int, ...]


class Series(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="series"):
    id: str
    user_id: str
    rule: str
    booking_ids: tuple[str, ...]
    created_at_ms: int
    revision: str


class CheckInRule(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="check-in"):
    space_id: str
    grace_minutes: int
    revision: str


class Expected(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    booking_id: str
    due_ms: int
