"""Booking policies of a space: zones, horizon, duration, counts, daily, weekly and monthly quotas, gaps, and the cancellation cutoff.

Every limit is off until an administrator sets it, and administrators are exempt from all of them, though never from the overlap check.
A change of policy never touches bookings that were accepted before it.

Staff and deputies (`statemachine/accounts/choices/rules.py`) book within the limits of the user they book for. Staff is exempt from the cancellation
cutoff, which protects the space that they represent.

On a move, limits apply only to what the move adds. A user who is already over a limit may change places but not take more.

**Zones** can be restricted to groups (`ZoneRules`): members book there as usual, others only the seats still free shortly before the
start. Staff of the space can book at any time. Checks use the seat's current zone and the user's current groups.

**Precedence.** A user's limits (`OwnLimits`) override their group's (`GroupPolicy`), which override the space's; sets are not merged.
A user can also be barred from all spaces for a period.

Limits apply per space, except `one_seat_everywhere`: a booking in such a space excludes simultaneous ones in any other, whichever was
made first. "That day" is the local day on which the booking begins, which is one window of the grid that came with the request; the
grid also says which week and month that is. A cancelled booking does not count, even when it had begun; a pending request
(`approval/rules.py`) counts. Horizons and cutoffs are elapsed time in log time.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, DayGrid
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import NO_POLICY, Limit, Policy, ZoneRules
from deskraft.statemachine.store.tables import ApplyContext, Tables

STAFF_PLANS_FREELY = 2  # the version since when staff is not bound by how far ahead one may book
LATER_START_COUNTS = 2  # the version since when a booking that loses its beginning is judged by quotas

MINUTE_MS = 60_000
DAY_MS = 24 * 60 * MINUTE_MS


def policy_for(tables: Tables, user_id: str, space_id: str) -> Policy | None:
    """A user's policy in a space: their own policy there, else that of their group, else that of the space; None when nobody has set any."""
    own = tables.accounts.own_limits.get(user_id)
    for each in () if own is None else own.policies:
        if each.space_id == space_id:
            return each.policy
    rules = tables.spaces.rules.get(space_id)
    if rules is None:
        return None
    if rules.group_policies and (mine := set(tables.accounts.groups_of(user_id))):
        for group_policy in rules.group_policies:
            if group_policy.group_id in mine:
                return group_policy.policy
    return rules.policy


def is_policy_sound(policy: Policy) -> bool:
    """Whether a node may have sent it."""
    return all(0 <= limit <= MAX_CELL for limit in (
        policy.horizon_days, policy.longest_minutes, policy.live_bookings, policy.daily_bookings, policy.cancel_cutoff_minutes,
        policy.gap_minutes, policy.daily_minutes, policy.weekly_minutes, policy.monthly_minutes, policy.notice_minutes,
        policy.approval_minutes,
    ))  # fmt: skip


def is_administrator(tables: Tables, user_id: str) -> bool:
    """Whether policies do not bind this user."""
    return tables.accounts.users[user_id].role == "admin" and user_id != tables.accounts.without_role


def is_staff(tables: Tables, user_id: str, space_id: str) -> bool:
    """Whether a user is staff of a space; administrators are staff everywhere."""
    if is_administrator(tables, user_id):
        return True
    standing = tables.accounts.standings.get(user_id)
    return standing is not None and space_id in standing.staff_of


def tends_some_desk(tables: Tables, user_id: str) -> bool:
    """Whether a user is staff of any space."""
    standing = tables.accounts.standings.get(user_id)
    return is_administrator(tables, user_id) or (standing is not None and bool(standing.staff_of))


def may_act_for(tables: Tables, actor_id: str, owner_id: str, space_id: str) -> bool:
    """Whether the actor may book, move and cancel for another user in a space: its staff and that user's deputies may."""
    return owner_id in tables.accounts.represents.get(actor_id, ()) or is_staff(tables, actor_id, space_id)


def whose_zones(tables: Tables, actor_id: str, owner_id: str, space_id: str) -> str:
    """The user whose groups decide zone access: the booking's owner, except that staff may seat anybody anywhere."""
    return actor_id if actor_id == owner_id or is_staff(tables, actor_id, space_id) else owner_id


Breach = tuple[Code, Limit]
Places = Sequence[tuple[int, int]]  # half-open, of cells


def closed_zones(tables: Tables, user_id: str, space_id: str) -> dict[str, ZoneRules]:
    """The zones of a space that are for groups which a user is not in, by name. "" is an anonymous user."""
    rules = tables.spaces.rules.get(space_id)
    if rules is None or not rules.zones or (user_id and is_staff(tables, user_id, space_id)):
        return {}
    mine = set(tables.accounts.groups_of(user_id))
    return {
        each.zone: each for each in rules.zones if each.groups and (not mine or mine.isdisjoint(each.groups))
    }


