"""Works out a meeting's emails for each mailbox, from the dates that its calendar had before and should have now.

One address can be on a meeting in several ways: as its owner, as a member, and as a guest. Its calendar still has one entry. So a date
is cancelled only when the last of these ways ends, and an update lists the dates of all of them.

`SEQUENCE` is the log index, and one log entry can change a calendar entry in several ways. So only one of that log entry's emails to
a mailbox has a calendar part, which covers all the changes.
"""

from collections.abc import Sequence
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.node.delivery.visits import as_early_end, as_visit
from deskraft.statemachine.accounts.addresses import withholds_emails
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingCancelled, SeatBooked
from deskraft.statemachine.booking.checkin.model import BookingReleased
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.rooms.invitations import pending_key, singly_mailed_series
from deskraft.statemachine.booking.rooms.model import Attendee, InvitationDue
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.booking.series.plans import dates_of
from deskraft.statemachine.booking.waitlist.model import WaiterPromoted
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

Created = SeatBooked | BookingRequested | WaiterPromoted
CalendarEvent = (
    Created | BookingApproved | BookingDeclined | BookingMoved | BookingCancelled | BookingReleased
)
"""The events that change the owner's calendar."""
_Group = dict[EventPosition, Event]  # Events in log order.
_Groups = dict[tuple[str, str] | None, _Group]

_ENTRIES_CACHED = 8


class Covered(NamedTuple):
    """An email's `events`, and the `calendar_events` that its calendar part covers. The latter are empty if another email has that part."""

    events: Sequence[Event]
    calendar_events: Sequence[Event]


class MailGroups:
    """Groups the events of a log entry by the calendar entry and the mailbox that they change. The latest groups are cached."""

    def __init__(self) -> None:
        self._entries: dict[tuple[int, int], _Groups] = {}

    def of(self, state: State, place: EventPosition, event: Event) -> Covered | None:
        """Return what the event's email covers, or None if it needs no email of its own."""
        if _changes_nothing(state, event):
            return None
        key = _group_key(state, event)
        group = self._groups(state, place[0]).get(key, {}) if key else {}
        if key is None or len(group) < 2 or place not in group:
            return Covered((event,), (event,))
        mailed = {at: other for at, other in group.items() if at == place or _is_mailed(state, at, other)}
        entry_id, _ = key
        if isinstance(event, InvitationDue):
            email = _merged_invitations(event, mailed)
        elif entry_id in state.series.by_id:
            email = _merged_dates(event, group)
        else:
            email = _Merged(trigger=place, places={place}, events=[event])
        if email.trigger != place:
            return None
        # An email to a member has the calendar part rather than one to a guest with the same address.
        to_members = {at: other for at, other in mailed.items() if not _is_to_guest(other)}
        carriers = to_members or mailed
        if max(carriers) not in email.places:
            return Covered(email.events, calendar_events=())
        return Covered(email.events, calendar_events=list(carriers.values()))

    def _groups(self, state: State, index: int) -> _Groups:
        feed = state.feed
        key = index, feed.erasures
        if key not in self._entries:
            if len(self._entries) >= _ENTRIES_CACHED:
                del self._entries[next(iter(self._entries))]
            groups: _Groups = {}
            count = feed.count_after((index, -1)) - feed.count_after((index + 1, -1))
            for _, position, event in feed.after((index, -1), count):
                group = groups.setdefault(_group_key(state, event), {})
                group[index, position] = as_early_end(state, event)
            self._entries[key] = groups
        return self._entries[key]


class _Merged(NamedTuple):
    """One email that stands for the events at `places`. Delivering the event at `trigger` sends it."""

    trigger: EventPosition
    places: set[EventPosition]
    events: list[Event]


def _merged_invitations(event: InvitationDue, group: _Group) -> _Merged:
    """Merge the invitations to one mailbox. An update lists all of its dates, so it also does the work of a cancellation."""
    dues = {at: due for at, due in group.items() if isinstance(due, InvitationDue)}
    trigger = max(dues, key=lambda at: (dues[at].notice != "cancelled", bool(dues[at].user_id)))
    dates = 0
    cancelled_ids: set[str] = set()
    for due in dues.values():
        cancelled_ids.update(due.cancelled_ids)
        if (due.notice == "cancelled") == (event.notice == "cancelled"):
            dates |= due.dates
    merged = replace(event, dates=dates, cancelled_ids=tuple(sorted(cancelled_ids)))
    return _Merged(trigger=trigger, places=set(dues), events=[merged])


def _merged_dates(event: Event, group: _Group) -> _Merged:
    """Merge the events that change dates of the owner's series in the same way as `event`."""
    alike = {at: other for at, other in group.items() if _kind(other) == _kind(event)}
    return _Merged(trigger=min(alike), places=set(alike), events=list(alike.values()))


def _is_mailed(state: State, place: EventPosition, event: Event) -> bool:
    return addressee(state, place, event) is not None and not _changes_nothing(state, event)


def _is_to_guest(event: Event) -> bool:
    return isinstance(event, InvitationDue) and not event.user_id


