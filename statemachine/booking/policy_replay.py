"""Policy checks and alternatives of rules versions 1 and 2, and the work estimate of version 3. `decision.py` has the current checks.

This code is frozen, so that old logs replay unchanged.
"""

from collections.abc import Iterator, Mapping, Sequence

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking.bookings.alternatives import find_alternatives
from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookSeat, DayGrid
from deskraft.statemachine.booking.policies import (
    DAY_MS,
    MINUTE_MS,
    LimitViolation,
    bookings_of,
    closed_zones,
    day_after,
    is_administrator,
    is_staff,
    policy_for,
    range_of,
    release_ms,
    user_for_zone_access,
)
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS
from deskraft.statemachine.spaces.spaces.model import NO_POLICY, Limit, Policy, ZoneRules
from deskraft.statemachine.store.tables import ApplyContext, Tables

Places = Sequence[tuple[int, int]]  # Half-open cell ranges.


def free_places(tables: Tables, actor_id: str, want: BookSeat) -> tuple[Alternative, ...]:
    """Return alternatives to a valid request whose cells cannot be claimed, omitting zones that are closed to the user."""
    closed = closed_zones(tables, actor_id, want.space_id)
    if not closed:
        return tables.alternatives.find(want, tables.now_ms)

    def may(seat_id: str, start_cell: int) -> bool:
        return reserving(tables, closed, want.space_id, seat_id, start_cell) is None

    return find_alternatives(tables.occupancy, want, tables.now_ms, may)


def reserving(
    tables: Tables, closed: Mapping[str, ZoneRules], space_id: str, seat_id: str, start_cell: int
) -> ZoneRules | None:
    """Return the seat's zone if it is in `closed` and not yet released to all users for this start, else None."""
    details = tables.spaces.details_of(space_id, seat_id) if closed else None
    zone = None if details is None else closed.get(details.zone)
    return None if zone is None or 0 < release_ms(zone, start_cell) <= tables.now_ms else zone


def check_booking_policy(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    want: BookSeat,
    leaving: Booking | None = None,
    pending_items: Sequence[BookSeat] = (),
    for_user_id: str = "",
    *,
    any_seat: bool = False,
) -> LimitViolation | None:
    """Return the policy violation that a request with valid slots would cause, or None.

    The returned limit gives the time at which the violation expires, or the earliest start that would comply.

    `for_user_id` is the owner of the new booking, if not the actor. `leaving` is the booking being replaced: it does not count
    against limits, its owner's policy applies, and the time that it already covers is not rechecked. `pending_items` are the
    other items that the same command books.
    """
    user_id = (for_user_id or actor_id) if leaving is None else leaving.user_id
    own = tables.accounts.own_limits.get(user_id)
    is_unlimited = own is None and want.space_id not in tables.spaces.rules and not tables.spaces.exclusive
    if is_unlimited or (actor_id and is_administrator(tables, actor_id)):
        return None
    policy = policy_for(tables, user_id, want.space_id) or NO_POLICY
    start_cell, end_cell = range_of(want)
    old_booking = leaving if leaving is not None and leaving.space_id == want.space_id else None
    zone_user_id = user_for_zone_access(tables, actor_id, user_id, want.space_id)
    closed = closed_zones(tables, zone_user_id, want.space_id) if want.seat_id and not any_seat else {}
    zone = reserving(tables, closed, want.space_id, want.seat_id, start_cell)
    if zone is not None and (
        old_booking is None
        or not _covers(old_booking, start_cell, end_cell)
        or reserving(tables, closed, want.space_id, old_booking.seat_id, start_cell) != zone
    ):
        return "reserved", Limit(0, release_ms(zone, start_cell), groups=zone.groups)
    if old_booking is None or start_cell != old_booking.start_cell:
        violation = _too_early_or_late(tables, context, actor_id, policy, want)
        if violation is not None:
            return violation
    minutes = (end_cell - start_cell) * CELL_MINUTES
    most = (policy.longest_minutes, policy.daily_minutes, policy.weekly_minutes, policy.monthly_minutes)
    longest = min(filter(None, most), default=minutes)
    if minutes > longest and (
        old_booking is None or end_cell - start_cell > old_booking.end_cell - old_booking.start_cell
    ):
        return "too-long", Limit(longest)
    others = [range_of(item) for item in pending_items if item.space_id == want.space_id]
    if policy.live_bookings and old_booking is None:
        ahead = _ahead(tables, user_id)
        ends = sorted([booking.end_cell for booking in ahead if booking.space_id == want.space_id])
        beyond = len(ends) + len(others) - policy.live_bookings
        if beyond >= 0:  # The refusal lasts until `beyond + 1` bookings have ended.
            return "too-many-live", Limit(
                policy.live_bookings, ends[beyond] * CELL_MS if beyond < len(ends) else 0
            )
    if policy.daily_bookings:
        first, last = _window_of(want.grid, start_cell)
        places = [*_places_of(tables, user_id, want.space_id, first, last, leaving), *others]
        begins_there = old_booking is not None and first <= old_booking.start_cell < last
        if not begins_there and sum(first <= start < last for start, _ in places) >= policy.daily_bookings:
            return "too-many-that-day", Limit(policy.daily_bookings, next_cell=day_after(want.grid, last))
    if old_booking is not None and _covers(old_booking, start_cell, end_cell):
        # The booking already covers this time, but a later start may count towards another day's, week's or month's quota.
        must_recheck = start_cell != old_booking.start_cell and tables.version >= gates.LATER_START_CHECKED
        return _too_much(tables, policy, user_id, want, leaving, others) if must_recheck else None
    if own is not None and own.barred[0] < end_cell and start_cell < own.barred[1]:
        return "barred", Limit(0, next_cell=own.barred[1])
    if policy.one_seat_at_a_time:
        places = [*_places_of(tables, user_id, want.space_id, start_cell, end_cell, leaving), *others]
        if ends := [end for start, end in places if start < end_cell and start_cell < end]:
            return "seated-elsewhere", Limit(1, next_cell=max(ends))
    return (
        _seated_in_another_space(tables, user_id, want, leaving, pending_items)
        or _too_close(tables, policy, user_id, want, leaving, others)
        or _too_much(tables, policy, user_id, want, leaving, others)
    )


