"""Maps events to their public type, payload and audience, for streams, feed pages, webhooks and the broker alike.

**Format.** CloudEvents 1.0 in its JSON format. `source` names the cluster and `id` is `index.position`; together they identify
a change permanently, so a receiver can drop duplicates. `time` is log time. Timestamps are RFC 3339 in UTC, because all readers
share the same event.

**Audience.** Administrators see all events in full, users their own events, and staff the bookings of their spaces. Everyone
else, logged in or not, sees only public information: that a seat was taken or freed, without a name or booking id, and
descriptions of spaces. Streams therefore share two encoded renderings, unless seats of a hidden zone must be removed
(`api/delivery/events/hidden_seats.py`).

**Never included:** hashes, tokens, logins, guests' names, notes and session ids, because events are copied to systems outside
the cluster's control.

The mapping is a table with one function per event type, and a test checks that none is missing.
"""

import re
from collections.abc import Callable
from datetime import date
from functools import lru_cache
from time import gmtime, strftime
from typing import Any

from msgspec import Struct, structs

from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.accounts.choices.model import ChoicesChanged, VisibilityNarrowed
from deskraft.statemachine.accounts.deletion.model import AccountLapsing
from deskraft.statemachine.accounts.departures.model import LastDaySet, LeaversBlocked
from deskraft.statemachine.accounts.factors.model import CodesThrottled, FactorChecked, FactorsChanged
from deskraft.statemachine.accounts.groups.model import GroupRemoved, GroupsChanged, GroupSet
from deskraft.statemachine.accounts.login_throttle.model import LogInsFailed
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced, ResetAsked
from deskraft.statemachine.accounts.registration.model import Invited, UserRegistered
from deskraft.statemachine.accounts.security_log.model import SecurityNoted
from deskraft.statemachine.accounts.service_accounts.model import MakerLeft
from deskraft.statemachine.accounts.sessions.model import (
    PasswordRehashed,
    Session,
    SessionEnded,
    SessionOpened,
    SessionRotated,
)
from deskraft.statemachine.accounts.tokens.model import TokenActed, TokenMade, TokenRevoked
from deskraft.statemachine.accounts.user_limits.model import LimitsChanged
from deskraft.statemachine.accounts.users.model import (
    GUEST,
    NOBODY,
    AccountErased,
    BookingsErased,
    PasswordChanged,
    PasswordReset,
    RoleChanged,
    StaffChanged,
    UserBlocked,
    UserUnblocked,
)
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.assignments.model import NO_END, AssignmentAffected, AssignmentChanged
from deskraft.statemachine.booking.bookings.model import (
    Alternative,
    Booking,
    BookingAffected,
    BookingCancelled,
    SeatBooked,
)
from deskraft.statemachine.booking.checkin.model import BookingCheckedIn, BookingReleased, CheckInSet
from deskraft.statemachine.booking.front_desk.model import BookingNoted
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.passes.model import PassesChanged
from deskraft.statemachine.booking.passes.units import in_units
from deskraft.statemachine.booking.rooms.model import (
    AttendeeAffected,
    AttendeeDeclined,
    AttendeeNotified,
    AttendeeReminded,
    InvitationDue,
)
from deskraft.statemachine.booking.series.model import SeriesEnding
from deskraft.statemachine.booking.waitlist.model import (
    WaiterPromoted,
    WaitingBegun,
    WaitingEnded,
    WaitlistEntry,
)
from deskraft.statemachine.cluster.bootstrap.model import ClusterBorn
from deskraft.statemachine.delivery.calendars.model import CalendarClosed, CalendarOpened
from deskraft.statemachine.delivery.mail_texts.model import MailTextSet
from deskraft.statemachine.delivery.notifications.model import (
    AddressConfirmed,
    ApplicantsWaiting,
    BookingReminded,
    ColleagueBooked,
    EmailsPaused,
    NotificationsSet,
    ReportDue,
    RequestsWaiting,
)
from deskraft.statemachine.delivery.sinks.model import SinkChanged
from deskraft.statemachine.event_log import BEGINNING, EventPosition
from deskraft.statemachine.imports.model import AdministratorDemoted, RowsHeld
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.inventory.model import SeatDeleted, SpaceDeleted
from deskraft.statemachine.spaces.kiosks.model import KioskAdded, KioskRemoved
from deskraft.statemachine.spaces.pictures.model import PictureChanged
from deskraft.statemachine.spaces.spaces.model import SeatRevised, Space, SpaceCreated, SpaceRevised
from deskraft.statemachine.spaces.time_zones.model import BookingShifted
from deskraft.wire.spaces import WEEKDAYS
from deskraft.wire.typed import format_clock

