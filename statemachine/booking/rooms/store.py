"""Storage for meetings, with an index by attendee and usage counts by organiser."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import AccountStatus
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms.model import Attendee, Invitee, Meeting, SeriesTemplate
from deskraft.statemachine.store.timers import MEETING_DUE, Timers


@dataclass(slots=True)
class Usage:
    """How much a set of meetings counts against the limits on attendees."""

    attendees: int = 0
    # The number of attendee lists that include each member. Zero counts are removed.
    lists: dict[str, int] = field(default_factory=dict)

    def add(self, attendees: int, lists: Iterable[tuple[str, int]], sign: int) -> None:
        """Add these counts, or subtract them if `sign` is -1."""
        self.attendees += sign * attendees
        for user_id, count in lists:
            if total := self.lists.get(user_id, 0) + sign * count:
                self.lists[user_id] = total
            else:
                del self.lists[user_id]


class MeetingStore:
    """Stores meetings. Each has one timer, set for the first that applies: announcing a change, sending a reminder, or deletion."""

    def __init__(self, timers: Timers, statuses: Mapping[str, AccountStatus]) -> None:
        self._timers = timers
        self._statuses = statuses
        self.by_booking: dict[str, Meeting] = {}
        self.templates: dict[str, SeriesTemplate] = {}  # By series id. Each counts as one attendee list.
        # The remaining attributes are derived indexes and counts.
        self.by_member: dict[str, set[str]] = {}  # Booking ids by attendee's user id. Empty sets are removed.
        self.templates_by_member: dict[str, set[str]] = {}  # The same, for the series ids of templates.
        self.attendees = 0  # The total number of attendees of all meetings and templates.
        self.organisers: dict[str, str] = {}  # The organiser's user id, by booking id.
        # Each organiser's usage of the attendee limits. Organisers without attendees are removed.
        self.usage: dict[str, Usage] = {}
        self.blocked: set[str] = set()  # The ids of the blocked organisers in `usage`.
        self.blocked_usage = Usage()  # The total usage of the blocked organisers.

    def put(self, meeting: Meeting, organiser_id: str) -> None:
        """Add or replace a meeting."""
        if meeting.booking_id in self.by_booking:
            self._unindex(self.by_booking[meeting.booking_id])
        self.by_booking[meeting.booking_id] = meeting
        self.organisers[meeting.booking_id] = organiser_id
        for attendee in meeting.attendees:
            if attendee.user_id:
                self.by_member.setdefault(attendee.user_id, set()).add(meeting.booking_id)
        self._count(meeting, 1)
        self._set_timer(meeting)

    def drop(self, booking_id: str) -> None:
        """Delete a meeting."""
        self._unindex(self.by_booking.pop(booking_id))
        del self.organisers[booking_id]
        self._timers.cancel(MEETING_DUE + booking_id)

    def put_template(self, template: SeriesTemplate) -> None:
        """Add or replace the template of a series."""
        self.drop_template(template.series_id)
        self.templates[template.series_id] = template
        for invitee in template.people.invitees:
            if invitee.user_id:
                self.templates_by_member.setdefault(invitee.user_id, set()).add(template.series_id)
        self._count_people(template.user_id, template.people.invitees, 1)

    def drop_template(self, series_id: str) -> int:
        """Delete the template of a series, if it has one, and return the number of its people."""
        template = self.templates.pop(series_id, None)
        if template is None:
            return 0
        for invitee in template.people.invitees:
            if invitee.user_id:
                self.templates_by_member[invitee.user_id].remove(series_id)
                if not self.templates_by_member[invitee.user_id]:
                    del self.templates_by_member[invitee.user_id]
        self._count_people(template.user_id, template.people.invitees, -1)
        return len(template.people.invitees)

    def lists_with(self, user_id: str) -> int:
        """Return the number of meetings and templates that list a member."""
        return len(self.by_member.get(user_id, ())) + len(self.templates_by_member.get(user_id, ()))

    def set_reminder(self, booking_id: str, remind_at_ms: int) -> None:
        """Set the time of a meeting's next attendee reminder, and update its timer."""
        self.by_booking[booking_id] = replace(self.by_booking[booking_id], remind_at_ms=remind_at_ms)
        self._set_timer(self.by_booking[booking_id])

    def note_closure(self, booking: Booking, reason: str) -> None:
        """Record that a meeting's room has become unavailable, and make the meeting's timer due immediately."""
        self.by_booking[booking.id] = replace(self.by_booking[booking.id], closed=True, closure_reason=reason)
        self.note_change(booking)

    def note_new_name(self, booking: Booking) -> None:
        """Record that a meeting's room has been renamed, and make the meeting's timer due immediately."""
        self.by_booking[booking.id] = replace(self.by_booking[booking.id], renamed=True)
        self.note_change(booking)

    def note_hand_over(self, booking_id: str) -> Meeting:
        """Mark a cancelled meeting as handed over, make its timer due before all emails, and return it."""
        meeting = self.by_booking[booking_id] = replace(
            self.by_booking[booking_id], handed_over=True, changed_ms=1
        )
        self._set_timer(meeting)
        return meeting

    def note_change(self, booking: Booking) -> None:
        """Record that a meeting's booking has changed, and make the meeting's timer due immediately.

        The timer notifies the attendees later, so closing many rooms costs no more work than closing as many desks.
        """
        meeting = replace(self.by_booking[booking.id], changed_ms=max(1, booking.created_at_ms))
        self.by_booking[booking.id] = meeting
        if booking.user_id != self.organisers[booking.id]:  # The booking was anonymised.
            self._count(meeting, -1)
            self.organisers[booking.id] = booking.user_id
            self._count(meeting, 1)
        self._set_timer(meeting)

    def note_account_status(self, user_id: str) -> int:
        """Update `blocked_usage` after a user may have been blocked or unblocked. Return the number of per-member counts that changed."""
        usage = self.usage.get(user_id)
        if usage is None or self._is_blocked(user_id) == (user_id in self.blocked):
            return 0
        self.blocked ^= {user_id}
        self.blocked_usage.add(usage.attendees, usage.lists.items(), 1 if user_id in self.blocked else -1)
        return len(usage.lists)

    def _is_blocked(self, user_id: str) -> bool:
        account_status = self._statuses.get(user_id)
        return account_status is not None and account_status.blocked_at_ms > 0

    def _count(self, meeting: Meeting, sign: int) -> None:
        self._count_people(self.organisers[meeting.booking_id], meeting.attendees, sign)

    def _count_people(self, organiser_id: str, people: Sequence[Attendee | Invitee], sign: int) -> None:
        if not people:
            return
        self.attendees += sign * len(people)
        if organiser_id not in self.usage:
            self.usage[organiser_id] = Usage()
            self.note_account_status(organiser_id)
        lists = [(person.user_id, 1) for person in people if person.user_id]
        self.usage[organiser_id].add(len(people), lists, sign)
        if organiser_id in self.blocked:
            self.blocked_usage.add(len(people), lists, sign)
        if not self.usage[organiser_id].attendees:
            del self.usage[organiser_id]
            self.blocked.discard(organiser_id)

    def _set_timer(self, meeting: Meeting) -> None:
        due_ms = meeting.changed_ms or meeting.remind_at_ms or meeting.forget_at_ms
        self._timers.set(MEETING_DUE + meeting.booking_id, due_ms)

    def _unindex(self, meeting: Meeting) -> None:
        self._count(meeting, -1)
        # Before rules version 12, a member could also be listed as removed.
        for user_id in dict.fromkeys(attendee.user_id for attendee in meeting.attendees if attendee.user_id):
            self.by_member[user_id].remove(meeting.booking_id)
            if not self.by_member[user_id]:
                del self.by_member[user_id]