def _group_key(state: State, event: Event) -> tuple[str, str] | None:
    """Return the id of the series or booking that the event changes in a calendar, and that calendar's address."""
    if isinstance(event, InvitationDue) and event.alert is None:
        return event.series_id or event.booking.id, _recipient_address(state, event)
    if not isinstance(event, CalendarEvent):
        return None
    booking = event.booking
    is_new = isinstance(event, Created) and not singly_mailed_series(state, booking)
    series = mailed_series(state, booking) if is_new else owners_series(state, booking)
    return (series or booking).id, _member_address(state, booking.user_id)


def _kind(event: Event) -> object:
    return Created if isinstance(event, Created) else (type(event), getattr(event, "cause", ""))


def _changes_nothing(state: State, event: Event) -> bool:
    return isinstance(event, InvitationDue) and event.notice == "cancelled" and not listed_dates(state, event)


def mailed_series(state: State, booking: Booking) -> Series | None:
    """Return the series to which an event's booking belongs, even if its date has been booked anew while the email waited."""
    series = state.series.of(booking)
    current = state.bookings.by_id.get(booking.id)
    if series is not None or current is None or current.status in LIVE:
        return series
    own_series = state.series.by_user.get(booking.user_id, ())
    return next((series for series in own_series if booking.id in series.replaced_ids), None)


def owners_series(state: State, booking: Booking) -> Series | None:
    """Return the booking's series if it is a single recurring entry in the owner's calendar, else None."""
    series = mailed_series(state, booking)
    if series is None:
        return None
    calendar = state.series.calendars.get(series.id)
    is_one_entry = calendar is not None and calendar.includes_owner
    return series if is_one_entry else None


def listed_dates(state: State, due: InvitationDue) -> list[Booking]:
    """Return the bookings that the email is about, by start: those that the mailbox still has, or for a cancellation, no longer has."""
    series = state.series.by_id.get(due.series_id)
    if due.notice != "cancelled":
        if series is None:
            return [] if due.series_id else [due.booking]
        ids = series.ids_in(due.dates)
        return [date for date in attended_dates(state, due) if date.id in ids]
    if series is None:
        dates = cancelled_dates(state, due) or [due.booking]
    else:
        ids = series.ids_in(due.dates)
        dates = [date for date in dates_of(state, series) if date.id in ids]
    # An invitation that still waits may never be sent, so it cannot stand in for the one that is cancelled.
    kept_ids = {date.id for date in attended_dates(state, due, only_sent=True)}
    return sorted((date for date in dates if date.id not in kept_ids), key=lambda date: date.start_cell)


def cancelled_dates(state: State, due: InvitationDue) -> list[Booking]:
    """Return the dates of a series that the recipient has lost since the previous email, by start. Empty before rules version 7."""
    dates = filter(None, map(state.bookings.by_id.get, due.cancelled_ids))
    return sorted(dates, key=lambda date: date.start_cell)


def attended_dates(state: State, due: InvitationDue, *, only_sent: bool = False) -> list[Booking]:
    """Return the live dates that the recipient's calendar should have under the email's `UID`, by start."""
    address = _recipient_address(state, due)
    series = state.series.by_id.get(due.series_id)
    if due.series_id and series is None:
        return []
    holder_ids = state.notifications.by_address.get(address, ())
    settings = state.notifications.settings
    readers = (user_id for user_id in holder_ids if not withholds_emails(state, settings[user_id]))
    user_ids = {due.user_id, *readers} - {""}

    def attends(date: Booking, attendee: Attendee) -> bool:
        # The rules clear `mailed` when they cancel a date, even if it was a visit.
        was_mailed = attendee.mailed or state.bookings.by_id[date.id].status not in LIVE
        is_mailed_guest = was_mailed and attendee.email.lower() == address
        if attendee.user_id not in user_ids and not is_mailed_guest:
            return False
        pending = state.invitations.pending.get(pending_key(date, attendee)) if only_sent else None
        is_same_entry = (attendee.series is not None) == bool(due.series_id)
        return attendee.status == "invited" and is_same_entry and not (pending and pending.new)

    def has(date: Booking) -> bool:
        owns = date.user_id in user_ids and (owners_series(state, date) is not None) == bool(due.series_id)
        return owns or any(attends(date, attendee) for attendee in attendees_of(state, date))

    ids = (due.booking.id,) if series is None else series.booking_ids
    dates = (as_visit(state, date) for date in map(state.bookings.by_id.get, ids) if date)
    live = (date for date in dates if date.status in LIVE)
    return sorted(filter(has, live), key=lambda date: date.start_cell)


def attendees_of(state: State, booking: Booking) -> tuple[Attendee, ...]:
    """Return the entries of a booking's attendee list, whatever their status."""
    meeting = state.meetings.by_booking.get(booking.id)
    return () if meeting is None else meeting.attendees


def entry_of(state: State, booking: Booking, number: int) -> Attendee | None:
    """Return the entry with this number on a booking's attendee list, or None."""
    return next((attendee for attendee in attendees_of(state, booking) if attendee.number == number), None)


def _recipient_address(state: State, due: InvitationDue) -> str:
    if due.user_id:
        return _member_address(state, due.user_id)
    guest = entry_of(state, due.booking, due.number)
    return "" if guest is None else guest.email.lower()


def _member_address(state: State, user_id: str) -> str:
    """Return the member's confirmed or imported address in lower case, or else the user id, which no other recipient shares."""
    settings = state.notifications.settings.get(user_id)
    if settings is not None and (settings.confirmed or settings.imported):
        return settings.address.lower()
    return user_id
