"""Worst cases of rooms: full attendee lists, guests who all receive email, and a member on the maximum number of lists."""

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.booking.approval.held_places import place_of, vacate
from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit, EditAttendees, NewSubject
from deskraft.statemachine.booking.bookings.model import BookSeat, CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.rooms import invitations, notices
from deskraft.statemachine.booking.rooms.model import (
    Attendee,
    BookRoom,
    DeclineAsGuest,
    DeclineMeeting,
    ImportedMeeting,
    Invitations,
    Invitee,
    Meeting,
    SeriesTemplate,
    SetAttendees,
)
from deskraft.statemachine.booking.series.model import (
    BookSeries,
    ChangeSeries,
    ExtendSeries,
    Series,
    SeriesPlan,
)
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.imports.model import ImportBookings
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces import pending
from deskraft.statemachine.spaces.spaces.model import SeatDetails
from deskraft.statemachine.store.timers import CHANGE_DUE, INVITATION_DUE, MEETING_DUE, SERIES_DUE
from scripts.tools.benchmarks.worst.office import EMPTY_DAY, MEMBER, REGULAR, SPACE, Office, cell, date_of
from scripts.tools.benchmarks.worst.registry import command, read, timer


def _guests(office: Office, prefix: str) -> Invitations:
    numbers = range(office.size.request(limits.MAX_ATTENDEES))
    return Invitations(tuple(Invitee("", "Guest", f"{prefix}{each}@example.org") for each in numbers))


def _make_room(office: Office) -> None:
    office.state.put_seat_details(
        SeatDetails(SPACE, "s0", "Hall", kind="room", capacity=limits.MAX_ROOM_CAPACITY)
    )


def _meetings(office: Office, count: int) -> list[str]:
    """Create `count` meetings organised by `REGULAR`, with `MEMBER` and a full guest list, and return their booking ids.

    The lists have their maximum length at every size, because one list is processed in a single step.
    """
    _make_room(office)
    guests = (
        Attendee(each, "", "Guest", f"g{each}@example.org", mailed=True)
        for each in range(2, limits.MAX_ATTENDEES + 1)
    )
    attendees = (Attendee(1, MEMBER, "", ""), *guests)
    bookings = [office.add_booking(REGULAR, 0, cell(EMPTY_DAY, hour)) for hour in range(count)]
    for each in bookings:
        result = notices.announced(office.state, each)
        office.state.meetings.put(
            Meeting(each.id, attendees, len(attendees), "en", result, notices.forget_at_ms(each)), REGULAR
        )
    return [each.id for each in bookings]


@command(BookRoom)
def _book(office: Office) -> Command:
    _make_room(office)
    return BookRoom(BookFor("", "", "", office.want("meeting", 0, cell(EMPTY_DAY))), _guests(office, "g"))


