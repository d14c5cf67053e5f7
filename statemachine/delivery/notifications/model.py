"""Records of notification settings."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import Record

Language = Literal["ru", "en"]
MailKind = Literal["confirmed", "moved", "cancelled", "released", "affected", "promoted"]
MoreKind = Literal["colleagues", "requests"]
"""Besides one's own bookings: those of colleagues, by mail too; and, for staff, what waits for approval."""
BurstKind = Literal["bookings", "requests"]  # of a person; in a space


class Notifications(Record, frozen=True, tag="notifications"):
    """Notification preferences. Nothing is mailed to an address before it is `confirmed`, but the code that confirms it.

    `remind_minutes` before the start of a booking there is a reminder (0: none). `asked` codes were asked for since `asked_since_ms`.
    `report_month`: the first month that was not over when the last report was sent, for subscribers to monthly reports (0: none).
    `trusted_from_ms`: from when on a forgotten password can be reset by a mail to the address.
    `imported`: an administrator entered the address, so administrators see it, and it names the account at log-in while unconfirmed too.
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
    imported: bool = False


class Reminder(Record, frozen=True):
    """A booking whose user is to be reminded."""

    booking_id: str
    due_ms: int


class Burst(Record, frozen=True):
    """Pending notice of a user's bookings or of a space's approval requests. Subscribers get all that has accumulated at `due_ms`.

    `since` is the index of the entry in which it began.
    """

    kind: BurstKind
    of_id: str
    since: int
    due_ms: int


class SetNotifications(Record, frozen=True, tag=70):
    """Set the notification preferences of the session's user. A new address has to be confirmed.

    `network` names where the request came from: a keyed hash, "" when it is not known. `report_month` is the current month if the user
    wants monthly reports; 0: none. `more`: topics besides the user's own bookings.
    """

    address: str
    language: Language
    kinds: tuple[MailKind, ...]
    remind_minutes: int
    network: str = ""
    report_month: int = 0
    more: tuple[MoreKind, ...] = ()


class AnnounceReports(Record, frozen=True, tag=83):
    """Send the previous month's report to its subscribers. Proposed by the leader; idempotent."""

    month: int


class ConfirmAddress(Record, frozen=True, tag=71):
    """The session's user has shown a code that was mailed to this address; it was verified outside."""

    address: str


class ColleagueBooked(Record, frozen=True, tag="colleague-booked"):
    """A colleague whom the user follows has booked. The event has the first of their new places, and the number of `others`."""

    booking: Booking
    user_id: str  # the recipient
    others: int
    at_ms: int


class RequestsWaiting(Record, frozen=True, tag="requests-waiting"):
    """Bookings of a space await approval. For a staff member who subscribed to that."""

    space_id: str
    user_id: str
    waiting: int
    at_ms: int


class NotificationsSet(Record, frozen=True, tag="notifications-set"):
    """A user's notification settings changed. The event has no address.

    In the record, `confirm` means that a code must be mailed.
    """

    user_id: str
    confirm: bool
    at_ms: int


class AddressConfirmed(Record, frozen=True, tag="address-confirmed"):
    """A user confirmed their email address."""

    user_id: str
    at_ms: int


class BookingReminded(Record, frozen=True, tag="booking-reminded"):
    """A booking is about to begin; emitted at the lead time that its user chose."""

    booking: Booking
    at_ms: int


class ReportDue(Record, frozen=True, tag="report-due"):
    """A month has ended. For a staff member who subscribed to the monthly report."""

    user_id: str
    month: int
    at_ms: int


NotificationCommand = SetNotifications | AnnounceReports | ConfirmAddress
NotificationEvent = (
    ColleagueBooked | RequestsWaiting | NotificationsSet | AddressConfirmed | BookingReminded | ReportDue
)
