"""Worst cases of fixed desks."""

from itertools import accumulate

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.accounts.user_limits.model import OwnLimits, OwnPolicy
from deskraft.statemachine.booking.assignments.admission import add, bookings_in_the_way
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    AssignmentZone,
    AssignSeat,
    DayRanges,
    EndAssignment,
    ImportAssignments,
    NewAssignment,
    ReclaimDays,
    ReleaseDays,
)
from deskraft.statemachine.booking.series.model import BookSeries
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import CLOSED, ChangeConsent, ReviseSpace, SpecialDays
from deskraft.statemachine.spaces.spaces.rules import live_bookings_of_seat, token_of
from scripts.tools.benchmarks.worst.office import (
    ADMIN,
    EMPTY_DAY,
    MEMBER,
    ONE_SEAT,
    REGULAR,
    SPACE,
    Office,
    cell,
    date_of,
)
from scripts.tools.benchmarks.worst.registry import command, read

UTC = ((0, 0),)
FIRST = date_of(0).toordinal()
FIXED_DESK = "fixed0"


def _new(
    seat: int, user_id: str, first: int = FIRST, last: int = NO_END, released: DayRanges = ()
) -> NewAssignment:
    return NewAssignment(f"fixed{seat}", SPACE, f"s{seat}", user_id, first, last, EVERY_WEEKDAY, released)


def _store(office: Office, new: NewAssignment) -> None:
    add(office.state, ApplyContext(office.state.index, office.now_ms), new, UTC, ADMIN)


def assign_every_desk(office: Office) -> None:
    """Assign every desk from `EMPTY_DAY` on, each with some released days. `MEMBER` gets the first desk, with the most releases."""
    first = FIRST + EMPTY_DAY
    for seat in range(office.size.seats):
        # Other desks have four releases at every size, so the row count grows only with the number of desks.
        count = 4 if seat else office.size.request(limits.MAX_COMING_RELEASES)
        released = tuple((first + 2 * at + 1,) * 2 for at in range(count))
        _store(office, _new(seat, office.people[-seat] if seat else MEMBER, first, released=released))


@command(AssignSeat)
def _assign(office: Office) -> Command:
    """Build an assignment of a desk with hundreds of bookings, which cancels as many as one command is allowed to."""
    days = max(1, office.size.request(limits.MAX_AFFECTED) // 24)
    new = _new(office.size.seats - 2, REGULAR, last=FIRST + days)
    touched = bookings_in_the_way(office.state, ApplyContext(0, office.now_ms), new, UTC)
    return AssignSeat(new, office.space.revision, UTC, ChangeConsent(token_of(touched), "cancel", ""))


@command(ReviseSpace, "tells every holder of a fixed desk")
def _close_fixed_desks(office: Office) -> Command:
    """Build the most closures in a space with the most fixed desks, each of one day a week and with a holder of its own."""
    first, seats = FIRST + EMPTY_DAY, office.size.seats
    for number in range(min(office.size.request(limits.MAX_ASSIGNMENTS_PER_SPACE), 7 * seats)):
        new = _new(number % seats, office.people[number % len(office.people)], first)
        _store(office, replace(new, id=f"fixed{number}", weekdays=1 << number // seats))
    days = range(first, first + 2 * office.size.request(limits.MAX_SPECIAL_DAYS), 2)
    space, rules = office.space, office.state.spaces.rules[SPACE]
    rules = replace(rules, special_days=tuple(SpecialDays(day, day, CLOSED, "") for day in days))
    return ReviseSpace(
        SPACE,
        space.revision,
        space.name,
        "UTC",
        60,
        rules,
        (),
        limits.MAX_CELL,
        ChangeConsent("", "keep", ""),
    )


@command(EndAssignment)
def _end(office: Office) -> Command:
    _store(office, _new(0, MEMBER))
    return EndAssignment(SPACE, FIXED_DESK)


@command(ReleaseDays, by=MEMBER)
def _release(office: Office) -> Command:
    _store(office, _new(0, MEMBER))
    return ReleaseDays(SPACE, FIXED_DESK, FIRST, FIRST + limits.MAX_RELEASED_DAYS - 1)


@command(ReclaimDays, by=MEMBER)
def _reclaim(office: Office) -> Command:
    dates = FIRST + EMPTY_DAY, FIRST + EMPTY_DAY + limits.MAX_RELEASED_DAYS - 1
    _store(office, _new(0, MEMBER, released=(dates,)))
    return ReclaimDays(SPACE, FIXED_DESK, *dates)


@command(ImportAssignments)
def _import(office: Office) -> Command:
    """Build an import of as many fixed desks as the limit on examined bookings allows."""
    examined = accumulate(
        len(live_bookings_of_seat(office.state, SPACE, seat.id, office.now_ms)) for seat in office.space.seats
    )
    count = min(limits.MAX_IMPORTED, sum(each <= limits.MAX_IMPORT_BOOKINGS_EXAMINED for each in examined))
    items = tuple(_new(seat, office.people[seat], FIRST + EMPTY_DAY) for seat in range(count))
    return ImportAssignments(items, (AssignmentZone(SPACE, UTC),), (office.space.revision,))


@command(JoinWaitlist, "where every desk is fixed", by=REGULAR)
def _join(office: Office) -> Command:
    assign_every_desk(office)
    return JoinWaitlist("new", office.want("new", None, cell(EMPTY_DAY)))


@command(BookSeries, "by the holder of many fixed desks", by=REGULAR)
def _book_beside(office: Office) -> Command:
    """Build a series for a user who is limited to one seat at a time and has released every fixed desk on those dates."""
    office.state.accounts.put_own_limits(OwnLimits(REGULAR, (OwnPolicy(SPACE, ONE_SEAT),)))
    first, count = FIRST + EMPTY_DAY, office.size.request(limits.MAX_SERIES_BOOKINGS)
    for seat in range(min(office.size.seats, limits.MAX_ASSIGNMENTS_PER_USER)):
        _store(office, _new(seat, REGULAR, first, released=((first, first + count),)))
    items = tuple(office.want(f"beside{day}", 0, cell(EMPTY_DAY + day)) for day in range(count))
    return BookSeries(series_id="beside", rule="FREQ=DAILY", items=items, whole=True)


@command(DeleteAccount, "with fixed desks")
def _erase(office: Office) -> Command:
    for seat in range(min(office.size.seats, limits.MAX_ASSIGNMENTS_PER_USER)):
        _store(office, _new(seat, office.people[-1]))
    return DeleteAccount(office.people[-1])


@command(TransferHoldings, "of many fixed desks that have begun")
def _hand_over(office: Office) -> Command:
    holder_id, store = office.people[-1], office.state.assignments
    for seat in range(min(office.size.seats, limits.MAX_ASSIGNMENTS_PER_USER)):
        _store(office, _new(seat, holder_id))
    for desk in store.of_user(holder_id):
        store.put(replace(desk, first_day=FIRST - 30, since_cell=0))
    return TransferHoldings(holder_id, office.people[-2], meetings_only=False, new_ids=())


read("/api/v1/assignments", by=MEMBER)
read("/api/v1/spaces/{space_id}/assignments")
read("/api/v1/spaces/{space_id}/assignments/{assignment_id}", by=MEMBER)
read("/api/v1/spaces/{space_id}/availability", f"?date={date_of(EMPTY_DAY + 2)}", by=MEMBER)
