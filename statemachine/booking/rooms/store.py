"""Meetings, indexed by their attendees."""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms.model import Meeting
from deskraft.statemachine.store.timers import MEETING_DUE, Timers


class MeetingStore:
    """Each meeting has one timer: for notifying its attendees of a change, or else for deleting it."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_booking: dict[str, Meeting] = {}
        self.by_member: dict[str, set[str]] = {}  # derived: booking ids; no member has an empty set
        self.attendees = 0  # derived: of all meetings

    def put(self, meeting: Meeting) -> None:
        """Add or replace a meeting."""
        if meeting.booking_id in self.by_booking:
            self._unindex(self.by_booking[meeting.booking_id])
        self.by_booking[meeting.booking_id] = meeting
        self.attendees += len(meeting.attendees)
        for each in meeting.attendees:
            if each.user_id:
                self.by_member.setdefault(each.user_id, set()).add(meeting.booking_id)
        self._set_timer(meeting)

    def drop(self, booking_id: str) -> None:
        """Delete a meeting."""
        self._unindex(self.by_booking.pop(booking_id))
        self._timers.cancel(MEETING_DUE + booking_id)

    def note_change(self, booking: Booking) -> None:
        """The booking of a meeting was replaced. Its timer becomes due at once, so a closure of many rooms costs no more than one of desks."""
        meeting = replace(self.by_booking[booking.id], changed_ms=max(1, booking.created_at_ms))
        self.by_booking[booking.id] = meeting
        self._set_timer(meeting)

    def _set_timer(self, meeting: Meeting) -> None:
        self._timers.set(MEETING_DUE + meeting.booking_id, meeting.changed_ms or meeting.forget_at_ms)

    def _unindex(self, meeting: Meeting) -> None:
        self.attendees -= len(meeting.attendees)
        for each in meeting.attendees:
            if each.user_id:
                self.by_member[each.user_id].remove(meeting.booking_id)
                if not self.by_member[each.user_id]:
                    del self.by_member[each.user_id]