Data = dict[str, Any]
_AttendeeEvent = AttendeeNotified | InvitationDue | AttendeeReminded | AttendeeAffected

# The event type under which other users see a booking: only the seat's state.
SEAT_STATE = "deskraft.seat.state"
_PLACE = re.compile(r"[0-9]{1,16}\.[0-9]{1,10}")
_LATEST_MS = 253_402_300_799_999  # The latest instant that RFC 3339 can represent.


class Seen(Struct, frozen=True):
    """The part of an event that anyone may see."""

    type: str
    subject: str
    data: Data


class PublicEvent(Struct, frozen=True):
    """An event in its published form.

    It is shown in full to administrators, to `users`, and to staff of all the spaces in `desks`. Everyone else sees `public`, if any.

    `subject` orders deliveries: events with the same subject are delivered in log order. Filters match on `spaces`.
    """

    type: str
    subject: str
    at_ms: int
    data: Data
    users: tuple[str, ...] = ()
    spaces: tuple[str, ...] = ()
    public: Seen | None = None
    desks: tuple[str, ...] = ()
    group_id: str = ""  # Members of this group also see the event in full.
    for_all_staff: bool = (
        False  # Staff of any space also see the event in full, except through an access token.
    )


def to_public_event(event: Event) -> PublicEvent:
    """Convert a state machine event to its published form."""
    return _PUBLIC_EVENTS[type(event)](event)


def seen_by(
    public_event: PublicEvent,
    user_id: str,
    *,
    administrator: bool = False,
    staff_of: tuple[str, ...] = (),
    group_ids: tuple[str, ...] = (),
    by_token: bool = False,
) -> PublicEvent | Seen | None:
    """Return the part of the event that this reader may see, or None. An empty `user_id` means an anonymous reader."""
    if administrator or (user_id and user_id in public_event.users) or public_event.group_id in group_ids:
        return public_event
    if staff_of and public_event.desks and all(space_id in staff_of for space_id in public_event.desks):
        return public_event
    if staff_of and public_event.for_all_staff and not by_token:
        return public_event
    return public_event.public


def cloud_event(
    cluster: str, place: EventPosition, public_event: PublicEvent, seen: PublicEvent | Seen
) -> Data:
    """Build the event in the JSON format of CloudEvents 1.0 (section 3), with its data inline."""
    return {
        "specversion": "1.0",
        "id": place_text(place),
        "source": f"/deskraft/{cluster}",
        "type": seen.type,
        "subject": seen.subject,
        "time": instant(public_event.at_ms),
        "datacontenttype": "application/json",
        "data": seen.data,
    }


def place_text(place: EventPosition) -> str:
    """Format an event position as `index.position`, which serves as the event id, the stream message id and the cursor."""
    return f"{place[0]}.{place[1]}"


def place_from(text: str) -> EventPosition | None:
    """Parse an `index.position` string, or return None if it is invalid. "0" means the beginning of the feed."""
    if text == "0":
        return BEGINNING
    if not _PLACE.fullmatch(text):
        return None
    index, _, position = text.partition(".")
    return int(index), int(position)


