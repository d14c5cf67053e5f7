"""Converts state records to API views: local times with offsets, derived statuses, labels."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence
from datetime import date
from typing import Literal

from msgspec.structs import replace

from deskraft.api.core.json_encoding import encode
from deskraft.api.core.local_time import instant_of_cell, instant_of_ms, zone_of
from deskraft.api.core.views.people import person_view
from deskraft.statemachine.accounts.users.model import GUEST, User
from deskraft.statemachine.booking.approval.held_places import approved_place
from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.booking.bookings.placement import is_retired as is_seat_retired
from deskraft.statemachine.booking.deadlines import check_in_due_ms
from deskraft.statemachine.booking.policies import closed_zones, may_act_for
from deskraft.statemachine.booking.rooms.limits import is_overfull
from deskraft.statemachine.booking.rooms.model import Meeting
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import DAYS_OF_WEEK, Hours, Policy, Seat, Space, SpecialDays
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from deskraft.wire.accounts import MeView, UserView
from deskraft.wire.bookings import AlternativeView, AttendeeView, BookingView, GuestView
from deskraft.wire.groups import GroupNameView
from deskraft.wire.spaces import (
    DayPartView,
    FloorPictureView,
    GroupPolicyView,
    HoursView,
    OutageView,
    PolicyView,
    SeatFieldView,
    SeatView,
    SpaceView,
    SpecialDaysView,
    WeekView,
    ZoneRulesView,
)

Status = Literal["confirmed", "cancelled", "completed", "released", "requested", "declined"]

MAX_REMEMBERED_TEXTS = 6_000

_TextKey = tuple[str, str, str, str, bool, int]


def user_view(user: User) -> UserView:
    """A user without anything secret."""
    return UserView(user.id, user.login, user.role, display_name=user.display_name or None)


def me_view(state: State, user: User) -> MeView:
    """A user as they see themselves."""
    groups = group_names(state, state.accounts.groups_of(user.id))
    return MeView(
        user.id,
        user.login,
        user.role,
        staff_of(state, user.id),
        groups,
        display_name=user.display_name or None,
    )


def group_names(state: State, group_ids: Iterable[str]) -> list[GroupNameView]:
    """The names of groups; deleted ones are omitted."""
    groups = state.accounts.groups
    return [GroupNameView(each, groups[each].name) for each in group_ids if each in groups]


def staff_of(state: State, user_id: str) -> tuple[str, ...]:
    """The spaces whose front desk a user tends."""
    account_status = state.accounts.statuses.get(user_id)
    return () if account_status is None else account_status.staff_of


def is_retired(state: State, space_id: str) -> bool:
    """Whether a space can no longer be booked."""
    rules = state.spaces.rules.get(space_id)
    return rules is not None and rules.retired


def seats_shown(state: State, space: Space, reader_id: str) -> Sequence[Seat]:
    """The seats of a space except those of zones that are hidden from the reader; "" is an anonymous user."""
    unseen = {name for name, zone in closed_zones(state, reader_id, space.id).items() if zone.hidden}
    if not unseen:
        return space.seats
    known = ((seat, state.spaces.details_of(space.id, seat.id)) for seat in space.seats)
    return [seat for seat, details in known if details is None or details.zone not in unseen]


def space_view(space: Space, state: State, reader_id: str) -> SpaceView:
    """A space with its rules, and its seats except those that are hidden from the reader; "" is an anonymous user."""
    rules = rules_of(state, space.id)
    usual = Hours(space.opens_minutes, space.closes_minutes)
    week = rules.week or (usual,) * DAYS_OF_WEEK
    closed = closed_zones(state, reader_id, space.id)
    unseen = {name for name, zone in closed.items() if zone.hidden}
    seats = [seat_view(seat.id, seat.label, space, state) for seat in space.seats]
    if unseen:
        seats = [seat for seat in seats if seat.zone not in unseen]
    return SpaceView(
        id=space.id,
        name=space.name,
        timezone=space.timezone,
        opens=_clock(space.opens_minutes),
        closes=_clock(space.closes_minutes),
        slot_minutes=space.slot_minutes,
        seats=seats,
        revision=space.revision,
        hours=WeekView(*map(_hours_view, week)),
        special_days=[special_days_view(days) for days in rules.special_days],
        zones=sorted({seat.zone for seat in seats if seat.zone is not None}),
        policy=policy_view(rules.policy),
        zone_rules=[
            ZoneRulesView(
                each.zone,
                group_names(state, each.groups),
                each.release_minutes,
                each.hidden,
                each.approval_minutes,
                passes_required=each.passes_required,
            )
            for each in rules.zones
            if each.zone not in unseen
        ],
        group_policies=[
            GroupPolicyView(name, policy_view(each.policy))
            for each in rules.group_policies
            for name in group_names(state, (each.group_id,))
        ],
        day_parts=[
            DayPartView(each.name, _clock(each.starts_minutes), _clock(each.ends_minutes))
            for each in rules.day_parts
        ],
        anonymous=rules.anonymous,
        keep_history_months=rules.keep_history_months,
        room_policy=None if rules.room_policy is None else policy_view(rules.room_policy),
        room_gap_minutes=rules.room_gap_minutes,
        seat_fields=[
            SeatFieldView(each.id, each.name, each.kind, each.unit or None, list(each.options))
            for each in rules.seat_fields
        ],
        pictures=[
            FloorPictureView(each.floor or None, each.width, each.height, each.units, each.revision)
            for each in state.spaces.pictures.get(space.id, {}).values()
        ],
    )


def seat_view(seat_id: str, label: str, space: Space, state: State) -> SeatView:
    """A seat with its configured details; past outages are omitted."""
    details = state.spaces.details_of(space.id, seat_id)
    if details is None:
        return SeatView(seat_id, label)
    zone = zone_of(space.timezone)
    outages = [
        OutageView(
            instant_of_cell(each.start_cell, zone), instant_of_cell(each.end_cell, zone), each.reason or None
        )
        for each in details.outages
        if each.end_cell * CELL_MS > state.now_ms
    ]
    zone_name, place = details.zone or None, (details.x, details.y)
    fields = {each.field_id: each.value for each in details.values}
    return SeatView(
        seat_id, details.label, zone_name, details.attributes, *place, outages, fields, details.floor or None, details.turn,
        details.width, details.height, details.offset_x, details.offset_y, details.kind or "desk", details.capacity or None,
    )  # fmt: skip


def special_days_view(days: SpecialDays) -> SpecialDaysView:
    """Dates with hours of their own."""
    first, last = (date.fromordinal(each).isoformat() for each in (days.first_day, days.last_day))
    hours = _hours_view(days.hours)
    opens, closes = (hours.opens, hours.closes) if hours else (None, None)
    return SpecialDaysView(first, last, opens, closes, days.reason or None)


def policy_view(policy: Policy) -> PolicyView:
    """The limits of a space; null: no such limit."""
    return PolicyView(
        horizon_days=policy.horizon_days or None,
        longest_minutes=policy.longest_minutes or None,
        live_bookings=policy.live_bookings or None,
        daily_bookings=policy.daily_bookings or None,
        one_seat_at_a_time=policy.one_seat_at_a_time,
        cancel_cutoff_minutes=policy.cancel_cutoff_minutes or None,
        gap_minutes=policy.gap_minutes or None,
        notice_minutes=policy.notice_minutes or None,
        approval_minutes=policy.approval_minutes or None,
        daily_minutes=policy.daily_minutes or None,
        weekly_minutes=policy.weekly_minutes or None,
        monthly_minutes=policy.monthly_minutes or None,
        one_seat_everywhere=policy.one_seat_everywhere,
        passes_required=policy.passes_required,
    )


def _hours_view(hours: Hours) -> HoursView | None:
    return None if hours.closed else HoursView(_clock(hours.opens_minutes), _clock(hours.closes_minutes))


class BookingTexts:
    """Bookings as JSON text. A booking is rendered once for each of its revisions and what it depends on besides: the rules
    of its space, whether it is completed, its check-in deadline, and whether its own user reads it.
    Two generations of at most MAX_REMEMBERED_TEXTS each are kept.
    """

    def __init__(self) -> None:
        self._young: dict[_TextKey, bytes] = {}
        self._old: dict[_TextKey, bytes] = {}

    def text(self, booking: Booking, state: State, status: Status, reader_id: str) -> bytes:
        """`booking_view`, encoded."""
        if booking.id in state.meetings.by_booking:  # differs by reader, and names people
            return encode(booking_view(booking, state, status, reader_id))
        space = state.spaces.by_id.get(booking.space_id)
        # Bookings that were erased together share a revision.
        key = (
            booking.id,
            booking.revision,
            status,
            space.revision if space else "",
            reader_id == booking.user_id,
            check_in_due_ms(state, booking),
        )
        text = self._young.get(key)
        return text if text is not None else self._made(key, booking, state, status, reader_id)

    def _made(self, key: _TextKey, booking: Booking, state: State, status: Status, reader_id: str) -> bytes:
        text = self._old.get(key)
        if text is None:
            text = encode(booking_view(booking, state, status, reader_id))
        if len(self._young) >= MAX_REMEMBERED_TEXTS:
            self._old, self._young = self._young, {}
        self._young[key] = text
        return text

    def page(self, texts: list[bytes], cursor: str | None) -> bytes:
        """`BookingsView`, encoded."""
        return b'{"items":[' + b",".join(texts) + b'],"next":' + encode(cursor) + b"}"


def booking_view(booking: Booking, state: State, status: Status, reader_id: str) -> BookingView:
    """A booking with its displayed status (`status_at`), for an authorised viewer; "" is a viewer other than its owner."""
    space = state.spaces.by_id.get(booking.space_id)
    zone = zone_of(space.timezone if space else "UTC")
    details = state.bookings.details_of(booking)
    due_ms = check_in_due_ms(state, booking)
    view = BookingView(
        id=booking.id,
        space_id=booking.space_id,
        seat_id=booking.seat_id,
        seat_label=_label(state, space, booking.seat_id),
        user_id=None if booking.user_id == GUEST else booking.user_id,
        starts_at=instant_of_cell(booking.start_cell, zone),
        ends_at=instant_of_cell(booking.end_cell, zone),
        timezone=space.timezone if space else "UTC",
        status=status,
        created_at=instant_of_ms(booking.created_at_ms, zone),
        cancelled_at=instant_of_ms(booking.cancelled_at_ms, zone) if booking.cancelled_at_ms else None,
        revision=booking.revision,
        guest=GuestView(details.guest) if details is not None and details.guest else None,
        note=details.note or None if details is not None else None,
        seat_unavailable=status == "confirmed" and is_seat_unavailable(state, booking),
        subject=subject_of(booking, state) or None if reader_id == booking.user_id else None,
        check_in_by=instant_of_ms(due_ms, zone) if due_ms else None,
        approved_place=approved_place_view(booking, state) if status == "requested" else None,
    )
    meeting = state.meetings.by_booking.get(booking.id)
    return view if meeting is None else _with_attendees(view, booking, meeting, state, reader_id)


def _with_attendees(
    view: BookingView, booking: Booking, meeting: Meeting, state: State, reader_id: str
) -> BookingView:
    """An attendee sees the title and the organiser; the note and the guests' addresses only if they may change the booking."""
    attends = meeting.member(reader_id) is not None
    manages = reader_id in ("", booking.user_id) or may_act_for(
        state, reader_id, booking.user_id, booking.space_id
    )
    if not (attends or manages):  # they were taken off the list, and repeat a request with its key
        return replace(view, note=None)
    attendees = []
    for each in meeting.attendees:
        user = state.accounts.users.get(each.user_id)
        if name := each.name if user is None else user.display_name or user.login:  # else removed or erased
            email, withheld = (each.email or None, each.withheld) if manages else (None, False)
            attendees.append(AttendeeView(each.user_id or None, name, each.status, email, withheld))
    if not attends:
        return replace(view, attendees=attendees)
    organiser = state.accounts.users.get(booking.user_id)
    return replace(
        view,
        attendees=attendees,
        organiser=None if organiser is None else person_view(organiser),
        subject=subject_of(booking, state) or None,
        note=view.note if manages else None,
    )


