from __future__ import annotations

from typing import Literal

from msgspec import Struct

DAYS_OF_WEEK = 7
Attribute = Literal["monitor", "window", "quiet", "accessible"]
Then = Literal["keep", "cancel"]


class Hours(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    opens_minutes: int
    closes_minutes: int

    @property
    def closed(self) -> bool:
        return self.opens_minutes >= self.closes_minutes


class SpecialDays(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    first_day: int
    last_day: int
    hours: Hours
    reason: str


class Policy(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    horizon_days: int = 0
    longest_minutes: int = 0
    live_bookings: int = 0
    daily_bookings: int = 0
    one_seat_at_a_time: bool = False
    cancel_cutoff_minutes: int = 0


NO_POLICY = Policy()


class SpaceRules(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="space-rules"
):
    space_id: str
    retired: bool = False
    week: tuple[Hours, ...] = ()
    special_days: tuple[SpecialDays, ...] = ()
    policy: Policy = NO_POLICY


class Outage(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    start_cell: int
    end_cell: int
    reason: str


class SeatDetails(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="seat"):
    space_id: str
    seat_id: str
    label: str
    zone: str = ""
    attributes: tuple[Attribute, ...] = ()
    x: int | None = None
    y: int | None = None
    retired: bool = False
    outages: tuple[Outage, ...] = ()


class SpaceChange(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="space-change"
):
    space_id: str
    seat_id: str
    revision: str
    affected: int
    cancelled: int


class Affected(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="affected"):
    count: int
    token: str


class Limit(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="limit"):
    value: int


def seat_name(space_id: str, seat_id: str) -> str:
    return f"{len(space_id)}:{space_id}{seat_id}"
