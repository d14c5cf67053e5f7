"""Checks a policy's limits against the time that a user gains and already holds. Only `decision.py` calls this module.

**Gained** time is time that the booking did not hold before, as approved or as requested. A change that stays within one of those
times breaks no limit, even if the user is already over a limit. The exception is a later start on another date: a booking
counts on its start date, so that date's limits must allow it.

**Held** time consists of live bookings, the approved times of changes that await approval, and the used part of cancelled
bookings (`bookings/usage.py`). The booking horizon and the minimum notice are measured in elapsed time.

**A stay** that staff moved to another seat (`moves/stays.py`) counts as one booking, on the date on which it
began.

**Rooms and desks** are counted separately: a request is compared only with the user's bookings of the same kind.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import lru_cache
from operator import itemgetter

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.archive.store import rooms_key
from deskraft.statemachine.booking import policy_replay
from deskraft.statemachine.booking.approval.held_places import approved_place, nearest_held
from deskraft.statemachine.booking.assignments import seating
from deskraft.statemachine.booking.bookings.model import LIVE, Alternative, Booking, BookSeat, DayGrid
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.policies import (
    MINUTE_MS,
    LimitViolation,
    bookings_of,
    day_after,
    horizon_ms,
    is_staff,
    policy_for,
    range_of,
)
from deskraft.statemachine.context import Upcoming
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import DAYS_OF_WEEK, NO_POLICY, Limit, Policy
from deskraft.statemachine.store.tables import ApplyContext, Tables

# A cancelled booking used for at most this many cells counts towards time quotas, but not as a booking.
SHORT_VISIT_CELLS = 3

Range = tuple[int, int]  # A half-open cell range.
Place = tuple[str, str, int, int]  # A booking id, a space id, a start cell and an end cell.


class Change:
    """A requested seat and time, with the user's existing bookings against which the limits are checked."""

    __slots__ = (
        "actor_id",
        "approved",
        "began",
        "context",
        "continuing",
        "earlier_cells",
        "end",
        "gained",
        "had",
        "leaving_id",
        "pending_items",
        "policy",
        "room",
        "start",
        "tables",
        "used",
        "user_id",
        "want",
    )  # fmt: skip

    def __init__(
        self,
        tables: Tables,
        context: ApplyContext,
        actor_id: str,
        user_id: str,
        policy: Policy,
        want: BookSeat,
        leaving: Booking | None = None,
        pending_items: Sequence[BookSeat] = (),
    ) -> None:
        self.tables, self.context, self.actor_id, self.user_id = tables, context, actor_id, user_id
        self.policy, self.want = policy, want
        self.room = tables.spaces.is_room(want.space_id, want.seat_id)
        self.approved = tables.requests.approved_of(user_id)
        # A booking that is being restored counts in full, and not with its used part as well.
        partly_used = tables.bookings.partly_used(user_id, want.space_id)
        self.used = [used for used in partly_used if used.id != want.booking_id] if partly_used else []
        self.pending_items: list[Place] = []
        for item in self.alike(pending_items) if pending_items else ():
            self.pending_items.append((item.booking_id, item.space_id, *range_of(item)))
        self.start, self.end = range_of(want)
        self.leaving_id = ""
        self.earlier_cells = 0  # The time that the changed booking's stay has spent on other seats.
        self.had: Sequence[Range] = ()  # The times that the changed booking holds in the requested space.
        self.gained: list[Range] = [(self.start, self.end)]
        if leaving is not None:
            self.leaving_id = leaving.id
            self.earlier_cells = leaving.start_cell - tables.bookings.stay_start(leaving)
            self.had = _times_held(tables, leaving, want)
            for held in self.had:
                self.gained = _without(self.gained, *held)
        self.continuing = tables.bookings.continuing(user_id)
        continuation = tables.bookings.continuations.get(self.leaving_id or want.booking_id)
        self.began = self.start if continuation is None else continuation.began_cell

    def is_alike(self, place: Booking | BookSeat | Alternative) -> bool:
        """Return whether `place` is of the same kind (room or desk) as the requested seat."""
        rooms = self.tables.spaces.rooms
        return not rooms or (place.seat_id in rooms.get(place.space_id, ())) == self.room

    def alike[Placed: (Booking, BookSeat)](self, places: Iterable[Placed]) -> Iterable[Placed]:
        """Return the items of the same kind (room or desk) as the requested seat. If no rooms exist, filtering is skipped."""
        return filter(self.is_alike, places) if self.tables.spaces.rooms else places

    def gains_in(self, first: int, last: int) -> bool:
        """Return whether any time that the request adds lies in `[first, last)`."""
        return any(start < last and first < end for start, end in self.gained)

    def other_places(self, first: int, last: int, *, used: bool = False) -> list[Place]:
        """Return the user's other held times of the same kind that overlap `[first, last)`, in any space.

        With `used`, also include the used part of cancelled bookings in this space.
        """
        places = self.pending_items.copy()
        for booking in self.alike(bookings_of(self.tables, self.user_id, first, last)):
            places.append((booking.id, booking.space_id, booking.start_cell, booking.end_cell))
        for booking_id, place in self.approved.items():
            if self.is_alike(place):
                places.append((booking_id, place.space_id, place.start_cell, place.end_cell))
        for booking in self.used if used else ():
            if used_cells(booking) > SHORT_VISIT_CELLS and self.is_alike(booking):
                places.append(
                    (booking.id, booking.space_id, booking.start_cell, booking.cancelled_at_ms // CELL_MS)
                )
        if not places:
            return places
        store = self.tables.bookings
        is_continued = self.want.booking_id in store.continuations  # It changes, or is restored.
        own_id = store.stay_id(self.want.booking_id if is_continued else self.leaving_id)
        if not store.continuations.keys().isdisjoint(map(itemgetter(0), places)):
            # The parts of a stay count as one booking.
            self.context.work += len(places) // 2
            places = [(store.stay_id(name), space_id, start, end) for name, space_id, start, end in places]
        return [other for other in places if other[2] < last and first < other[3] and other[0] != own_id]

    def fixed_desks(self) -> list[tuple[str, int]]:
        """Return `(space id, end of overlap)` for each of the user's fixed desks that overlaps the time that the request adds."""
        desks = self.tables.assignments.of_user(self.user_id)
        self.context.work += len(desks) * seating.DESK_WORK
        return [
            (desk.space_id, until)
            for first, last in self.gained
            for desk in desks
            if (until := seating.seated_until(self.tables, desk, self.want.space_id, first, last))
        ]

    def date(self) -> Range:
        """Return the cell range of the local date on which the request's stay starts."""
        return date_of(self.want.grid, self.began, self.tables.version >= gates.WHOLE_LOCAL_DATE)

    def quotas(self) -> Iterator[tuple[Code, int, Range]]:
        """Yield each quota that is set: its refusal code, its minutes, and the period of the stay's start."""
        policy, grid = self.policy, self.want.grid
        if self.user_id in NOBODY:  # Guests and erased users have no quotas.
            return
        if policy.daily_minutes:
            yield "too-much-that-day", policy.daily_minutes, self.date()
        # A stay that began before the grid's week or month does not count in it.
        is_continued = self.began < self.start
        if policy.weekly_minutes and not (is_continued and self.began < grid.week[0]):
            yield "too-much-that-week", policy.weekly_minutes, grid.week
        if policy.monthly_minutes and not (is_continued and self.began < grid.month[0]):
            yield "too-much-that-month", policy.monthly_minutes, grid.month

    def cells_in(self, first: int, last: int) -> tuple[int, int]:
        """Return the cells that count against a period's quota: those of the user's other bookings, and those of the booking being changed.

        A change that awaits approval counts with the longer of its approved and its requested time.
        """
        tables, user_id, space_id = self.tables, self.user_id, self.want.space_id
        own = 0
        if self.leaving_id:
            leaving = tables.bookings.by_id[self.leaving_id]
            own = self._counted(leaving, first, last, leaving.id)
            if own and leaving.id in tables.bookings.continuations:
                # The request names whole slots, so it includes the time of its first slot that an earlier
                # part holds.
                own += max(0, leaving.start_cell - self.start)
        others = tables.bookings.booked_cells(user_id, space_id, first, last) - own
        for part in self.continuing:
            if part.status in LIVE:  # `booked_cells` has counted it by its own start.
                others += self._counted(part, first, last, part.id) - self._counted(part, first, last)
        if space_id in tables.spaces.rooms:
            for booking in bookings_of(tables, user_id, first, last):
                self.context.work += 1
                if (
                    booking.space_id == space_id
                    and first <= booking.start_cell
                    and not self.is_alike(booking)
                ):
                    others -= booking.end_cell - booking.start_cell
        others += tables.archive.used_cells(
            user_id, rooms_key(space_id) if self.room else space_id, first, last
        )
        for _, at, start, end in self.pending_items:
            if at == space_id and first <= start < last:
                others += end - start
        for booking in self.used:
            if first <= tables.bookings.stay_start(booking) < last and self.is_alike(booking):
                others += used_cells(booking)
        for booking_id, place in self.approved.items():
            present = self._counted(tables.bookings.by_id[booking_id], first, last, booking_id)
            more = max(0, self._counted(place, first, last, booking_id) - present)
            if booking_id == self.leaving_id:
                own += more
            else:
                others += more
        return others, own

    def _counted(self, place: Booking | Alternative, first: int, last: int, booking_id: str = "") -> int:
        """Return how many cells of `place`, as a part of this booking's stay, count in a period's quota."""
        continuation = self.tables.bookings.continuations.get(booking_id)
        began = place.start_cell if continuation is None else continuation.began_cell
        counts = place.space_id == self.want.space_id and first <= began < last
        return place.end_cell - place.start_cell if counts and self.is_alike(place) else 0


def _times_held(tables: Tables, booking: Booking, want: BookSeat) -> list[Range]:
    """Return the times that a booking holds in the space of `want`: its own, and its approved time while a change is pending."""
    places: list[Booking | Alternative | None] = [booking, approved_place(tables, booking)]
    if tables.version < gates.BOTH_TIMES_HELD:
        places = [nearest_held(tables, booking, want)]
    return [
        (place.start_cell, place.end_cell) for place in places if place and place.space_id == want.space_id
    ]


def _without(ranges: list[Range], first: int, last: int) -> list[Range]:
    """Return the parts of the ranges that lie outside `[first, last)`, in order."""
    parts = []
    for start, end in ranges:
        parts += [(start, min(end, first)), (max(start, last), end)]
    return [(start, end) for start, end in parts if start < end]


def check_limits(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    user_id: str,
    want: BookSeat,
    leaving: Booking | None,
    pending_items: Sequence[BookSeat],
) -> LimitViolation | None:
    """Return the first policy limit that a valid request would violate, or None.

    The violation's `Limit` gives the time at which it expires, or the earliest start that complies.
    """
    policy = policy_for(tables, user_id, want.space_id, want.seat_id) or NO_POLICY
    if policy == NO_POLICY and not tables.spaces.exclusive and user_id not in tables.accounts.own_limits:
        return None
    change = Change(tables, context, actor_id, user_id, policy, want, leaving, pending_items)
    if tables.version < gates.METERED_SCANS:
        context.work += policy_replay.lookup_work(tables, policy, user_id, want)
    context.work += len(pending_items) // 2
    context.work += (len(change.approved) + len(change.used)) * 2
    for start, end in change.had:
        if change.start == start and change.end <= end:
            return None
    for check in CHECKS:
        if (violation := check(change)) is not None:
            return violation
    return None


def most_minutes(
    tables: Tables, context: ApplyContext, user_id: str, want: BookSeat, leaving: Booking | None = None
) -> int | None:
    """Return the maximum length in minutes of a booking on the date of `want`, or None if it is unlimited.

    The result is the minimum of the policy's longest booking and the user's remaining quotas. `leaving` is the booking that
    would move there. It may keep the time that already counts against a limit.
    """
    policy = policy_for(tables, user_id, want.space_id, want.seat_id) or NO_POLICY
    change = Change(tables, context, user_id, user_id, policy, want, leaving)
    bounds = []
    for _, limit, period in change.quotas():
        other_cells, own_cells = change.cells_in(*period)
        bounds.append(max(own_cells * CELL_MINUTES, limit - other_cells * CELL_MINUTES))
    if policy.longest_minutes:
        held_cells = 0 if leaving is None else leaving.end_cell - leaving.start_cell
        bounds.append(
            max(held_cells * CELL_MINUTES, policy.longest_minutes - change.earlier_cells * CELL_MINUTES)
        )
    return min(bounds, default=None)


def _too_early_or_late(change: Change) -> LimitViolation | None:
    policy, now_ms = change.policy, change.context.now_ms
    if not change.gained or not (policy.horizon_days or policy.notice_minutes):
        return None
    opens_ms, earliest_ms = horizon_ms(policy, change.start), now_ms + policy.notice_minutes * MINUTE_MS
    violation: LimitViolation
    if now_ms < opens_ms:
        violation = "beyond-horizon", Limit(policy.horizon_days, opens_ms)
    elif policy.notice_minutes and change.gained[0][0] * CELL_MS < earliest_ms:
        violation = "too-late-to-book", Limit(policy.notice_minutes, next_cell=-(-earliest_ms // CELL_MS))
    else:
        return None
    return (
        None
        if change.actor_id and is_staff(change.tables, change.actor_id, change.want.space_id)
        else violation
    )


def _too_long(change: Change) -> LimitViolation | None:
    policy, cells = change.policy, change.end - change.start
    most = (policy.longest_minutes, policy.daily_minutes, policy.weekly_minutes, policy.monthly_minutes)
    longest = policy.longest_minutes if change.user_id in NOBODY else min(filter(None, most), default=0)
    if 0 < longest < (change.earlier_cells + cells) * CELL_MINUTES and all(
        cells > end - start for start, end in change.had
    ):
        return "too-long", Limit(longest)
    return None


def _too_many_live(change: Change) -> LimitViolation | None:
    limit, space_id = change.policy.live_bookings, change.want.space_id
    if not limit or change.had:
        return None
    ends = _upcoming_ends(change)
    beyond = len(ends) + [item[1] for item in change.pending_items].count(space_id) - limit
    if beyond < 0:
        return None
    # The refusal lasts until `beyond + 1` bookings have ended.
    return "too-many-live", Limit(limit, ends[beyond] * CELL_MS if beyond < len(ends) else 0)


def _upcoming_ends(change: Change) -> list[int]:
    """Return the sorted end cells of the user's upcoming bookings in the requested space and of the requested kind (room or desk).

    From rules version 4 on, a command scans the user's bookings once, and afterwards reads only the bookings that it has added.
    """
    tables, context, space_id = change.tables, change.context, change.want.space_id
    bookings, key = tables.bookings, (change.user_id, space_id, change.room)
    all_ids = bookings.by_user.get(change.user_id, ())
    cached = context.upcoming.get(key)
    ids: Collection[str]
    if cached is not None and cached.edits == bookings.edits:
        ids, ends = all_ids[cached.bookings :], cached.end_cells
    else:
        # `upcoming_of` prunes past bookings, so it must be given the log time. A read's clock may be ahead of the log time.
        ids, ends = bookings.upcoming_of(change.user_id, tables.now_ms), []
    now_cell = context.now_ms // CELL_MS
    here = [booking for booking in map(bookings.by_id.__getitem__, ids) if booking.space_id == space_id]
    if added := [b.end_cell for b in change.alike(here) if b.end_cell > now_cell and b.status in LIVE]:
        ends = sorted(ends + added)
    if tables.version < gates.METERED_SCANS:  # In later versions, the store charges for the scan.
        context.work += len(ids) // 2
    else:
        context.upcoming[key] = Upcoming(bookings.edits, len(all_ids), ends)
    return ends


def _too_many_that_day(change: Change) -> LimitViolation | None:
    limit, want = change.policy.daily_bookings, change.want
    if not limit:
        return None
    first, last = change.date()
    if change.had and (change.began < change.start or any(first <= start < last for start, _ in change.had)):
        return None
    places = change.other_places(first, last, used=True)
    bookings = change.tables.bookings
    starting = {name for name, space_id, start, _ in places if space_id == want.space_id and first <= start}
    begun_before = {
        bookings.stay_id(part.id) for part in change.continuing if bookings.stay_start(part) < first
    }
    if len(starting - begun_before) < limit:
        return None
    return "too-many-that-day", Limit(limit, next_cell=day_after(want.grid, last))


def _barred(change: Change) -> LimitViolation | None:
    own = change.tables.accounts.own_limits.get(change.user_id)
    if own is not None and change.gains_in(*own.barred):
        return "barred", Limit(0, next_cell=own.barred[1])
    return None


def _seated_elsewhere(change: Change) -> LimitViolation | None:
    """Return the violation if the user has another seat at the same time, or None. A fixed desk counts as a seat.

    A seat in this space conflicts under `one_seat_at_a_time`. A seat in another space conflicts if either space sets `one_seat_everywhere`.
    """
    exclusive, here = () if change.room else change.tables.spaces.exclusive, change.want.space_id
    if not (change.policy.one_seat_at_a_time or exclusive):
        return None
    places = change.other_places(change.start, change.end)
    is_holder = not change.room and change.user_id in change.tables.assignments.by_user
    if not (places or is_holder):
        return None
    ends = [(space_id, end) for _, space_id, start, end in places if change.gains_in(start, end)]
    if is_holder:
        ends += change.fixed_desks()
    if change.policy.one_seat_at_a_time and (same := [end for space_id, end in ends if space_id == here]):
        return "seated-elsewhere", Limit(1, next_cell=max(same))
    other = [
        end for space_id, end in ends if space_id != here and (here in exclusive or space_id in exclusive)
    ]
    return ("seated-in-another-space", Limit(1, next_cell=max(other))) if other else None


def _too_close(change: Change) -> LimitViolation | None:
    minutes = change.policy.gap_minutes
    if not minutes:
        return None
    gap = -(-minutes // CELL_MINUTES)
    ends = [
        end
        for _, space_id, start, end in change.other_places(change.start - gap, change.end + gap, used=True)
        if space_id == change.want.space_id and change.gains_in(start - gap, end + gap)
    ]
    return ("too-close", Limit(minutes, next_cell=max(ends) + gap)) if ends else None


def _too_much(change: Change) -> LimitViolation | None:
    cells = change.end - change.start
    for code, limit, (first, last) in change.quotas():
        if not first <= change.began < last:
            return "malformed", Limit(0)  # The grid's week and month must contain the start.
        others, own = change.cells_in(first, last)
        if cells > own and (others + cells) * CELL_MINUTES > limit:
            following = day_after(change.want.grid, last) if code == "too-much-that-day" else last
            return code, Limit(limit, next_cell=following, left=max(0, limit - others * CELL_MINUTES))
    return None


# The limit checks, in order of precedence: the first violation is reported.
CHECKS: tuple[Callable[[Change], LimitViolation | None], ...] = (
    _too_early_or_late,
    _too_long,
    _too_many_live,
    _too_many_that_day,
    _barred,
    _seated_elsewhere,
    _too_close,
    _too_much,
)


# Many requests have the same times. The function is pure, so caching cannot make nodes diverge.
@lru_cache(maxsize=4096)
def date_of(grid: DayGrid, cell: int, whole: bool) -> Range:
    """Return the cell range of the local date that contains `cell`.

    The range extends beyond the opening hours, so that bookings kept outside the current hours count too. Midnights are counted
    from the nearest boundary of the grid's week, because an alternative may lie outside that week. Across a clock change they
    are an hour off, but the range never reaches into another date's opening hours.
    """
    windows = [(first, first + count * grid.slot_cells) for first, count in grid.windows]
    opens, closes = next(((first, end) for first, end in windows if first <= cell < end), (cell, cell + 1))
    monday, next_monday = grid.week
    if monday >= next_monday:  # The grid has no week, so use the opening window.
        return opens, closes
    middle = (opens + closes) // 2
    if monday <= cell < next_monday:
        weekday = min((middle - monday) // CELLS_PER_DAY, DAYS_OF_WEEK - 1)
        midnight = monday + weekday * CELLS_PER_DAY
        following = next_monday if weekday == DAYS_OF_WEEK - 1 else midnight + CELLS_PER_DAY
    else:
        midnight = middle - (middle - (monday if cell < monday else next_monday)) % CELLS_PER_DAY
        following = midnight + CELLS_PER_DAY
    if whole and (opens, closes) not in windows:
        windows = [(first, end) for first, end in windows if not midnight <= (first + end) // 2 < following]
    earlier = [end for _, end in windows if end <= opens]
    later = [first for first, _ in windows if first >= closes]
    return min(opens, max([midnight, *earlier])), max(closes, min([following, *later]))
