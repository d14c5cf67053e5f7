from __future__ import annotations

from msgspec import structs

from deskraft.migration.rules0.commands import Envelope
from deskraft.migration.rules0.events import (
    BookingAffected,
    BookingCancelled,
    BookingMoved,
    BookingReleased,
    SeatBooked,
    WaiterPromoted,
)
from deskraft.migration.rules0.limits import (
    MAX_ADDRESS_CHARS,
    MAX_ADDRESSES_PER_DAY,
    MAX_NOTIFICATIONS,
    MAX_REMIND_MINUTES,
)
from deskraft.migration.rules0.notices import MailKind, Notifications
from deskraft.migration.rules0.outbox_commands import ConfirmAddress, SetNotifications
from deskraft.migration.rules0.outbox_events import AddressConfirmed, BookingReminded, NotificationsSet
from deskraft.migration.rules0.outcomes import Outcome
from deskraft.migration.rules0.records import CELL_MS
from deskraft.migration.rules0.tables import Entry, Tables

DAY_MS = 24 * 3600 * 1000
_KINDS: dict[type, MailKind] = {
    SeatBooked: "confirmed",
    BookingMoved: "moved",
    BookingCancelled: "cancelled",
    BookingReleased: "released",
    BookingAffected: "affected",
    WaiterPromoted: "promoted",
}


def set_notifications(tables: Tables, entry: Entry, envelope: Envelope, command: SetNotifications) -> Outcome:
    user_id = tables.sessions[envelope.session_id].user_id
    if not _is_sound(command):
        return entry.refuse("malformed")
    before = tables.notifications.get(user_id)
    if before is None:
        if len(tables.notifications) >= MAX_NOTIFICATIONS:
            return entry.refuse("too-many-notifications")
        before = Notifications(user_id, "", command.language, (), 0, False, 0, 0, "")
    confirmed = before.confirmed and before.address == command.address
    asks = bool(command.address) and (not confirmed)
    asked, since_ms = (before.asked, before.asked_since_ms)
    if asks:
        if entry.now_ms - since_ms >= DAY_MS:
            asked, since_ms = (0, entry.now_ms)
        if asked >= MAX_ADDRESSES_PER_DAY:
            return entry.refuse("too-many-addresses")
        asked += 1
    settings = Notifications(
        user_id,
        command.address,
        command.language,
        command.kinds,
        command.remind_minutes,
        confirmed,
        asked,
        since_ms,
        entry.revision,
    )
    tables.put_notifications(settings)
    for booking_id in tables.upcoming_of(user_id):
        tables.remind(tables.bookings[booking_id], entry.now_ms)
    position = entry.record(NotificationsSet(user_id, asks, entry.now_ms))
    return Outcome("ok", entry.index, position, settings)


def confirm_address(tables: Tables, entry: Entry, envelope: Envelope, command: ConfirmAddress) -> Outcome:
    user_id = tables.sessions[envelope.session_id].user_id
    before = tables.notifications.get(user_id)
    if before is None or not before.address or before.address != command.address:
        return entry.refuse("address-changed")
    if before.confirmed:
        return Outcome("ok", entry.index, len(entry.events), before)
    settings = structs.replace(before, confirmed=True, revision=entry.revision)
    tables.put_notifications(settings)
    return Outcome("ok", entry.index, entry.record(AddressConfirmed(user_id, entry.now_ms)), settings)


def remind(tables: Tables, entry: Entry, booking_id: str) -> None:
    tables.drop_reminder(booking_id)
    booking = tables.bookings[booking_id]
    settings = tables.notifications.get(booking.user_id)
    if (
        booking.status == "confirmed"
        and settings is not None
        and settings.remind_minutes
        and (booking.start_cell * CELL_MS > entry.now_ms)
    ):
        entry.record(BookingReminded(booking, entry.now_ms))


def _is_sound(command: SetNotifications) -> bool:
    address = command.address
    name, at, domain = address.rpartition("@")
    return (
        (not address or bool(name and at and domain))
        and len(address) <= MAX_ADDRESS_CHARS
        and address.isprintable()
        and (not any(each in ' <>,;"\\' for each in address))
        and (len(set(command.kinds)) == len(command.kinds))
        and (0 <= command.remind_minutes <= MAX_REMIND_MINUTES)
    )
