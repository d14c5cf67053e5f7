"""Events about sinks and notification settings.

An outbox *settlement* emits no event: delivering it would need another settlement, endlessly. Its results are counted in the sink's record.
"""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.records import Booking, Record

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


class SinkChanged(Record, frozen=True, tag="sink-changed"):
    """A sink was made or changed; `by_user_id` is empty when the cluster did it. No address: it may hold a secret."""

    sink_id: str
    what: SinkAct
    by_user_id: str
    at_ms: int


class NotificationsSet(Record, frozen=True, tag="notifications-set"):
    """A user wants to hear something else, or somewhere else; `confirm`: a code has to be mailed. The address stays in the record."""

    user_id: str
    confirm: bool
    at_ms: int


class AddressConfirmed(Record, frozen=True, tag="address-confirmed"):
    """Mails for a user go to their address from now on."""

    user_id: str
    at_ms: int


class BookingReminded(Record, frozen=True, tag="booking-reminded"):
    """A booking is about to begin; emitted at the lead time that its user chose."""

    booking: Booking
    at_ms: int


class ReportDue(Record, frozen=True, tag="report-due"):
    """A month is over, and a member of staff wants a report of it."""

    user_id: str
    month: int
    at_ms: int


OutboxEvent = SinkChanged | NotificationsSet | AddressConfirmed | BookingReminded | ReportDue