def release_ms(zone: ZoneRules, start_cell: int) -> int:
    """From when on everybody may book a place in a zone that begins at a cell; 0: never."""
    return start_cell * CELL_MS - zone.release_minutes * MINUTE_MS if zone.release_minutes else 0


def reserving(
    tables: Tables, closed: Mapping[str, ZoneRules], space_id: str, seat_id: str, start_cell: int
) -> ZoneRules | None:
    """The zone, among those closed to a user, that currently bars them from this place, or None."""
    details = tables.spaces.details_of(space_id, seat_id) if closed else None
    zone = None if details is None else closed.get(details.zone)
    return None if zone is None or 0 < release_ms(zone, start_cell) <= tables.now_ms else zone


def check_booking_policy(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    want: BookSeat,
    leaving: Booking | None = None,
    beside: Sequence[BookSeat] = (),
    for_user_id: str = "",
) -> Breach | None:
    """The policy the actor would break by a place that fits its grid, or None. `for_user_id`: whose booking it will be, when not the actor's.

    The returned limit gives the time when the breach expires, or the earliest start that would comply.

    `leaving` is the booking being replaced, which does not count; the place is then for that booking's user, and what that booking
    already covered is not rechecked. `beside` are the other places that the same command books.
    """
    user_id = (for_user_id or actor_id) if leaving is None else leaving.user_id
    own = tables.accounts.own_limits.get(user_id)
    is_unlimited = own is None and want.space_id not in tables.spaces.rules and not tables.spaces.exclusive
    if is_unlimited or is_administrator(tables, actor_id):
        return None
    policy = policy_for(tables, user_id, want.space_id) or NO_POLICY
    context.work += _work_of(tables, policy, user_id, want) + len(beside) // 2
    start_cell, end_cell = _range_of(want)
    had = leaving if leaving is not None and leaving.space_id == want.space_id else None
    whose = whose_zones(tables, actor_id, user_id, want.space_id)
    closed = closed_zones(tables, whose, want.space_id) if want.seat_id else {}
    zone = reserving(tables, closed, want.space_id, want.seat_id, start_cell)
    if zone is not None and (
        had is None
        or not _covers(had, start_cell, end_cell)
        or reserving(tables, closed, want.space_id, had.seat_id, start_cell) != zone
    ):
        return "reserved", Limit(0, release_ms(zone, start_cell), groups=zone.groups)
    if had is None or start_cell != had.start_cell:
        breach = _too_early_or_late(tables, context, actor_id, policy, want)
        if breach is not None:
            return breach
    minutes = (end_cell - start_cell) * CELL_MINUTES
    most = (policy.longest_minutes, policy.daily_minutes, policy.weekly_minutes, policy.monthly_minutes)
    longest = min(filter(None, most), default=minutes)
    if minutes > longest and (had is None or end_cell - start_cell > had.end_cell - had.start_cell):
        return "too-long", Limit(longest)
    others = [_range_of(each) for each in beside if each.space_id == want.space_id]
    if policy.live_bookings and had is None:
        ahead = _ahead(tables, user_id)
        context.work += len(ahead) // 3
        ends = sorted([each.end_cell for each in ahead if each.space_id == want.space_id])
        beyond = len(ends) + len(others) - policy.live_bookings
        if beyond >= 0:  # as many have to end, and one more
            return "too-many-live", Limit(
                policy.live_bookings, ends[beyond] * CELL_MS if beyond < len(ends) else 0
            )
    if policy.daily_bookings:
        first, last = _window_of(want.grid, start_cell)
        places = [*_places_of(tables, user_id, want.space_id, first, last, leaving), *others]
        begins_there = had is not None and first <= had.start_cell < last
        if not begins_there and sum(first <= start < last for start, _ in places) >= policy.daily_bookings:
            return "too-many-that-day", Limit(policy.daily_bookings, next_cell=_day_after(want.grid, last))
    if had is not None and _covers(had, start_cell, end_cell):
        # The time was accepted before, but with a later start it may count for another day, week or month.
        anew = start_cell != had.start_cell and tables.version >= LATER_START_COUNTS
        return _too_much(tables, policy, user_id, want, leaving, others) if anew else None
    if own is not None and own.barred[0] < end_cell and start_cell < own.barred[1]:
        return "barred", Limit(0, next_cell=own.barred[1])
    if policy.one_seat_at_a_time:
        places = [*_places_of(tables, user_id, want.space_id, start_cell, end_cell, leaving), *others]
        if ends := [end for start, end in places if start < end_cell and start_cell < end]:
            return "seated-elsewhere", Limit(1, next_cell=max(ends))
    return (
        _seated_in_another_space(tables, user_id, want, leaving, beside)
        or _too_close(tables, policy, user_id, want, leaving, others)
        or _too_much(tables, policy, user_id, want, leaving, others)
    )


