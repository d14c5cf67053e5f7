from __future__ import annotations

from typing import Literal

from msgspec import Struct

from deskraft.migration.rules0.records import Booking

SinkAct = Literal[
    "opened",
    "created",
    "revised",
    "rotated",
    "paused",
    "resumed",
    "disabled",
    "removed",
    "replayed",
    "dropped",
]


class SinkChanged(Struct, frozen=True, array_like=True, gc=False, tag="sink-changed"):
    sink_id: str
    what: SinkAct
    by_user_id: str
    at_ms: int


class NotificationsSet(Struct, frozen=True, array_like=True, gc=False, tag="notifications-set"):
    user_id: str
    confirm: bool
    at_ms: int


class AddressConfirmed(Struct, frozen=True, array_like=True, gc=False, tag="address-confirmed"):
    user_id: str
    at_ms: int


class BookingReminded(Struct, frozen=True, array_like=True, gc=False, tag="booking-reminded"):
    booking: Booking
    at_ms: int


OutboxEvent = SinkChanged | NotificationsSet | AddressConfirmed | BookingReminded