def approved_place_view(booking: Booking, state: State) -> AlternativeView | None:
    """What a changed booking returns to if the change is declined."""
    place = approved_place(state, booking)
    return None if place is None else views_of((place,), state)[0]


def subject_of(booking: Booking, state: State) -> str:
    """The private subject of a booking, shown only to its user."""
    details = state.bookings.details_of(booking)
    return "" if details is None else details.subject


def is_seat_unavailable(state: State, booking: Booking) -> bool:
    """Whether the seat of a booking is out of service at its time, retired or too small: the booking was kept, and needs another one."""
    place = booking.space_id, booking.seat_id
    return (
        is_seat_retired(state, *place)
        or is_overfull(state, booking)
        or state.occupancy.out_of_service(*place, booking.start_cell, booking.end_cell)
    )


def status_at(booking: Booking, now_ms: int) -> Status:
    """The status that people see: a confirmed booking whose end is past is completed."""
    if booking.status == "confirmed" and booking.end_cell * CELL_MS <= now_ms:
        return "completed"
    return booking.status


def views_of(alternatives: Iterable[Alternative], state: State) -> list[AlternativeView]:
    """Free places as people see them."""
    views = []
    for each in alternatives:
        space = state.spaces.by_id.get(each.space_id)
        zone = zone_of(space.timezone if space else "UTC")
        times = instant_of_cell(each.start_cell, zone), instant_of_cell(each.end_cell, zone)
        views.append(AlternativeView(each.space_id, each.seat_id, *times))
    return views


