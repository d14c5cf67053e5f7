"""Notifies attendees, and deletes the list of a meeting when it is no longer needed.

**Guests' addresses are not confirmed**, so an invitation or an update counts against the limits of `address_consent` for the mailbox, the
organiser and the network, and obeys an opt-out. A mail that is not allowed is withheld, and the list shows that. One cancellation may
follow each invitation without counting: it takes the meeting out of the guest's calendar.

**The list** is deleted GUEST_KEPT_MS after the booking, like the name of a guest at a desk; only then can the booking be archived.
"""

from __future__ import annotations

from zlib import crc32

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.policies import DAY_MS, is_staff
from deskraft.statemachine.booking.rooms.model import Announced, Attendee, AttendeeNotified, Meeting, Notice
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.limits import (
    ERASED_MEETINGS_PER_ENTRY,
    GUEST_KEPT_MS,
    MAX_ADDRESSES_PER_DAY,
    MAX_GUEST_UPDATES_PER_DAY,
    ORPHANED_MEETING_KEPT_MS,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.shares import SHARES_VERSION
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import MEETING_DUE

ATTENDEE_WORK = 2  # of storing one
MAIL_WORK = 20  # of checking and counting a mail to a guest


def announced(tables: Tables, booking: Booking) -> Announced:
    """What attendees are told of a booking."""
    details = tables.bookings.details.get(booking.id)
    title = "" if details is None else details.subject
    return Announced(place_of(booking), booking.status, crc32(title.encode(errors="replace")))


def forget_at_ms(booking: Booking) -> int:
    """The end of a UTC day, so that disks have to forget by a snapshot once a day at most."""
    over_ms = booking.cancelled_at_ms or booking.end_cell * CELL_MS
    return ((over_ms + GUEST_KEPT_MS) // DAY_MS + 1) * DAY_MS


def store(tables: Tables, context: ApplyContext, meeting: Meeting) -> None:
    """Store a meeting, and mark its organiser's views as changed."""
    context.work += ATTENDEE_WORK * len(meeting.attendees)
    organiser_id = tables.bookings.by_id[meeting.booking_id].user_id
    tables.meetings.put(meeting, organiser_id)
    tables.changes.note(organiser_id)


def notify(
    tables: Tables,
    context: ApplyContext,
    booking: Booking,
    attendee: Attendee,
    notice: Notice,
    sender_id: str = "",
    network: str = "",
) -> Attendee:
    """Emit a notice to one attendee, if they can get it. Returns the attendee as it leaves them."""
    if not attendee.user_id:
        if not attendee.email or (notice == "cancelled" and not attendee.mailed):
            return attendee
        if notice != "cancelled" and not _count_mail(
            tables, context, booking, sender_id, attendee.email, network
        ):
            return replace(attendee, withheld=True)
        notice = notice if attendee.mailed else "invited"
        attendee = replace(attendee, mailed=notice != "cancelled", withheld=False)
    # With this revision, so that a calendar takes each notice as newer than the last.
    shown = replace(booking, revision=context.revision)
    context.record(AttendeeNotified(shown, attendee.user_id, attendee.number, notice, context.now_ms))
    return attendee


def _count_mail(
    tables: Tables, context: ApplyContext, booking: Booking, sender_id: str, address: str, network: str
) -> bool:
    """Count a mail to a guest, unless it is not allowed. Staff invites for many, so it has no limit of its own."""
    context.work += MAIL_WORK
    now_ms = context.now_ms
    limited = sender_id and not is_staff(tables, sender_id, booking.space_id)
    sender = address_consent.mailbox_of(f"{sender_id}@") if limited else ""
    limit = MAX_ADDRESSES_PER_DAY
    if not sender_id and tables.version >= SHARES_VERSION:  # an update, which may add a row for each guest
        sender, limit = address_consent.mailbox_of(f"{booking.user_id}@updates"), MAX_GUEST_UPDATES_PER_DAY
    if address_consent.check_can_mail(tables, "", address, network, now_ms) is not None:
        return False
    if address_consent.spent_until_ms(tables, sender, limit, now_ms):
        return False
    address_consent.count(tables, address, network, now_ms)
    address_consent.count_key(tables, sender, now_ms)
    return True


@timer_handler(MEETING_DUE)
def on_timer(tables: Tables, context: ApplyContext, booking_id: str) -> None:
    """Announce a change of the booking, or delete its list."""
    meeting, booking = tables.meetings.by_booking[booking_id], tables.bookings.by_id[booking_id]
    if meeting.changed_ms:
        announce(tables, context, booking_id)
        return
    context.work += ATTENDEE_WORK * len(meeting.attendees)
    tables.meetings.drop(booking_id)
    tables.changes.note(booking.user_id)
    tables.accounts.note_forgotten_guests(context.now_ms)


def announce(tables: Tables, context: ApplyContext, booking_id: str) -> None:
    """Notify the attendees of what has changed since they last heard. Guests never see the title, so they hear nothing of a new one."""
    meeting, booking = tables.meetings.by_booking[booking_id], tables.bookings.by_id[booking_id]
    before, now = meeting.announced, announced(tables, booking)
    attendees = list(meeting.attendees)
    if before != now and before.status in LIVE and booking.end_cell * CELL_MS > context.now_ms:
        notice: Notice = "updated" if booking.status in LIVE else "cancelled"
        only_title = (before.place, before.status) == (now.place, now.status)
        for at, each in enumerate(attendees):
            if each.status == "invited" and (each.user_id or not only_title):
                attendees[at] = notify(tables, context, booking, each, notice)
    purge_ms = forget_at_ms(booking)
    if booking.user_id == ERASED:
        # Only what is needed to mail the cancellations stays, and briefly.
        is_news = before.status in LIVE and booking.status not in LIVE
        attendees = [
            replace(each, name="")
            for each, was in zip(attendees, meeting.attendees, strict=True)
            if is_news and (each.user_id or was.mailed)
        ]
        purge_ms = context.now_ms + (ORPHANED_MEETING_KEPT_MS if attendees else 0)
        tables.accounts.note_forgotten_guests(context.now_ms)
    meeting = replace(meeting, attendees=tuple(attendees), announced=now, forget_at_ms=purge_ms, changed_ms=0)
    store(tables, context, meeting)


def erase_attendee(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Take an erased member off the next few lists."""
    for booking_id in sorted(tables.meetings.by_member[user_id])[:ERASED_MEETINGS_PER_ENTRY]:
        meeting = tables.meetings.by_booking[booking_id]
        others = tuple(each for each in meeting.attendees if each.user_id != user_id)
        store(tables, context, replace(meeting, attendees=others))