def _work_of(tables: Tables, policy: Policy, user_id: str, want: BookSeat) -> int:
    """The work of a check: the zones and group policies of the space, and the user's bookings on the days that the policy looks at."""
    rules = tables.spaces.rules.get(want.space_id)
    work = 0 if rules is None else len(rules.zones) // 2 + len(rules.group_policies) // 16
    if policy == NO_POLICY and not tables.spaces.exclusive:
        return work
    start_cell, end_cell = _range_of(want)
    gap = policy.gap_minutes // CELL_MINUTES
    near = _days_with_bookings(tables, start_cell - gap, end_cell + gap)
    work += sum(1 + len(tables.bookings.live_on(user_id, day)) for day in near)
    if policy.weekly_minutes or policy.monthly_minutes:
        period = _days_with_bookings(tables, *(want.grid.month if policy.monthly_minutes else want.grid.week))
        work += sum(1 + len(tables.bookings.live_on(user_id, day)) for day in period) // 4
    return work


def _days_with_bookings(tables: Tables, start_cell: int, end_cell: int) -> Sequence[int]:
    """The UTC days of `[start_cell, end_cell)` in order; of a very long range, only those on which somebody has a booking."""
    days = days_of(start_cell, end_cell)
    known = tables.bookings.live_by_day
    return days if len(days) <= len(known) else sorted(day for day in known if day in days)


