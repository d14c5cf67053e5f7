"""Meetings, which are room bookings with attendees: records, commands and events."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookingStatus
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record

AttendeeStatus = Literal["invited", "declined", "removed"]
Notice = Literal["invited", "updated", "cancelled"]


class Invitee(Record, frozen=True):
    """Somebody to invite: a member by `user_id`, or a guest by `name`, with an optional address."""

    user_id: str = ""
    name: str = ""
    email: str = ""


class SeriesDate(Record, frozen=True):
    """A booking as a date of its series; `position` is its index in `Series.booking_ids`."""

    series_id: str
    position: int


class SeriesCalendar(Record, frozen=True):
    """The one calendar entry of a series. It recurs at the local time of day and the place of `pattern`; other dates are exceptions.

    `includes_owner` is false for a series from before version 4, whose owner was sent an entry for each date.
    """

    series_id: str
    timezone: str
    pattern: Alternative
    includes_owner: bool


class Attendee(Record, frozen=True):
    """Somebody on a meeting's list. A removed guest stays while a cancellation may have to be mailed.

    `mailed`: the guest was sent an invitation that the organiser has not cancelled. `withheld`: the latest mail to them was not allowed.
    With `series`, their calendar has this date as a part of the series, and not as an entry of its own.
    """

    number: int  # unique within the meeting, and never reused
    user_id: str
    name: str
    email: str
    status: AttendeeStatus = "invited"
    mailed: bool = False
    withheld: bool = False
    series: SeriesDate | None = None


class Announced(Record, frozen=True):
    """The booking as its attendees last heard of it. The title is private, so only its checksum is kept here."""

    place: Alternative
    status: BookingStatus
    title_checksum: int


class Meeting(Record, frozen=True):
    """The attendees of a room booking; the organiser is the booking's user. The record is deleted at `forget_at_ms`.

    Stored apart from the booking, so that no event, outcome, webhook or archive row contains a guest's name or address.
    """

    booking_id: str
    attendees: tuple[Attendee, ...]
    last_number: int
    language: Language  # of mails to guests
    announced: Announced
    forget_at_ms: int
    changed_ms: int = 0  # not 0: the booking has changed, and the attendees have not been notified yet
    remind_at_ms: int = 0  # of the next attendee; 0: none
    closed: bool = False  # the room has become unavailable, and the attendees have not been notified yet
    closure_reason: str = ""

    @property
    def headcount(self) -> int:
        """The organiser, and the attendees who have not declined."""
        return 1 + sum(each.status == "invited" for each in self.attendees)

    def member(self, user_id: str) -> Attendee | None:
        """A member's place on the list."""
        return next((each for each in self.attendees if user_id and each.user_id == user_id), None)

    def numbered(self, number: int) -> Attendee | None:
        """The attendee with this number."""
        return next((each for each in self.attendees if each.number == number), None)


class PendingInvitation(Record, frozen=True):
    """What one recipient has not been sent yet about a meeting or a series. A guest is the attendee `number` of `booking_id`.

    `new`, `changed` and `cancelled` have a bit for each date, by its position. `pattern` is the series' as the recipient has it.
    `declined`: they caused all of it by declining. `counter` counts the organiser's emails to them, of which `burst` go at once.
    """

    key: str
    booking_id: str
    user_id: str
    number: int
    series_id: str
    pattern: Alternative | None
    counter: str
    burst: int
    new: int = 0
    changed: int = 0
    cancelled: int = 0
    declined: bool = True
    title_checksum: int = 0  # at the last notice
    due_ms: int = 0


class Invitations(Record, frozen=True):
    """Whom to invite. `network` names the caller's address, for the limits on mail to guests; empty: unknown."""

    invitees: tuple[Invitee, ...]
    language: Language = "en"
    network: str = ""


class ImportedMeeting(Record, frozen=True):
    """The attendees of an imported booking. `declined` are indexes into `invitees`."""

    booking_id: str
    invitees: tuple[Invitee, ...]
    declined: tuple[int, ...] = ()


class BookRoom(Record, frozen=True, tag=310):
    """Book a room and invite people to it; both happen, or neither."""

    request: BookFor
    invitations: Invitations


class SetAttendees(Record, frozen=True, tag=311):
    """Replace the attendees of a room booking. Whoever stays on the list keeps their answer."""

    booking_id: str
    invitations: Invitations


class DeclineMeeting(Record, frozen=True, tag=312):
    """The session's user will not attend. Declining twice gives the same outcome. `series`: nor any other remaining date of its series."""

    booking_id: str
    series: bool = False


class DeclineAsGuest(Record, frozen=True, tag=313):
    """A guest will not attend; the node has verified the link from their invitation. `series`: as in `DeclineMeeting`."""

    booking_id: str
    number: int
    series: bool = False


class AttendeeNotified(Record, frozen=True, tag="attendee-notified"):
    """One attendee was invited to a meeting, or the meeting was updated or cancelled for them. A guest has no `user_id`."""

    booking: Booking
    user_id: str
    number: int
    notice: Notice
    at_ms: int
    merged: bool = False  # an `InvitationDue` carries its email


class InvitationDue(Record, frozen=True, tag="invitation-due"):
    """A participant is due one email about a meeting or a series, for all changes since their last one. A guest has no `user_id`.

    In the record, the fields are those of `PendingInvitation`, and `dates` has the bits of the dates that `notice` is about.
    """

    booking: Booking
    user_id: str
    number: int
    notice: Notice
    at_ms: int
    series_id: str = ""
    dates: int = 1
    pattern: Alternative | None = None
    declined: bool = False
    title_checksum: int = 0


class AttendeeReminded(Record, frozen=True, tag="attendee-reminded"):
    """A meeting is about to begin; emitted for an attendee at the lead time that they chose."""

    booking: Booking
    user_id: str
    at_ms: int


class AttendeeAffected(Record, frozen=True, tag="attendee-affected"):
    """A meeting's room is closed, out of service or too small, and the booking was kept. For one attendee; a guest has no `user_id`."""

    booking: Booking
    user_id: str
    number: int
    reason: str
    at_ms: int


class AttendeeDeclined(Record, frozen=True, tag="attendee-declined"):
    """An attendee declined a meeting. In the published event, `user_id` is the organiser and `attendee_id` the attendee.

    In the record, `user_id` is the attendee, and empty for a guest.
    """

    booking: Booking
    user_id: str
    number: int
    at_ms: int
    others: int = 0  # further dates of the series that were declined with this one
    merged: bool = False  # it is one of those


RoomCommand = BookRoom | SetAttendees | DeclineMeeting | DeclineAsGuest
RoomEvent = AttendeeNotified | InvitationDue | AttendeeReminded | AttendeeAffected | AttendeeDeclined
