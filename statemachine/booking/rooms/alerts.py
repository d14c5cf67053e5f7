"""Reminders and room-closure notices for attendees, from rules version 4 on. The meeting's timer emits both (`notices.py`).

A member is reminded at the lead time in their own settings. Guests have no settings and rely on their calendars for reminders.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.booking.bookings.model import Booking, BookingAffected
from deskraft.statemachine.booking.lost_time import troubled_place
from deskraft.statemachine.booking.rooms.invitations import QUEUE_WORK, count_email, queue_alert
from deskraft.statemachine.booking.rooms.model import Attendee, AttendeeAffected, AttendeeReminded, Meeting
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.limits import MAX_MEETING_REMINDERS_PER_USER
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables

REMINDER_WORK = 6  # Work units for rescheduling one meeting's reminder.


def record_affected(tables: Tables, context: ApplyContext, booking: Booking, reason: str) -> None:
    """Notify the owner that a kept booking's seat is unavailable, and schedule a notice for the attendees."""
    is_merged = queue_alert(
        tables, context, booking, Attendee(number=0, user_id=booking.user_id, name="", email=""), reason
    )
    context.record(BookingAffected(booking, reason, context.now_ms, is_merged))
    if tables.version >= gates.ATTENDEE_ALERTS and booking.id in tables.meetings.by_booking:
        tables.meetings.note_closure(tables.bookings.by_id[booking.id], reason)


def announce_closure(tables: Tables, context: ApplyContext, booking: Booking, meeting: Meeting) -> None:
    """Send the closure notice to the attendees who have not declined: all members, and the guests who were emailed an invitation."""
    booking = troubled_place(tables, booking)
    for attendee in meeting.attendees:
        if attendee.status == "invited" and (attendee.user_id or attendee.mailed):
            reason = meeting.closure_reason
            is_merged = queue_alert(tables, context, booking, attendee, reason)
            context.record(
                AttendeeAffected(
                    booking, attendee.user_id, attendee.number, reason, context.now_ms, is_merged
                )
            )


def next_reminder_ms(tables: Tables, context: ApplyContext, meeting: Meeting) -> int:
    """Return the time of the meeting's next attendee reminder, or 0 if there is none. A due reminder keeps its time until it fires."""
    if tables.version < gates.ATTENDEE_ALERTS:
        return 0
    stored = tables.meetings.by_booking.get(meeting.booking_id)
    if stored is not None and 0 < stored.remind_at_ms <= context.now_ms:
        return stored.remind_at_ms
    context.work += len(meeting.attendees)
    booking = tables.bookings.by_id[meeting.booking_id]
    times = (
        _reminder_ms(tables, booking, attendee.user_id) for attendee in meeting.attendees if attendee.user_id
    )
    return min((due_ms for due_ms in times if due_ms > context.now_ms), default=0)


def remind(tables: Tables, context: ApplyContext, booking: Booking, meeting: Meeting) -> None:
    """Emit the attendee reminders that are due, and schedule the next reminder."""
    for attendee in meeting.attendees if booking.start_cell * CELL_MS > context.now_ms else ():
        due_ms = _reminder_ms(tables, booking, attendee.user_id)
        is_due = attendee.status == "invited" and meeting.remind_at_ms <= due_ms <= context.now_ms
        if is_due and _count_reminder(tables, context, booking.user_id, attendee.user_id):
            context.record(AttendeeReminded(booking, attendee.user_id, context.now_ms))
    tables.meetings.set_reminder(booking.id, 0)
    tables.meetings.set_reminder(booking.id, next_reminder_ms(tables, context, meeting))


def reschedule_reminders(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Reschedule a member's meeting reminders after their lead time has changed.

    Timers are only moved earlier. A timer that now fires too early finds no reminder due, and is set again.
    """
    if tables.version < gates.ATTENDEE_ALERTS:
        return
    for booking_id in sorted(tables.meetings.by_member.get(user_id, ())):
        context.work += REMINDER_WORK
        due_ms = _reminder_ms(tables, tables.bookings.by_id[booking_id], user_id)
        scheduled_ms = tables.meetings.by_booking[booking_id].remind_at_ms
        if due_ms > context.now_ms and not 0 < scheduled_ms <= due_ms:
            tables.meetings.set_reminder(booking_id, due_ms)


def _count_reminder(tables: Tables, context: ApplyContext, organiser_id: str, user_id: str) -> bool:
    """Count a reminder and return True, or return False if a daily limit on the organiser's reminders or recipients is reached."""
    context.work += QUEUE_WORK
    counter, now_ms = address_consent.counter_key("reminders", organiser_id, user_id), context.now_ms
    is_spent = address_consent.spent_until_ms(tables, counter, MAX_MEETING_REMINDERS_PER_USER, now_ms)
    return not is_spent and count_email(tables, counter, organiser_id, now_ms) == now_ms


def _reminder_ms(tables: Tables, booking: Booking, user_id: str) -> int:
    settings = tables.notifications.settings.get(user_id)
    if settings is None or not settings.remind_minutes or booking.status != "confirmed":
        return 0
    return booking.start_cell * CELL_MS - settings.remind_minutes * 60_000