def _too_early_or_late(
    tables: Tables, context: ApplyContext, actor_id: str, policy: Policy, want: BookSeat
) -> Breach | None:
    """Whether what begins then cannot be booked yet, or no longer."""
    staff = is_staff(tables, actor_id, want.space_id)
    start_ms = want.start_cell * CELL_MS
    horizon_ms, notice_ms = policy.horizon_days * DAY_MS, policy.notice_minutes * MINUTE_MS
    free = staff and tables.version >= STAFF_PLANS_FREELY
    if horizon_ms and start_ms > context.now_ms + horizon_ms and not free:
        return "beyond-horizon", Limit(policy.horizon_days, start_ms - horizon_ms)
    if notice_ms and start_ms < context.now_ms + notice_ms and not staff:
        next_cell = -(-(context.now_ms + notice_ms) // CELL_MS)
        return "too-late-to-book", Limit(policy.notice_minutes, next_cell=next_cell)
    return None


def _seated_in_another_space(
    tables: Tables, user_id: str, want: BookSeat, leaving: Booking | None, beside: Sequence[BookSeat]
) -> Breach | None:
    """Whether the user sits in another space meanwhile, and one of the two wants them to sit nowhere else."""
    exclusive = tables.spaces.exclusive
    if not exclusive:
        return None
    start_cell, end_cell = _range_of(want)
    mine = _bookings_of(tables, user_id, start_cell, end_cell, leaving)
    places = [(each.space_id, each.start_cell, each.end_cell) for each in mine]
    places += [(each.space_id, *_range_of(each)) for each in beside]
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
) -> Breach | None:
    """Whether there is too little time between the place and another one of the user in the space."""
    if not policy.gap_minutes:
        return None
    gap = -(-policy.gap_minutes // CELL_MINUTES)
    start_cell, end_cell = _range_of(want)
    first, last = start_cell - gap, end_cell + gap
    places = [*_places_of(tables, user_id, want.space_id, first, last, leaving), *others]
    ends = [end for start, end in places if start < last and first < end]
    return ("too-close", Limit(policy.gap_minutes, next_cell=max(ends) + gap)) if ends else None


def _too_much(
    tables: Tables, policy: Policy, user_id: str, want: BookSeat, leaving: Booking | None, others: Places
) -> Breach | None:
    """Whether the user would have more minutes in the space than a day, a week or a month has for them. A booking counts when it begins."""
    start_cell, end_cell = _range_of(want)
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
            following = _day_after(want.grid, last)
        else:
            first, last = want.grid.week if code == "too-much-that-week" else want.grid.month
            following = last
        if not first <= start_cell < last:
            return "malformed", Limit(0)  # nodes say in which week and month a place begins
        cells = tables.bookings.booked_cells(user_id, want.space_id, first, last)
        cells += sum(end - start for start, end in others if first <= start < last)
        cells += tables.archive.used_cells(user_id, want.space_id, first, last)
        stays = False
        if leaving is not None and leaving.space_id == want.space_id and first <= leaving.start_cell < last:
            stays = end_cell - start_cell <= leaving.end_cell - leaving.start_cell
            if user_id not in NOBODY:  # whose bookings are in no total
                cells -= leaving.end_cell - leaving.start_cell
        used = cells * CELL_MINUTES
        if used + minutes > limit and not stays:
            return code, Limit(limit, next_cell=following, left=max(0, limit - used))
    return None


def answer_due_ms(
    tables: Tables, actor_id: str, user_id: str, want: BookSeat, leaving: Booking | None = None
) -> int:
    """The approval deadline of a place that the actor books for a user; 0: no approval is needed. Approval is possible until the booking
    starts, or until it ends if the user is already at the seat.

    `leaving` is the booking being replaced: where that was confirmed for this time in this zone, the place was approved before.
    """
    space_id = want.space_id
    rules = tables.spaces.rules.get(space_id)
    if (rules is None and user_id not in tables.accounts.own_limits) or is_staff(tables, actor_id, space_id):
        return 0
    policy = policy_for(tables, user_id, space_id)
    minutes = 0 if policy is None else policy.approval_minutes
    zone = _zone_name(tables, space_id, want.seat_id)
    for each in () if rules is None else rules.zones:
        if each.zone == zone:
            minutes = each.approval_minutes or minutes
    start_cell, end_cell = _range_of(want)
    if not minutes or (
        leaving is not None
        and leaving.status == "confirmed"
        and leaving.space_id == space_id
        and _covers(leaving, start_cell, end_cell)
        and _zone_name(tables, space_id, leaving.seat_id) == zone
    ):
        return 0
    ends_ms = (start_cell if start_cell * CELL_MS > tables.now_ms else end_cell) * CELL_MS
    return min(tables.now_ms + minutes * MINUTE_MS, ends_ms)


def _zone_name(tables: Tables, space_id: str, seat_id: str) -> str:
    details = tables.spaces.details_of(space_id, seat_id)
    return "" if details is None else details.zone


def check_cancel_policy(
    tables: Tables, context: ApplyContext, actor_id: str, booking: Booking, instead: BookSeat | None = None
) -> Breach | None:
    """The policy the actor would break by cancelling a booking or moving it away, or None.

    `instead` is the target of a move: if it covers all of the booking's time, nothing counts as cancelled. An unapproved request can
    be cancelled at any time.
    """
    if booking.status != "confirmed":
        return None
    if instead is not None and instead.space_id == booking.space_id:
        end_cell = instead.start_cell + instead.slots * instead.grid.slot_cells
        if instead.start_cell <= booking.start_cell and booking.end_cell <= end_cell:
            return None
    policy = policy_for(tables, booking.user_id, booking.space_id)
    if policy is None or not policy.cancel_cutoff_minutes or is_staff(tables, actor_id, booking.space_id):
        return None
    cutoff_ms = policy.cancel_cutoff_minutes * MINUTE_MS
    if context.now_ms <= booking.start_cell * CELL_MS - cutoff_ms:
        return None
    return "too-late-to-cancel", Limit(policy.cancel_cutoff_minutes)


def _ahead(tables: Tables, user_id: str) -> list[Booking]:
    return [tables.bookings.by_id[each] for each in tables.bookings.upcoming_of(user_id, tables.now_ms)]


def _covers(booking: Booking, start_cell: int, end_cell: int) -> bool:
    return booking.start_cell <= start_cell and end_cell <= booking.end_cell


def _window_of(grid: DayGrid, cell: int) -> tuple[int, int]:
    for first, count in grid.windows:
        end = first + count * grid.slot_cells
        if first <= cell < end:
            return first, end
    raise AssertionError("a place that fits the grid begins in one of its windows")


def _day_after(grid: DayGrid, end_cell: int) -> int:
    """When the next local day of the grid begins after one that ends there; that end when the grid does not say."""
    return next((first for first, _ in grid.windows if first >= end_cell), end_cell)


def _range_of(want: BookSeat) -> tuple[int, int]:
    return want.start_cell, want.start_cell + want.slots * want.grid.slot_cells


def _places_of(
    tables: Tables, user_id: str, space_id: str, start_cell: int, end_cell: int, leaving: Booking | None
) -> Iterator[tuple[int, int]]:
    """The cell ranges of the user's confirmed bookings in the space that touch `[start_cell, end_cell)`."""
    for booking in _bookings_of(tables, user_id, start_cell, end_cell, leaving):
        if booking.space_id == space_id:
            yield booking.start_cell, booking.end_cell


def _bookings_of(
    tables: Tables, user_id: str, start_cell: int, end_cell: int, leaving: Booking | None
) -> Iterator[Booking]:
    """The user's live bookings that touch `[start_cell, end_cell)`, in whatever space."""
    first_day = start_cell // CELLS_PER_DAY
    leaving_id = "" if leaving is None else leaving.id
    for day in _days_with_bookings(tables, start_cell, end_cell):
        for booking_id in tables.bookings.live_on(user_id, day):
            booking = tables.bookings.by_id[booking_id]
            if (
                booking.start_cell < end_cell
                and start_cell < booking.end_cell
                and booking_id != leaving_id
                and day == max(first_day, booking.start_cell // CELLS_PER_DAY)  # each once
            ):
                yield booking