def _too_early_or_late(
    tables: Tables, context: ApplyContext, actor_id: str, policy: Policy, want: BookSeat
) -> LimitViolation | None:
    """Return the violation if the start is beyond the booking horizon or within the minimum notice, or None."""
    staff = bool(actor_id) and is_staff(tables, actor_id, want.space_id)
    start_ms = want.start_cell * CELL_MS
    horizon_ms, notice_ms = policy.horizon_days * DAY_MS, policy.notice_minutes * MINUTE_MS
    free = staff and tables.version >= gates.STAFF_IGNORE_HORIZON
    if horizon_ms and start_ms > context.now_ms + horizon_ms and not free:
        return "beyond-horizon", Limit(policy.horizon_days, start_ms - horizon_ms)
    if notice_ms and start_ms < context.now_ms + notice_ms and not staff:
        next_cell = -(-(context.now_ms + notice_ms) // CELL_MS)
        return "too-late-to-book", Limit(policy.notice_minutes, next_cell=next_cell)
    return None


def _seated_in_another_space(
    tables: Tables, user_id: str, want: BookSeat, leaving: Booking | None, pending_items: Sequence[BookSeat]
) -> LimitViolation | None:
    """Return the violation if the user has an overlapping booking in another space and either space forbids that, or None."""
    exclusive = tables.spaces.exclusive
    if not exclusive:
        return None
    start_cell, end_cell = range_of(want)
    user_bookings = bookings_of(tables, user_id, start_cell, end_cell, leaving)
    places = [(booking.space_id, booking.start_cell, booking.end_cell) for booking in user_bookings]
    places += [(item.space_id, *range_of(item)) for item in pending_items]
    ends = [
        end
        for space_id, start, end in places
        if space_id != want.space_id
        and start < end_cell
        and start_cell < end
        and (want.space_id in exclusive or space_id in exclusive)
    ]
    return ("seated-in-another-space", Limit(1, next_cell=max(ends))) if ends else None


def _too_close(
    tables: Tables, policy: Policy, user_id: str, want: BookSeat, leaving: Booking | None, others: Places
) -> LimitViolation | None:
    """Return the violation if the request is within the minimum gap of another of the user's bookings in the space, or None."""
    if not policy.gap_minutes:
        return None
    gap = -(-policy.gap_minutes // CELL_MINUTES)
    start_cell, end_cell = range_of(want)
    first, last = start_cell - gap, end_cell + gap
    places = [*_places_of(tables, user_id, want.space_id, first, last, leaving), *others]
    ends = [end for start, end in places if start < last and first < end]
    return ("too-close", Limit(policy.gap_minutes, next_cell=max(ends) + gap)) if ends else None


def _too_much(
    tables: Tables, policy: Policy, user_id: str, want: BookSeat, leaving: Booking | None, others: Places
) -> LimitViolation | None:
    """Return the violation if the request exceeds the user's daily, weekly or monthly quota in the space, or None.

    A booking counts in the period in which it begins.
    """
    start_cell, end_cell = range_of(want)
    minutes = (end_cell - start_cell) * CELL_MINUTES
    kinds: tuple[tuple[Code, int], ...] = (
        ("too-much-that-day", policy.daily_minutes),
        ("too-much-that-week", policy.weekly_minutes),
        ("too-much-that-month", policy.monthly_minutes),
    )
    for code, limit in kinds:
        if not limit:
            continue
        if code == "too-much-that-day":
            first, last = _window_of(want.grid, start_cell)
            following = day_after(want.grid, last)
        else:
            first, last = want.grid.week if code == "too-much-that-week" else want.grid.month
            following = last
        if not first <= start_cell < last:
            return "malformed", Limit(0)  # The grid's week and month must contain the start.
        cells = tables.bookings.booked_cells(user_id, want.space_id, first, last)
        cells += sum(end - start for start, end in others if first <= start < last)
        cells += tables.archive.used_cells(user_id, want.space_id, first, last)
        stays = False
        if leaving is not None and leaving.space_id == want.space_id and first <= leaving.start_cell < last:
            stays = end_cell - start_cell <= leaving.end_cell - leaving.start_cell
            if user_id not in NOBODY:  # Totals exclude guests and erased users.
                cells -= leaving.end_cell - leaving.start_cell
        used = cells * CELL_MINUTES
        if used + minutes > limit and not stays:
            return code, Limit(limit, next_cell=following, left=max(0, limit - used))
    return None


def _ahead(tables: Tables, user_id: str) -> list[Booking]:
    return [
        tables.bookings.by_id[booking_id]
        for booking_id in tables.bookings.upcoming_of(user_id, tables.now_ms)
    ]


def _covers(booking: Booking, start_cell: int, end_cell: int) -> bool:
    return booking.start_cell <= start_cell and end_cell <= booking.end_cell


def _window_of(grid: DayGrid, cell: int) -> tuple[int, int]:
    for first, count in grid.windows:
        end = first + count * grid.slot_cells
        if first <= cell < end:
            return first, end
    raise AssertionError("a place that fits the grid begins in one of its windows")


def _places_of(
    tables: Tables, user_id: str, space_id: str, start_cell: int, end_cell: int, leaving: Booking | None
) -> Iterator[tuple[int, int]]:
    """Yield the cell ranges of the user's live bookings in the space that overlap `[start_cell, end_cell)`."""
    for booking in bookings_of(tables, user_id, start_cell, end_cell, leaving):
        if booking.space_id == space_id:
            yield booking.start_cell, booking.end_cell


def lookup_work(tables: Tables, policy: Policy, user_id: str, want: BookSeat) -> int:
    """Estimate the work units of a limit check in rules version 3, from the user's bookings on the days that the policy covers."""
    if policy == NO_POLICY and not tables.spaces.exclusive:
        return 0
    start_cell, end_cell = range_of(want)
    gap = policy.gap_minutes // CELL_MINUTES
    near = tables.bookings.days_with_bookings(start_cell - gap, end_cell + gap)
    work = len(near) + len(tables.bookings.live_during(user_id, near))
    if policy.weekly_minutes or policy.monthly_minutes:
        period = tables.bookings.days_with_bookings(
            *(want.grid.month if policy.monthly_minutes else want.grid.week)
        )
        work += (len(period) + len(tables.bookings.live_during(user_id, period))) // 4
    return work
