"""Worst cases of the commands for bookings, waitlists and spaces."""

from itertools import cycle

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.user_limits.model import OwnLimits, OwnPolicy
from deskraft.statemachine.booking.approval.held_places import occupy, place_of, vacate
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, CancelBooking, Continuation
from deskraft.statemachine.booking.checkin.model import CheckIn, SetCheckIn
from deskraft.statemachine.booking.front_desk.model import (
    BookFirstFree,
    BookFor,
    FreeSeat,
    MarkNoShow,
    WriteNote,
)
from deskraft.statemachine.booking.moves.model import EndBooking, MoveBooking, at_its_time
from deskraft.statemachine.booking.series.model import (
    AnswerSeries,
    BookSeries,
    CancelSeries,
    GiveUpDays,
    MoveSeries,
    Series,
)
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, LeaveWaitlist
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.imports.model import (
    History,
    ImportBookings,
    ImportSeats,
    PastBooking,
    SeatsOfSpace,
)
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.model import ChangeSeats, DeleteSpace
from deskraft.statemachine.spaces.kiosks.model import AddKiosk, RemoveKiosk
from deskraft.statemachine.spaces.pictures.model import (
    AddPicturePart,
    PicturePart,
    PutPicture,
    RemovePicture,
    part_id,
)
from deskraft.statemachine.spaces.spaces import rules as spaces
from deskraft.statemachine.spaces.spaces.model import (
    CLOSED,
    ChangeConsent,
    CreateSpace,
    Hours,
    NewSpace,
    Outage,
    Policy,
    PutSeat,
    Review,
    ReviseSpace,
    SeatDetails,
    SpaceRules,
    SpecialDays,
)
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.state import State
from scripts.tools.benchmarks.worst.accounts import PICTURE, add_requests
from scripts.tools.benchmarks.worst.office import (
    EMPTY_DAY,
    MEMBER,
    REGULAR,
    SPACE,
    Office,
    cell,
    date_of,
    seats,
    secret_hash,
)
from scripts.tools.benchmarks.worst.registry import command, fixed
from scripts.tools.model.builders import DAY_MS, HOUR

KEEP = ChangeConsent("", "keep", "")
HEAVY_BATCH = 100  # Number of commands in one batch.

fixed(SetCheckIn(SPACE, 15))
fixed(CancelSeries(f"series-{MEMBER}", "", ""), by=MEMBER)
fixed(LeaveWaitlist("w0"), by=MEMBER)
fixed(AddKiosk("new", SPACE, "", "Door", initials=True, secret_hash=secret_hash("new")))
fixed(RemoveKiosk(SPACE, "kiosk"))
fixed(PICTURE)
fixed(RemovePicture(SPACE, ""))


@command(BirthCluster)
def _bootstrap_command(office: Office) -> Command:
    version, office.state = office.state.version, State()
    office.state.version = version
    first = NewSpace("first", "First", "UTC", 0, 1440, 60, seats(office.size.seats))
    return BirthCluster(
        "root", "root", "root", "hash", tuple(replace(first, id=f"space{number}") for number in range(10))
    )


@command(BookSeat, by=REGULAR)
def _book(office: Office) -> Command:
    return office.want("new", office.size.seats - 4, cell(1), 24)


@command(BookSeat, "on a full day", by=REGULAR, expect="seat-taken")
def _book_taken(office: Office) -> Command:
    return office.want("new", 0, cell(0))


def _want_with_gap(office: Office) -> Command:
    policy = Policy(gap_minutes=10 * 365 * 24 * 60)
    office.state.accounts.put_own_limits(OwnLimits(REGULAR, (OwnPolicy(SPACE, policy),)))
    return office.want("new", 0, cell(EMPTY_DAY))


@command(BookSeat, "with a gap of ten years", by=REGULAR, expect="too-close")
def _book_with_gap(office: Office) -> Command:
    return _want_with_gap(office)


@command(BookSeat, "with a gap of ten years and a continued stay", by=REGULAR, expect="too-close")
def _book_with_gap_and_stay(office: Office) -> Command:
    booking = office.add_booking(REGULAR, 1, cell(EMPTY_DAY, 5))
    office.state.bookings.continuations[booking.id] = Continuation(
        booking.id, "first", booking.start_cell - 1
    )
    return _want_with_gap(office)


@command(BookFor)
def _book_for(office: Office) -> Command:
    return BookFor(
        MEMBER, "", "n" * limits.MAX_NOTE_CHARS, office.want("new", office.size.seats - 4, cell(1), 24)
    )


def _any_desk(office: Office, start: int, slots: int) -> Command:
    request = BookFor("", "", "", office.want("new", None, start, slots))
    return BookFirstFree(request, tuple(range(office.size.seats)))


