"""Records of notification settings. The rules are in `delivery/notifications.py`."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.records import Record

Language = Literal["ru", "en"]
MailKind = Literal["confirmed", "moved", "cancelled", "released", "affected", "promoted"]

MoreKind = Literal["colleagues", "requests"]
"""Besides one's own bookings: those of colleagues, by mail too; and, for staff, what waits for approval."""


class Notifications(Record, frozen=True, tag="notifications"):
    """Notification preferences. Nothing is mailed to an address before it is `confirmed`, but the code that confirms it.

    `remind_minutes` before the start of a booking there is a reminder (0: none). `asked` codes were asked for since `asked_since_ms`.
    `report_month`: the first month that was not over when the last report was sent, for subscribers to monthly reports (0: none).
    `trusted_from_ms`: from when on a forgotten password can be reset by a mail to the address.
    """

    user_id: str
    address: str
    language: Language
    kinds: tuple[MailKind, ...]
    remind_minutes: int
    confirmed: bool
    asked: int
    asked_since_ms: int
    revision: str
    report_month: int = 0
    more: tuple[MoreKind, ...] = ()
    trusted_from_ms: int = 0


class CodesAsked(Record, frozen=True):
    """How many codes went to a mailbox, or were asked for by a network, since `since_ms` (`address_consent.py`)."""

    key: str
    count: int
    since_ms: int


class Declined(Record, frozen=True):
    """The owner of a mailbox has said that they had not asked for a code."""

    mailbox: str
    at_ms: int


class Reminder(Record, frozen=True):
    """A booking whose user is to be reminded."""

    booking_id: str
    due_ms: int