def _full_lists(office: Office) -> list[BookSeat]:
    """Return as many room bookings as one command may make with a full attendee list for each."""
    _make_room(office)
    count = office.size.request(limits.MAX_INVITED_AT_ONCE // limits.MAX_ATTENDEES)
    return [office.want(f"meeting{hour}", 0, cell(EMPTY_DAY, hour)) for hour in range(count)]


@command(BookSeries, "of meetings")
def _book_series(office: Office) -> Command:
    return BookSeries(
        "new", "FREQ=DAILY", False, tuple(_full_lists(office)), "", _guests(office, "g"), "Title"
    )


@command(ImportBookings, "of meetings")
def _import(office: Office) -> Command:
    wants, invitees = _full_lists(office), _guests(office, "g").invitees
    meetings = tuple(ImportedMeeting(each.booking_id, invitees) for each in wants)
    return ImportBookings(tuple(BookFor(MEMBER, "", "", each) for each in wants), meetings=meetings)


@command(SetAttendees, "replaces everybody")
def _replace_all(office: Office) -> Command:
    return SetAttendees(_meetings(office, 1)[0], _guests(office, "new"))


@command(EditAttendees, "replaces everybody")
def _edit_all(office: Office) -> Command:
    (booking_id,) = _meetings(office, 1)
    edit = AttendeeEdit(_guests(office, "new"), _everybody(office, booking_id))
    return EditAttendees(booking_id, edit, NewSubject("Renamed"))


def _everybody(office: Office, booking_id: str) -> tuple[Invitee, ...]:
    attendees = office.state.meetings.by_booking[booking_id].attendees
    return tuple(Invitee(each.user_id, each.name, each.email) for each in attendees)


def _series(office: Office) -> Series:
    """Create a series of maximum length, with a full attendee list on each date."""
    ids = _meetings(office, office.size.request(limits.MAX_SERIES_BOOKINGS))
    created_ms = office.state.bookings.by_id[ids[0]].created_at_ms
    series = Series("meetings", REGULAR, "FREQ=DAILY", tuple(ids), created_ms, "1.0")
    office.state.series.add(series)
    return series


@command(ChangeSeries, "replaces everybody", by=REGULAR)
def _change_series(office: Office) -> Command:
    series = _series(office)
    invitees = _guests(office, "new").invitees[: limits.MAX_INVITED_AT_ONCE // len(series.booking_ids)]
    return ChangeSeries(series.id, "", "Title", Invitations(invitees))


@command(ChangeSeries, "removes and adds everybody", by=REGULAR)
def _edit_series(office: Office) -> Command:
    series = _series(office)
    invitees = _guests(office, "new").invitees[: limits.MAX_INVITED_AT_ONCE // len(series.booking_ids)]
    edit = AttendeeEdit(Invitations(invitees), _everybody(office, series.booking_ids[0]))
    return ChangeSeries(series.id, "", "Title", None, edit)


@command(ExtendSeries, "after a long history", by=REGULAR)
def _extend_series(office: Office) -> Command:
    """Extend a series that lists the most dates, by as many dates as one command may invite a full list to."""
    (last,), items = _meetings(office, 1), _full_lists(office)
    ids = (*(f"archived{number}" for number in range(limits.MAX_SERIES_HISTORY - 1)), last)
    booking = office.state.bookings.by_id[last]
    office.state.series.add(Series("long", REGULAR, "FREQ=DAILY", ids, booking.created_at_ms, "1.0"))
    plan = SeriesPlan("FREQ=DAILY", place_of(booking), tuple(range(len(ids))), "1.0")
    wants = tuple(office.want(item.booking_id, 0, cell(EMPTY_DAY, 1 + at)) for at, item in enumerate(items))
    return ExtendSeries("long", plan, wants, tuple(range(len(ids), len(ids) + len(wants))), False)


@command(RestoreBooking, "before the cancellation is announced", by=REGULAR)
def _restore(office: Office) -> Command:
    """Restore a date of the longest series, so that a full list gets both the cancellation and the invitation."""
    booking = office.state.bookings.by_id[_series(office).booking_ids[0]]
    vacate(office.state, (place_of(booking),))
    office.state.bookings.end(replace(booking, status="cancelled", cancelled_at_ms=office.now_ms))
    return RestoreBooking(office.want(booking.id, 0, booking.start_cell))


@command(RestoreBooking, "within five minutes", by=REGULAR)
def _undo(office: Office) -> Command:
    """Undo the cancellation of a date of the longest series, after its owner has placed the most bookings that are listed."""
    first, *others = _series(office).booking_ids
    office.prepare(CancelBooking(first), REGULAR)
    for booking_id in others:
        office.state.undo.note_placed(REGULAR, booking_id)
    return RestoreBooking(office.want(first, 0, office.state.bookings.by_id[first].start_cell))


@command(ChangeSeries, "with cancelled dates", by=REGULAR)
def _change_cancelled_dates(office: Office) -> Command:
    """Replace a full list on the longest series, of which only one date is live."""
    series = _series(office)
    for booking_id in series.booking_ids[1:]:
        meeting = office.state.meetings.by_booking[booking_id]
        booking = replace(
            office.state.bookings.by_id[booking_id], status="cancelled", cancelled_at_ms=office.now_ms
        )
        vacate(office.state, (place_of(booking),))
        office.state.bookings.end(booking)
        office.state.meetings.put(
            replace(meeting, announced=notices.announced(office.state, booking)), REGULAR
        )
    return ChangeSeries(series.id, "", "Title", _guests(office, "new"))


@timer(SERIES_DUE, "series run out")
def _remind_owners(office: Office) -> None:
    last = office.held[REGULAR][-1]
    ids = (*(f"archived{number}" for number in range(limits.MAX_SERIES_HISTORY - 1)), last.id)
    for number in range(office.size.request(2 * limits.MAX_DUE_PER_ENTRY)):
        series = Series(f"long{number}", REGULAR, "FREQ=DAILY", ids, office.now_ms, "1.0", (), office.now_ms)
        office.state.series.add(series)


@command(TransferHoldings, "of a series of meetings")
def _transfer(office: Office) -> Command:
    _series(office)
    count = office.size.request(limits.MAX_SERIES_BOOKINGS)
    return TransferHoldings(REGULAR, MEMBER, True, tuple(f"copy{number}" for number in range(2 * count)))


@command(TransferHoldings, "of everything")
def _transfer_all(office: Office) -> Command:
    count = office.size.request(limits.MAX_SERIES_BOOKINGS)
    return TransferHoldings(MEMBER, REGULAR, False, tuple(f"copy{number}" for number in range(2 * count)))


@command(ConfirmAddress, "with missed invitations", by=MEMBER)
def _confirm_first_address(office: Office) -> Command:
    _meetings(office, office.size.request(limits.MISSED_INVITATIONS))
    office.state.notifications.drop_settings(MEMBER)
    office.prepare(SetNotifications("first@example.org", "en", ("confirmed",), 0), MEMBER)
    return ConfirmAddress("first@example.org")


@command(DeclineMeeting, "for a series", by=MEMBER)
def _decline_series(office: Office) -> Command:
    return DeclineMeeting(_series(office).booking_ids[0], series=True)


@command(DeclineMeeting, by=MEMBER)
def _decline(office: Office) -> Command:
    return DeclineMeeting(_meetings(office, 1)[0])


@command(DeclineAsGuest)
def _decline_as_guest(office: Office) -> Command:
    return DeclineAsGuest(_meetings(office, 1)[0], limits.MAX_ATTENDEES)


@command(DeleteAccount, "of an attendee")
def _erase_attendee(office: Office) -> Command:
    _meetings(office, office.size.request(limits.MAX_MEETINGS_PER_MEMBER))
    return DeleteAccount(MEMBER)


@command(DeleteAccount, "of a member in many templates")
def _erase_from_templates(office: Office) -> Command:
    invitees = (Invitee(MEMBER), *_guests(office, "guest").invitees[1:])
    ids = (office.held[REGULAR][-1].id,)
    for number in range(office.size.request(limits.MAX_MEETINGS_PER_MEMBER)):
        series = Series(f"changed{number}", REGULAR, "FREQ=DAILY", ids, office.now_ms, "1.0")
        office.state.series.add(series)
        office.state.meetings.put_template(SeriesTemplate(series.id, REGULAR, "Title", Invitations(invitees)))
    return DeleteAccount(MEMBER)


@timer(MEETING_DUE, "meetings change")
def _announce(office: Office) -> None:
    for booking_id in _meetings(office, office.size.request(2 * limits.MAX_DUE_PER_ENTRY)):
        meeting = office.state.meetings.by_booking[booking_id]
        result = replace(meeting.announced, status="requested")
        office.state.meetings.put(replace(meeting, announced=result, changed_ms=office.now_ms), REGULAR)


@timer(CHANGE_DUE, "a room is renamed")
def _rename(office: Office) -> None:
    _meetings(office, office.size.request(2 * limits.MAX_DUE_PER_ENTRY))
    before = replace(office.state.spaces.by_id[SPACE], name="Earlier name")
    pending.announce_names(office.state, ApplyContext(office.state.index, office.now_ms), before)


@timer(INVITATION_DUE, "invitations are sent")
def _send(office: Office) -> None:
    context = ApplyContext(office.state.index, office.now_ms)
    for booking_id in _meetings(office, office.size.request(limits.MAX_SERIES_BOOKINGS)):
        for attendee in office.state.meetings.by_booking[booking_id].attendees:
            invitations.queue(
                office.state, context, office.state.bookings.by_id[booking_id], attendee, "updated"
            )


read("/api/v1/rooms", f"?date={date_of(EMPTY_DAY)}&time=10:00", by=MEMBER)
read("/api/v1/invitees", "?search=p", by=MEMBER)
read("/decline/{link}", statuses=(200, 404))