def etag(revision: str, *besides: object) -> tuple[str, str]:
    """The header that names a revision.

    A strong ETag promises equal bytes (RFC 9110, 8.8.1), and some views depend on more than the revision: on time, or on the record of
    another resource. `besides` holds those values; if all are empty, the revision suffices. `If-Match` compares only the revision
    (`RequestContext.if_match`).
    """
    if not any(besides):
        return "ETag", f'"{revision}"'
    digest = hashlib.blake2b(repr(besides).encode(), digest_size=4).hexdigest()
    return "ETag", f'"{revision}-{digest}"'


def booking_etag(booking: Booking, state: State, status: Status, reader_id: str) -> tuple[str, str]:
    """The ETag of a booking's view, which also shows what its space is called and where its clocks are, and not everything to everybody."""
    space = state.spaces.by_id.get(booking.space_id)
    changed_since = space is not None and _place(space.revision) > _place(booking.revision)
    derived = "" if status == booking.status else status
    withheld = reader_id != booking.user_id and bool(subject_of(booking, state))
    rules_revision = space.revision if space is not None and changed_since else ""
    if booking.id in state.meetings.by_booking:
        return etag(booking.revision, encode(booking_view(booking, state, status, reader_id)))
    return etag(booking.revision, derived, rules_revision, withheld, check_in_due_ms(state, booking))


def space_etag(view: SpaceView, *, more_seats: Iterable[SeatView] = ()) -> tuple[str, str]:
    """The ETag of a space's view, from which outages vanish once they are over. Who sees other zones sees other rules of them, and
    groups are renamed; a picture has a revision of its own.
    """
    outages = sum(len(seat.outages) for seat in (*view.seats, *more_seats))
    groups = (each.group for each in view.group_policies)
    return etag(view.revision, outages, *view.zone_rules, *groups, *view.pictures)


def _place(revision: str) -> tuple[int, int]:
    index, _, position = revision.partition(".")
    return int(index), int(position)


def _clock(minutes: int) -> str:
    return f"{minutes // 60:02}:{minutes % 60:02}"


def _label(state: State, space: Space | None, seat_id: str) -> str:
    if space is not None:
        if (label := state.spaces.labels_of(space).get(seat_id)) is not None:
            return label
        details = state.spaces.details_of(space.id, seat_id)
        if details is not None:  # a retired seat
            return details.label
    return seat_id