@command(BookFirstFree, "on a full day", by=REGULAR, expect="seat-taken")
def _book_any_taken(office: Office) -> Command:
    return _any_desk(office, cell(0), 1)


@command(BookFirstFree, "for a week, with all but one seat broken", by=REGULAR)
def _book_any_broken(office: Office) -> Command:
    start = cell(EMPTY_DAY)
    outages = tuple(
        Outage(start - days, start - days + 1, "") for days in range(limits.MAX_OUTAGES - 1, -1, -1)
    )
    for seat in office.space.seats[:-1]:
        office.state.put_seat_details(SeatDetails(SPACE, seat.id, seat.label, outages=outages))
    return _any_desk(office, start, 7 * 24)


def wants_of(
    office: Office, limit: int, seat: int, first_day: int, name: str = "new"
) -> tuple[BookSeat, ...]:
    return tuple(
        office.want(f"{name}-{hour}", seat, cell(first_day, hour))
        for hour in range(office.size.request(limit))
    )


@command(BookTogether, by=REGULAR)
def _basket(office: Office) -> Command:
    return BookTogether(wants_of(office, limits.MAX_BASKET_ITEMS, office.size.seats - 4, 1))


@command(BookSeries, by=REGULAR)
def _series(office: Office) -> Command:
    return BookSeries(
        "new", "FREQ=DAILY", False, wants_of(office, limits.MAX_SERIES_BOOKINGS, office.size.seats - 4, 1)
    )


@command(BookSeries, "on a full day", by=REGULAR, expect="seat-taken")
def _taken_series(office: Office) -> Command:
    count = office.size.request(limits.MAX_SERIES_BOOKINGS)
    items = tuple(office.want(f"new-{number}", 0, cell(0)) for number in range(count))
    return BookSeries("new", "FREQ=DAILY", False, items)