# The events of one entry share their time, and each repeats its slot's times, so most calls have a recent argument.
@lru_cache(maxsize=1_024)
def instant(at_ms: int) -> str:
    """Format Unix milliseconds as an RFC 3339 timestamp in UTC, with millisecond precision."""
    moment = gmtime(min(at_ms, _LATEST_MS) // 1000)
    return f"{strftime('%Y-%m-%dT%H:%M:%S', moment)}.{at_ms % 1000:03}Z"


# --- bookings -------------------------------------------------------------------------------------------------


def _place_of(record: Booking | Alternative) -> Data:
    return {
        "space_id": record.space_id,
        "seat_id": record.seat_id,
        "starts_at": instant(record.start_cell * CELL_MS),
        "ends_at": instant(record.end_cell * CELL_MS),
    }


def _state_of(booking: Booking | Alternative, state: str) -> Data:
    return {**_place_of(booking), "state": state}


def _freed(*places: Booking | Alternative) -> list[Data]:
    return [_state_of(slot, "free") for slot in places]


def seat_states(*states: Data) -> Seen:
    """Return the public event that lists seats and times that were taken or became free."""
    last = states[-1]
    return Seen(SEAT_STATE, f"spaces/{last['space_id']}/seats/{last['seat_id']}", {"places": list(states)})


def _booking_event(
    what: str,
    event: Any,
    public: Seen | None = None,
    more: Data | None = None,
    spaces: tuple[str, ...] = (),
) -> PublicEvent:
    booking: Booking = event.booking
    data = {
        "booking_id": booking.id,
        "user_id": None if booking.user_id == GUEST else booking.user_id,
        **_place_of(booking),
        "status": booking.status,
        **(more or {}),
    }
    return PublicEvent(
        type=f"deskraft.booking.{what}",
        subject=f"bookings/{booking.id}",
        at_ms=event.at_ms,
        data=data,
        users=_owners(booking.user_id),
        spaces=spaces or (booking.space_id,),
        public=public,
        desks=spaces or (booking.space_id,),
    )


def _owners(user_id: str) -> tuple[str, ...]:
    return () if user_id in NOBODY else (user_id,)


def _seat_taken(what: str, event: SeatBooked | BookingRequested) -> PublicEvent:
    more = {"by_user_id": event.by_user_id or event.booking.user_id}
    return _booking_event(what, event, seat_states(_state_of(event.booking, "taken")), more)


def _cancelled(event: BookingCancelled) -> PublicEvent:
    more = {"by_user_id": event.by_user_id, "reason": event.reason}
    return _booking_event("cancelled", event, seat_states(*_freed(*event.freed, event.booking)), more)


def _moved(event: BookingMoved) -> PublicEvent:
    before = event.before
    taken = [
        _state_of(booking, "taken")
        for booking in (event.earlier, event.approved, event.booking)
        if booking is not None
    ]
    public = seat_states(*_freed(*event.freed, before), *taken)
    spaces = tuple(dict.fromkeys((before.space_id, event.booking.space_id)))
    more: Data = {"before": _place_of(before), "by_user_id": event.by_user_id or None}
    if event.cause:
        more |= {"cause": event.cause, "reason": event.reason}
    if event.earlier is not None:
        more["earlier"] = {"id": event.earlier_id, **_place_of(event.earlier)}
    return _booking_event("moved", event, public, more, spaces)


def _released(event: BookingReleased) -> PublicEvent:
    return _booking_event("released", event, seat_states(*_freed(*event.freed, event.booking)))


def _approved(event: BookingApproved) -> PublicEvent:
    public = seat_states(*_freed(*event.freed)) if event.freed else None
    return _booking_event("approved", event, public, {"by_user_id": event.by_user_id})


def _declined(event: BookingDeclined) -> PublicEvent:
    more = {"by_user_id": event.by_user_id or None, "reason": event.reason}
    return _booking_event("declined", event, seat_states(_state_of(event.booking, "free")), more)


def _erased_bookings(event: BookingsErased) -> PublicEvent:
    data = {"booking_ids": list(event.booking_ids)}
    return PublicEvent("deskraft.booking.erased", "bookings", event.at_ms, data)


# --- waitlist -------------------------------------------------------------------------------------------------


def _waitlist_event(what: str, waiter: WaitlistEntry, at_ms: int, more: Data | None = None) -> PublicEvent:
    want = waiter.want
    data = {
        "waiter_id": waiter.id,
        "user_id": waiter.user_id,
        "space_id": want.space_id,
        "seat_id": want.seat_id or None,
        "starts_at": instant(want.start_cell * CELL_MS),
        "ends_at": instant(waiter.end_cell * CELL_MS),
        **(more or {}),
    }
    users = _owners(waiter.user_id)
    return PublicEvent(
        f"deskraft.waitlist.{what}", f"waitlist/{waiter.id}", at_ms, data, users, (want.space_id,)
    )


def _promoted(event: WaiterPromoted) -> PublicEvent:
    booking_fields = {"booking_id": event.booking.id, "seat_id": event.booking.seat_id}
    return _waitlist_event("promoted", event.waiter, event.at_ms, booking_fields)


def _assignment_event(
    what: str, event: AssignmentAffected | AssignmentChanged, more: Data, public: Seen | None = None
) -> PublicEvent:
    row = event.assignment
    data = {
        "assignment_id": row.id,
        "space_id": row.space_id,
        "seat_id": row.seat_id,
        "user_id": None if row.user_id in NOBODY else row.user_id,
        "from": date.fromordinal(row.first_day).isoformat(),
        "until": None if row.last_day == NO_END else date.fromordinal(row.last_day).isoformat(),
        "weekdays": [name for bit, name in enumerate(WEEKDAYS) if row.weekdays >> bit & 1],
        **more,
    }
    name, subject, spaces = f"deskraft.assignment.{what}", f"assignments/{row.id}", (row.space_id,)
    return PublicEvent(name, subject, event.at_ms, data, _owners(row.user_id), spaces, public, spaces)


def _assignment_affected(event: AssignmentAffected) -> PublicEvent:
    first, last = (None if day == NO_END else date.fromordinal(day).isoformat() for day in event.days)
    cause = "closure" if event.outage is None else "outage"
    more = {"cause": cause, "first": first, "last": last, "reason": event.reason}
    return _assignment_event("affected", event, more)


def _assignment_changed(event: AssignmentChanged) -> PublicEvent:
    """Map a fixed-desk change to its published event.

    Other users see only that the seat's availability has changed.
    """
    row = event.assignment
    seat_fields = {"space_id": row.space_id, "seat_id": row.seat_id}
    data = {"by_user_id": event.by_user_id or None}
    for first, last in event.days:
        data |= {"first": date.fromordinal(first).isoformat(), "last": date.fromordinal(last).isoformat()}
    public = Seen(
        "deskraft.seat.availability-changed", f"spaces/{row.space_id}/seats/{row.seat_id}", seat_fields
    )
    return _assignment_event(event.what, event, data, public)


# --- spaces ---------------------------------------------------------------------------------------------------


def _event_for_everyone(what: str, at_ms: int, data: Data, by_user_id: str | None = None) -> PublicEvent:
    subject = f"spaces/{data['space_id']}"
    if "seat_id" in data:
        subject += f"/seats/{data['seat_id']}"
    full = data if by_user_id is None else {**data, "by_user_id": by_user_id}
    name = f"deskraft.{what}"
    return PublicEvent(name, subject, at_ms, full, (), (data["space_id"],), Seen(name, subject, data))


def _space_data(space: Space) -> Data:
    return {
        "space_id": space.id,
        "name": space.name,
        "timezone": space.timezone,
        "opens": format_clock(space.opens_minutes),
        "closes": format_clock(space.closes_minutes),
        "slot_minutes": space.slot_minutes,
        "seats": [{"id": seat.id, "label": seat.label} for seat in space.seats],
        "revision": space.revision,
    }


def _space_created(event: SpaceCreated) -> PublicEvent:
    return _event_for_everyone("space.created", event.at_ms, _space_data(event.space))


def _space_revised(event: SpaceRevised) -> PublicEvent:
    data = {**_space_data(event.space), "retired": event.rules.retired}
    return _event_for_everyone("space.revised", event.at_ms, data, event.by_user_id)


def _space_deleted(event: SpaceDeleted) -> PublicEvent:
    data = {"space_id": event.space_id}
    return _event_for_everyone("space.deleted", event.at_ms, data, event.by_user_id)


def _seat_deleted(event: SeatDeleted) -> PublicEvent:
    seat_fields = {"space_id": event.space_id, "seat_id": event.seat_id}
    data = {**seat_fields, "zone": event.zone or None, "revision": event.revision}
    return _event_for_everyone("seat.deleted", event.at_ms, data, event.by_user_id)


def _check_in_set(event: CheckInSet) -> PublicEvent:
    rule = event.rule
    data = {"space_id": rule.space_id, "grace_minutes": rule.grace_minutes}
    return _event_for_everyone("space.check-in-set", event.at_ms, data, event.by_user_id)


def _seat_revised(event: SeatRevised) -> PublicEvent:
    details = event.details
    data = {
        "space_id": details.space_id,
        "seat_id": details.seat_id,
        "label": details.label,
        "zone": details.zone or None,
        "attributes": list(details.attributes),
        "floor": details.floor or None,
        "fields": {seat_field.field_id: seat_field.value for seat_field in details.values},
        "retired": details.retired,
        "revision": event.revision,
    }
    return _event_for_everyone("seat.revised", event.at_ms, data, event.by_user_id)


def _picture_changed(event: PictureChanged) -> PublicEvent:
    data = {"space_id": event.space_id, "floor": event.floor or None, "revision": event.revision or None}
    return _event_for_everyone("space.picture-changed", event.at_ms, data, event.by_user_id)


def _kiosk_event(what: str, event: KioskAdded | KioskRemoved) -> PublicEvent:
    """Map a kiosk change to an event for the space's staff.

    The public form says only that a kiosk changed, so that a removed kiosk can blank its screen immediately.
    """
    data = {
        "kiosk_id": event.kiosk_id,
        "space_id": event.space_id,
        "seat_id": event.seat_id or None,
        "by_user_id": event.by_user_id,
    }
    name, subject, space = f"deskraft.kiosk.{what}", f"spaces/{event.space_id}", (event.space_id,)
    public = Seen(name, subject, {"space_id": event.space_id})
    return PublicEvent(name, subject, event.at_ms, data, spaces=space, public=public, desks=space)


# --- users ----------------------------------------------------------------------------------------------------


def _user_event(
    what: str, event: Any, *fields: str, owner: bool = True, more: Data | None = None, space_id: str = ""
) -> PublicEvent:
    data = {"user_id": event.user_id}
    for field in fields:
        value = getattr(event, field)
        data[field] = list(value) if isinstance(value, tuple) else value
    data |= more or {}
    users = _owners(event.user_id) if owner else ()
    spaces = (space_id,) if space_id else ()
    return PublicEvent(f"deskraft.user.{what}", f"users/{event.user_id}", event.at_ms, data, users, spaces)


def _token_acted(event: TokenActed) -> PublicEvent:
    public_event = _user_event("token-acted", event, "token_id")
    public_event.data["first_event_id"] = place_text((event.index, event.first))
    public_event.data["last_event_id"] = place_text((event.index, event.last))
    return public_event


def _group_set(event: GroupSet) -> PublicEvent:
    group = event.group
    data = {"group_id": group.id, "name": group.name, "by_user_id": event.by_user_id}
    return PublicEvent("deskraft.group.set", f"groups/{group.id}", event.at_ms, data)


def _passes_changed(event: PassesChanged) -> PublicEvent:
    data = {
        "user_id": event.user_id or None,
        "group_id": event.group_id or None,
        "unit": event.unit,
        "kind": event.kind,
        "amount": in_units(event.unit, event.amount),
        "balance": in_units(event.unit, event.balance),
        "by_user_id": event.by_user_id or None,
    }
    subject = f"groups/{event.group_id}" if event.group_id else f"users/{event.user_id}"
    users = _owners(event.user_id) if event.user_id else ()
    return PublicEvent(
        "deskraft.passes.changed",
        subject,
        event.at_ms,
        data,
        users,
        group_id=event.group_id,
        for_all_staff=True,
    )


def _group_removed(event: GroupRemoved) -> PublicEvent:
    data = {"group_id": event.group_id, "by_user_id": event.by_user_id}
    return PublicEvent("deskraft.group.removed", f"groups/{event.group_id}", event.at_ms, data)


def _invited(event: Invited) -> PublicEvent:
    data = {"invitation_id": event.invitation_id, "by_user_id": event.by_user_id or None}
    return PublicEvent("deskraft.invitation.made", f"invitations/{event.invitation_id}", event.at_ms, data)


def _reset_asked(event: ResetAsked) -> PublicEvent:
    """Map a password reset request to its published event. `user_id` is null if no account has the requested login."""
    user_id = event.user_id or None
    users = (user_id,) if user_id else ()
    return PublicEvent(
        "deskraft.user.reset-asked", f"users/{user_id or 'nobody'}", event.at_ms, {"user_id": user_id}, users
    )


def _session_event(what: str, session: Session, at_ms: int) -> PublicEvent:
    data = {
        "user_id": session.user_id,
        "opened_at": instant(session.created_at_ms),
        "expires_at": instant(session.expires_at_ms),
    }
    users = _owners(session.user_id)
    return PublicEvent(f"deskraft.session.{what}", f"users/{session.user_id}", at_ms, data, users)


def _session_ended(event: SessionEnded) -> PublicEvent:
    data = {"user_id": event.user_id, "reason": event.reason}
    users = _owners(event.user_id)
    return PublicEvent("deskraft.session.ended", f"users/{event.user_id}", event.at_ms, data, users)


def _mail_text_set(event: MailTextSet) -> PublicEvent:
    data = {
        "space_id": event.space_id or None,
        "language": event.language,
        "kind": event.kind,
        "by_user_id": event.by_user_id,
    }
    return PublicEvent("deskraft.mail-text.set", "mail-texts", event.at_ms, data)


def _report_due(event: ReportDue) -> PublicEvent:
    month = f"{event.month // 12:04}-{event.month % 12 + 1:02}"
    return _user_event("report-due", event, more={"month": month})


def _colleague_booked(event: ColleagueBooked) -> PublicEvent:
    """Map a colleague's booking to an event for the notified user only. It omits the booking id, which is private to the colleague."""
    more = {"colleague_id": event.booking.user_id, **_place_of(event.booking), "others": event.others}
    return _user_event("colleague-booked", event, more=more, space_id=event.booking.space_id)


def _booking_shifted(event: BookingShifted) -> PublicEvent:
    booking = event.booking
    more = {"booking_id": booking.id, **_place_of(booking), "booked_time": format_clock(event.booked_minutes)}
    return _user_event("booking-shifted", event, more=more, space_id=booking.space_id)


def _invitation_due(event: InvitationDue) -> PublicEvent:
    """Map a due meeting invitation to its published event.

    Each attendee has their own subject, so their emails stay in order without waiting for other attendees' emails.
    """
    subject = f"meetings/{event.series_id or event.booking.id}/attendees/{event.user_id or 'guests'}"
    data = {"notice": "affected" if event.alert else event.notice, "series_id": event.series_id or None}
    return _for_attendee("invitation-due", event, data, subject)


def _for_attendee(name: str, event: _AttendeeEvent, data: Data, subject: str = "") -> PublicEvent:
    """Build a meeting event that only this attendee and administrators see. A guest has no `user_id`."""
    users, spaces = _owners(event.user_id) if event.user_id else (), (event.booking.space_id,)
    subject = subject or f"bookings/{event.booking.id}"
    return PublicEvent(
        f"deskraft.meeting.{name}", subject, event.at_ms, _attendance(event) | data, users, spaces
    )


def _attendee_declined(event: AttendeeDeclined) -> PublicEvent:
    """Build the event that notifies the organiser (`user_id`) of a declined invitation. A guest has no `attendee_id`."""
    organiser_id = None if event.booking.user_id in NOBODY else event.booking.user_id
    data = {**_attendance(event), "user_id": organiser_id, "attendee_id": event.user_id or None}
    users, spaces = _owners(event.booking.user_id), (event.booking.space_id,)
    subject = f"bookings/{event.booking.id}"
    return PublicEvent("deskraft.meeting.declined", subject, event.at_ms, data, users, spaces)


def _attendance(event: _AttendeeEvent | AttendeeDeclined) -> Data:
    return {"booking_id": event.booking.id, "user_id": event.user_id or None, **_place_of(event.booking)}


def _requests_waiting(event: RequestsWaiting) -> PublicEvent:
    return _user_event("requests-waiting", event, "space_id", "waiting", space_id=event.space_id)


def _last_day_set(event: LastDaySet) -> PublicEvent:
    last_day = date.fromordinal(event.last_day).isoformat() if event.last_day else None
    return _user_event("last-day-set", event, "by_user_id", owner=event.is_told, more={"last_day": last_day})


def _visibility_narrowed(event: VisibilityNarrowed) -> PublicEvent:
    public_event = _user_event("visibility-narrowed", event)
    return structs.replace(public_event, public=Seen(public_event.type, "users", {}))


# --- the cluster ----------------------------------------------------------------------------------------------


def _sink_changed(event: SinkChanged) -> PublicEvent:
    data = {"sink_id": event.sink_id, "by_user_id": event.by_user_id or None}
    return PublicEvent(f"deskraft.sink.{event.what}", f"sinks/{event.sink_id}", event.at_ms, data)


_PUBLIC_EVENTS: dict[type, Callable[[Any], PublicEvent]] = {
    SeatBooked: lambda event: _seat_taken("confirmed", event),
    BookingMoved: _moved,
    BookingCancelled: _cancelled,
    BookingAffected: lambda event: _booking_event("affected", event, more={"reason": event.reason}),
    BookingShifted: _booking_shifted,
    BookingCheckedIn: lambda event: _booking_event(
        "checked-in", event, more={"by_user_id": event.by_user_id}
    ),
    BookingNoted: lambda event: _booking_event("noted", event, more={"by_user_id": event.by_user_id}),
    BookingReleased: _released,
    BookingRequested: lambda event: _seat_taken("requested", event),
    BookingApproved: _approved,
    BookingDeclined: _declined,
    BookingReminded: lambda event: _booking_event("reminder", event),
    SeriesEnding: lambda event: _booking_event("series-ending", event, more={"series_id": event.series_id}),
    BookingsErased: _erased_bookings,
    WaitingBegun: lambda event: _waitlist_event("joined", event.waiter, event.at_ms),
    WaiterPromoted: _promoted,
    WaitingEnded: lambda event: _waitlist_event(event.reason, event.waiter, event.at_ms),
    AssignmentChanged: _assignment_changed,
    AssignmentAffected: _assignment_affected,
    SpaceCreated: _space_created,
    SpaceRevised: _space_revised,
    CheckInSet: _check_in_set,
    SeatRevised: _seat_revised,
    SeatDeleted: _seat_deleted,
    SpaceDeleted: _space_deleted,
    UserRegistered: lambda event: _user_event("registered", event, "role"),
    PasswordRehashed: lambda event: _user_event("password-rehashed", event, owner=False),
    PasswordChanged: lambda event: _user_event("password-changed", event),
    PasswordReset: lambda event: _user_event("password-reset", event, "by_user_id"),
    UserBlocked: lambda event: _user_event("blocked", event, "by_user_id"),
    UserUnblocked: lambda event: _user_event("unblocked", event, "by_user_id"),
    RoleChanged: lambda event: _user_event("role-changed", event, "role", "by_user_id"),
    StaffChanged: lambda event: _user_event("staff-changed", event, "staff_of", "by_user_id"),
    GroupsChanged: lambda event: _user_event("groups-changed", event, "groups", "by_user_id"),
    LimitsChanged: lambda event: _user_event("limits-changed", event, "by_user_id"),
    VisibilityNarrowed: _visibility_narrowed,
    MakerLeft: lambda event: _user_event(
        "maker-left", event, "admin_id", "ended", "kept", "ended_names", "kept_names"
    ),
    ChoicesChanged: lambda event: _user_event("choices-changed", event),
    GroupSet: _group_set,
    Invited: _invited,
    PassesChanged: _passes_changed,
    GroupRemoved: _group_removed,
    AccountErased: lambda event: _user_event("erased", event),
    AccountLapsing: lambda event: _user_event("lapsing", event),
    FactorsChanged: lambda event: _user_event("factors-changed", event, "what", "by_user_id"),
    FactorChecked: lambda event: _user_event("factor-checked", event, "method", "accepted"),
    CodesThrottled: lambda event: _user_event("codes-throttled", event),
    ResetAsked: _reset_asked,
    AddressReplaced: lambda event: _user_event("address-replaced", event),
    TokenMade: lambda event: _user_event("token-made", event, "token_id"),
    TokenRevoked: lambda event: _user_event("token-revoked", event, "token_id"),
    TokenActed: _token_acted,
    CalendarOpened: lambda event: _user_event("calendar-opened", event),
    CalendarClosed: lambda event: _user_event("calendar-closed", event),
    KioskAdded: lambda event: _kiosk_event("added", event),
    KioskRemoved: lambda event: _kiosk_event("removed", event),
    PictureChanged: _picture_changed,
    SessionOpened: lambda event: _session_event("opened", event.session, event.at_ms),
    SessionRotated: lambda event: _session_event("rotated", event.session, event.at_ms),
    SessionEnded: _session_ended,
    NotificationsSet: lambda event: _user_event("notifications-set", event),
    AddressConfirmed: lambda event: _user_event("address-confirmed", event),
    EmailsPaused: lambda event: _user_event("emails-paused", event, "cause"),
    ReportDue: _report_due,
    MailTextSet: _mail_text_set,
    ColleagueBooked: _colleague_booked,
    AttendeeNotified: lambda event: _for_attendee("notified", event, {"notice": event.notice}),
    InvitationDue: _invitation_due,
    AttendeeReminded: lambda event: _for_attendee("reminder", event, {}),
    AttendeeAffected: lambda event: _for_attendee("affected", event, {"reason": event.reason}),
    AttendeeDeclined: _attendee_declined,
    RequestsWaiting: _requests_waiting,
    ApplicantsWaiting: lambda event: _user_event("applicants-waiting", event, "waiting"),
    RowsHeld: lambda event: _user_event("rows-held", event, "waiting"),
    AdministratorDemoted: lambda event: _user_event("administrator-demoted", event, "admin_id"),
    LastDaySet: _last_day_set,
    LeaversBlocked: lambda event: _user_event("leavers-blocked", event, "waiting"),
    SinkChanged: _sink_changed,
    ClusterBorn: lambda event: PublicEvent(
        "deskraft.cluster.born", "cluster", event.at_ms, {"admin_id": event.admin_id}
    ),
    SecurityNoted: lambda it: PublicEvent(
        "deskraft.audit.security-noted", "audit", it.at_ms, {"what": it.what}
    ),
    LogInsFailed: lambda event: PublicEvent(
        "deskraft.audit.log-ins-failed", "audit", event.at_ms, {"keys": event.keys}
    ),
    ActNoted: lambda event: PublicEvent(
        "deskraft.audit.act-noted", "audit", event.at_ms, {"what": event.what}
    ),
}