@command(BookSeries, "in a batch", by=REGULAR)
def _many_series(office: Office) -> list[Command]:
    return [
        BookSeries(
            f"new{number}",
            "FREQ=DAILY",
            False,
            tuple(
                office.want(f"new{number}-{day}", 0, cell(EMPTY_DAY + 60 * (number // 24) + day, number % 24))
                for day in range(limits.MAX_SERIES_BOOKINGS)
            ),
        )
        for number in range(office.size.request(HEAVY_BATCH))
    ]


@command(CancelBooking, by=MEMBER)
def _cancel(office: Office) -> Command:
    return CancelBooking(office.held[MEMBER][0].id)


@command(CancelBooking, "in a batch")
def _cancel_many(office: Office) -> list[Command]:
    return [CancelBooking(each.id) for each in office.held[MEMBER][: office.size.request(HEAVY_BATCH)]]


@command(GiveUpDays, by=MEMBER)
def _give_up(office: Office) -> Command:
    """Build a command that gives up the maximum number of bookings, on days where the member has no waitlist entries."""
    count = office.size.request(limits.MAX_GIVEN_UP)
    for hour in range(count):
        office.add_booking(MEMBER, 0, cell(EMPTY_DAY, hour))
    return GiveUpDays(((SPACE, cell(EMPTY_DAY), cell(EMPTY_DAY, count)),), "")


@command(GiveUpDays, "that others wait for", by=REGULAR)
def _give_up_wanted(office: Office) -> Command:
    return GiveUpDays(((SPACE, cell(1), cell(1, office.size.request(limits.MAX_GIVEN_UP))),), "")


@command(GiveUpDays, "of too many bookings", by=MEMBER, expect="too-many-affected")
def _give_up_too_many(office: Office) -> Command:
    for hour in range(limits.MAX_GIVEN_UP + 1):
        office.add_booking(MEMBER, 0, cell(EMPTY_DAY, hour))
    return GiveUpDays(((SPACE, cell(0), cell(EMPTY_DAY + 30)),), "")


def _move(office: Office, booking: Booking) -> MoveBooking:
    return MoveBooking(
        booking.revision, office.want(booking.id, office.size.seats - 4, booking.start_cell + HOUR)
    )


@command(MoveBooking, by=REGULAR)
def _move_one(office: Office) -> Command:
    return _move(office, office.held[REGULAR][0])


@command(MoveSeries, by=REGULAR)
def _move_series(office: Office) -> Command:
    held = office.held[REGULAR][: office.size.request(limits.MAX_SERIES_BOOKINGS)]
    return MoveSeries(f"series-{REGULAR}", tuple(_move(office, each) for each in held))


@command(JoinWaitlist, by=REGULAR)
def _join(office: Office) -> Command:
    return JoinWaitlist("new", office.want("new", None, office.line_start(len(office.waiters)), 2))


@command(CheckIn, by=MEMBER)
def _check_in(office: Office) -> Command:
    return CheckIn(office.add_booking(MEMBER, 0, office.now_ms // CELL_MS).id)


def _running(office: Office) -> str:
    """Add a long booking that began half an hour ago, and return its id."""
    running = office.add_booking(REGULAR, 0, office.now_ms // CELL_MS - HOUR // 2)
    longer = replace(running, end_cell=cell(0), created_at_ms=running.start_cell * CELL_MS)
    vacate(office.state, (place_of(running),))
    assert occupy(office.state, (place_of(longer),))
    office.state.bookings.move(longer)
    return running.id


@command(MoveBooking, "of a seated person")
def _move_seated(office: Office) -> Command:
    """Move a booking in its second slot, with the longest history to copy."""
    bookings = office.state.bookings
    booking = bookings.by_id[_running(office)]
    vacate(office.state, (place_of(booking),))
    booking = replace(booking, start_cell=booking.start_cell - HOUR)
    assert occupy(office.state, (place_of(booking),))
    bookings.move(booking)
    for _ in range(limits.MAX_STEPS_PER_BOOKING - 1):
        history.note_made(office.state, booking, REGULAR)
    seat_id = office.space.seats[office.size.seats - 4].id
    return MoveBooking(booking.revision, at_its_time(booking, seat_id, office.space.revision))


@command(EndBooking, by=REGULAR)
def _end(office: Office) -> Command:
    return EndBooking(_running(office))


@command(MarkNoShow)
def _mark_no_show(office: Office) -> Command:
    return MarkNoShow(_running(office))


@command(FreeSeat)
def _free_seat(office: Office) -> Command:
    return FreeSeat(_running(office))


@command(WriteNote, by=MEMBER)
def _write_note(office: Office) -> Command:
    return WriteNote(office.held[MEMBER][0].id, "n" * limits.MAX_NOTE_CHARS)


@command(AnswerRequest)
def _decline(office: Office) -> Command:
    add_requests(office, office.now_ms + DAY_MS, 1)
    return AnswerRequest(office.held_by_waiters[0].id, approved=False)


@command(AnswerSeries)
def _decline_series(office: Office) -> Command:
    """Build the rejection of a requested series whose slots all have waitlist entries."""
    count = office.size.request(limits.MAX_SERIES_BOOKINGS)
    add_requests(office, office.now_ms + DAY_MS, count)
    ids = tuple(each.id for each in office.held_by_waiters[:count])
    office.state.series.add(Series("asked", MEMBER, "FREQ=DAILY", ids, office.now_ms, "1.0"))
    shown = tuple((each, office.state.bookings.by_id[each].revision) for each in ids)
    return AnswerSeries("asked", approved=False, shown=shown)


@command(CreateSpace)
def _create_space(office: Office) -> Command:
    return CreateSpace(NewSpace("new", "New", "UTC", 0, 1440, 60, seats(office.size.seats)))


def revision_of(office: Office, rules: SpaceRules, closing: tuple[tuple[int, int], ...] = ()) -> Command:
    """Build a change of the space's rules, with consent to cancel the affected bookings."""
    space, closed = office.space, {start for start, end in closing if end - start >= CELLS_PER_DAY}
    hours = rules.week[0].closes_minutes // 60 if rules.week else 24
    windows = tuple((cell(day), hours) for day in range(office.line_days + 2) if cell(day) not in closed)
    change = ReviseSpace(
        SPACE, space.revision, space.name, "UTC", 60, rules, closing, limits.MAX_CELL, KEEP, windows
    )
    token = spaces.token_of(spaces.affected_by_revision(office.state, change, office.now_ms) or [])
    return replace(change, consent=ChangeConsent(token, "cancel", "Closed"))


@command(ReviseSpace, "closes days")
def _close_days(office: Office) -> Command:
    """Build a closure of a week in which waitlisted users have bookings, shortened to stay within the cancellation limit."""
    days = min(7, limits.MAX_AFFECTED // (office.size.waiters // office.line_days + 48))
    special = SpecialDays(date_of(1).toordinal(), date_of(days).toordinal(), CLOSED, "")
    rules = replace(office.state.spaces.rules[SPACE], special_days=(special,))
    return revision_of(office, rules, tuple((cell(day), cell(day + 1)) for day in range(1, days + 1)))


@command(ReviseSpace, "shortens the hours")
def _shorten_hours(office: Office) -> Command:
    rules = replace(office.state.spaces.rules[SPACE], week=(Hours(0, 23 * 60),) * 7)
    return revision_of(
        office, rules, tuple((cell(day, 23), cell(day + 1)) for day in range(office.size.request(1_000)))
    )


_SEASONS = tuple(
    (number * 182 * CELLS_PER_DAY, 12 * (number % 2)) for number in range(limits.MAX_ZONE_OFFSETS)
)


@command(ReviseSpace, "changes the zone, with a review")
def _change_zone(office: Office) -> Command:
    """Build a time zone change that affects every booking of the space. Later log entries cancel the bookings."""
    change = replace(revision_of(office, office.state.spaces.rules[SPACE]), offsets=(((0, 0),), ((0, 24),)))
    return replace(change, consent=ChangeConsent("seen", "cancel", "Moved", Review(1, "seen", office.now_ms)))


@command(NoteZoneData)
def _note_zone_data(office: Office) -> Command:
    return NoteZoneData(office.space.timezone, _SEASONS)


@command(ReviseSpace, "frees all waiters")
def _lift_policy(office: Office) -> Command:
    return revision_of(office, replace(office.state.spaces.rules[SPACE], policy=Policy()))


def _fill_with_parts(office: Office) -> tuple[str, ...]:
    """Store nearly the maximum number of pictures and picture parts. Return the ids of the parts that no picture uses yet."""
    parts: tuple[str, ...] = ()
    for floor in range(office.size.request(limits.MAX_PICTURES - 1)):
        chunks = [f"{floor}.{number}".encode() for number in range(limits.MAX_PICTURE_PARTS)]
        for chunk in chunks:
            office.state.spaces.put_picture_part(PicturePart(part_id(chunk), chunk, office.state.now_ms))
        if parts:
            office.prepare(replace(PICTURE, floor=str(floor), content=b"", parts=parts))
        parts = tuple(map(part_id, chunks))
    return parts


@command(AddPicturePart)
def _add_picture_part(office: Office) -> Command:
    _fill_with_parts(office)
    return AddPicturePart(bytes(limits.MAX_PICTURE_BYTES))


@command(PutPicture, "in parts")
def _put_large_picture(office: Office) -> Command:
    parts = _fill_with_parts(office)
    return replace(PICTURE, floor="1", content=b"", parts=parts, discard=parts)


@command(PutSeat)
def _put_seat(office: Office) -> Command:
    details = SeatDetails(SPACE, f"s{office.size.seats - 4}", "Desk", "open", ("monitor", "window"))
    return PutSeat(office.space.revision, False, details, KEEP)


@command(ChangeSeats)
def _change_seats(office: Office) -> Command:
    changed = tuple(
        SeatDetails(SPACE, seat.id, seat.label, "open", ("monitor", "window")) for seat in office.space.seats
    )
    return ChangeSeats(SPACE, office.space.revision, (), changed, (), KEEP)


def _unbooked_space(office: Office) -> str:
    """Create a space with the full number of seats and no bookings, and return its revision."""
    office.prepare(CreateSpace(NewSpace("new", "New", "UTC", 0, 1440, 60, seats(office.size.seats))))
    return office.state.spaces.by_id["new"].revision


@command(ChangeSeats, "deletes all")
def _delete_seats(office: Office) -> Command:
    return ChangeSeats(
        "new", _unbooked_space(office), (), (), tuple(seat.id for seat in office.space.seats), KEEP
    )


@command(DeleteSpace)
def _delete_space(office: Office) -> Command:
    return DeleteSpace("new", _unbooked_space(office))


@command(ImportSeats)
def _import_seats(office: Office) -> Command:
    changed = tuple(
        SeatDetails(SPACE, seat.id, seat.label, "open", ("monitor", "window")) for seat in office.space.seats
    )
    return ImportSeats((SeatsOfSpace(SPACE, office.space.revision, changed),))


@command(ImportSeats, "into many spaces")
def _import_everywhere(office: Office) -> Command:
    return ImportSeats(
        tuple(
            SeatsOfSpace(space.id, space.revision, (SeatDetails(space.id, "s0", "Desk", "window"),))
            for space in office.state.spaces.by_id.values()
        )
    )


def _import_history(office: Office, days_ago: int) -> Command:
    """Build an import of past bookings on one unbooked seat, each for a different user."""
    last = office.now_ms // CELL_MS - days_ago * CELLS_PER_DAY
    users = cycle([MEMBER, *office.people])
    past = tuple(
        PastBooking(
            f"past{at}",
            SPACE,
            f"s{office.size.seats - 4}",
            last - at - 1,
            last - at,
            1,
            next(users),
            "",
            "Imported",
        )
        for at in range(office.size.request(limits.MAX_IMPORTED))
    )
    return ImportBookings((), History(past, office.state.archive.mark.imports, b"entropy"))


@command(ImportBookings, "of history into the archive")
def _import_old_history(office: Office) -> Command:
    return _import_history(office, 8)


@command(ImportBookings, "of recent history")
def _import_recent_history(office: Office) -> Command:
    return _import_history(office, 2)


@command(ImportBookings)
def _import_bookings(office: Office) -> Command:
    wants = wants_of(office, limits.MAX_IMPORTED, office.size.seats - 4, 1)
    return ImportBookings(tuple(BookFor(MEMBER, "", "Imported", want) for want in wants))
