"""The waitlist for taken seats.

**No gap.** Whatever frees cells (cancelling, moving, releasing; a change of the space, by `waitlist_refit.py`) offers them to the
waitlist in the same entry, before anything else can be decided. No client can get ahead of the waitlist.

**Order.** First come, first served; the order is that of the log, so every member promotes the same person. A user whose request does
not fit what became free, or whom a policy forbids the booking at that moment, keeps their place and is skipped; they are checked again
when something of theirs ends that may have been in the way, such as another booking. If the obstacle expires with time (a booking
ends, a day enters the horizon, a group's reservation lapses), the skipped entry gets a timer (`Postponed`), and `timers.py` rechecks
only that entry. A user who joins while the place is free gets it at once, unless somebody ahead of them may have it by now: what
forbade it (a quota, a block) may be over. A place that stays free because none of those who wait for it may have it can be booked by
anybody.

**Expiry.** An entry expires when its time begins (`timers.py`). One that no longer fits the space's hours is skipped, and shown to its
owner as outdated (`waitlist_refit.py`).
"""

from __future__ import annotations

from itertools import islice

from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.placement import claim, confirm, is_free, validate_placement, would_take
from deskraft.statemachine.commands import BookSeat, Envelope, JoinWaitlist, LeaveWaitlist
from deskraft.statemachine.events import WaiterPromoted, WaitingBegun, WaitingEnded
from deskraft.statemachine.limits import (
    MAX_ID_CHARS,
    MAX_SEATS_EXAMINED,
    MAX_WAITING,
    MAX_WAITING_PER_DAY,
    MAX_WAITING_PER_SLOT,
    MAX_WAITING_PER_USER,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.records import CELLS_PER_DAY, Booking, BookingChange
from deskraft.statemachine.records.seat_fields import are_conditions_sound
from deskraft.statemachine.records.waitlist import Postponed, WaitlistEntry, rivals
from deskraft.statemachine.store.tables import ApplyContext, Tables

# of policy; the others may be over when a place is free
_NEVER: tuple[Code, ...] = (
    "beyond-horizon",
    "too-long",
    "too-late-to-book",
)


def join_waitlist(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: JoinWaitlist
) -> Outcome:
    """Join the waitlist, or book the place at once if it is free. `State` has validated the session."""
    want = command.want
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    fault = _validate_join(tables, context, command)
    if fault is not None:
        return context.refuse(fault)
    breach = policies.check_booking_policy(tables, context, user_id, want)
    if breach is not None and (breach[0] in _NEVER or (breach[0] == "reserved" and not breach[1].until_ms)):
        return context.refuse(breach[0], details=breach[1])
    waiter = WaitlistEntry(
        command.waiter_id, user_id, want, "waiting", context.now_ms, context.index, len(context.events), context.revision,
        command.attributes, command.conditions,
    )  # fmt: skip
    if not _wanted_seats(tables, waiter):
        return context.refuse("unknown-seat")
    if _holds(tables, user_id, waiter):
        return context.refuse("booked-already")
    mine = [tables.waitlist.by_id[each] for each in tables.waitlist.by_user.get(user_id, ())]
    for other in mine:
        if other.status == "waiting" and _same(other, waiter):
            position = len(context.events)
            serve(tables, context, other)  # already waiting, further ahead
            return Outcome("ok", context.index, position, tables.waitlist.by_id[other.id])
    full = _fullness(tables, waiter, sum(each.status == "waiting" for each in mine))
    if full is not None:
        return context.refuse(full)
    for other in mine if len(mine) >= MAX_WAITING_PER_USER else ():
        if other.status == "promoted":
            tables.waitlist.drop(other)  # evict an entry kept only for display
    position = context.record(WaitingBegun(waiter, context.now_ms))
    tables.waitlist.put(waiter)
    around = tables.waitlist.around(want.space_id, want.start_cell, waiter.end_cell)
    for each in sorted(around, key=lambda each: each.place_in_line):
        if rivals(waiter, each):  # itself, too
            serve(tables, context, each)
            # An older entry of the same person was served, and covers it.
            if waiter.id not in tables.waitlist.by_id:
                return Outcome("ok", context.index, position, tables.waitlist.by_id[each.id])
    return Outcome("ok", context.index, position, tables.waitlist.by_id[waiter.id])


def _holds(tables: Tables, user_id: str, waiter: WaitlistEntry) -> bool:
    """Whether the user has a booking that is what they would wait for."""
    want = waiter.want
    for booking_id in tables.bookings.live_on(user_id, want.start_cell // CELLS_PER_DAY):
        booking = tables.bookings.by_id[booking_id]
        if (
            booking.space_id == want.space_id
            and would_take(tables, waiter, booking.seat_id)
            and booking.start_cell <= want.start_cell
            and waiter.end_cell <= booking.end_cell
        ):
            return True
    return False


def _validate_join(tables: Tables, context: ApplyContext, command: JoinWaitlist) -> Code | None:
    want = command.want
    wished = command.attributes
    if (
        not 0 < len(command.waiter_id) <= MAX_ID_CHARS
        or list(wished) != sorted(set(wished))
        or ((wished or command.conditions) and want.seat_id)
    ):
        return "malformed"
    space = tables.spaces.by_id.get(want.space_id)
    if space is not None and not want.seat_id:
        if not space.seats:
            return "unknown-seat"
        want = _with_seat(want, space.seats[0].id)  # any seat will do to validate the time
    fault = validate_placement(tables, context, want)
    if fault is not None:
        return fault
    rules = tables.spaces.rules.get(want.space_id)
    if not are_conditions_sound(() if rules is None else rules.seat_fields, command.conditions):
        return "malformed"
    return "duplicate-id" if command.waiter_id in tables.waitlist.by_id else None


def _same(one: WaitlistEntry, other: WaitlistEntry) -> bool:
    return _place_of(one) == _place_of(other)


def _place_of(waiter: WaitlistEntry) -> tuple[object, ...]:
    want = waiter.want
    place = want.space_id, want.seat_id, want.start_cell, want.slots, want.grid.rules_revision
    return *place, waiter.attributes, waiter.conditions


def _fullness(tables: Tables, waiter: WaitlistEntry, mine: int) -> Code | None:
    if mine >= MAX_WAITING_PER_USER:
        return "too-many-waiting"
    of_days = tables.waitlist.around(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell)
    if (
        len(tables.waitlist.by_id) >= MAX_WAITING
        or len(of_days) >= MAX_WAITING_PER_DAY
        or sum(rivals(waiter, other) for other in of_days) >= MAX_WAITING_PER_SLOT
    ):
        return "waitlist-full"
    return None


def leave_waitlist(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: LeaveWaitlist
) -> Outcome:
    """Wait no longer; a booking that was got by waiting stays."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    waiter = tables.waitlist.by_id.get(command.waiter_id)
    if waiter is None or (waiter.user_id != user_id and not policies.is_administrator(tables, user_id)):
        return context.refuse("waiting-not-found")
    tables.waitlist.drop(waiter)
    position = context.record(WaitingEnded(waiter, "left", context.now_ms))
    return Outcome("ok", context.index, position, waiter)


def forget_user(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Remove all of a user's waitlist entries, on account erasure."""
    for waiter_id in tuple(tables.waitlist.by_user.get(user_id, ())):
        waiter = tables.waitlist.by_id[waiter_id]
        tables.waitlist.drop(waiter)
        context.record(WaitingEnded(waiter, "left", context.now_ms))


def offer(
    tables: Tables, context: ApplyContext, space_id: str, seat_id: str, start_cell: int, end_cell: int
) -> None:
    """Give the freed cells of a seat to matching waitlist entries, in queue order."""
    around = tables.waitlist.around(space_id, start_cell, end_cell)
    for waiter in sorted(around, key=lambda each: each.place_in_line) if around else ():
        if (
            would_take(tables, waiter, seat_id)
            and waiter.want.start_cell < end_cell
            and start_cell < waiter.end_cell
        ):
            promote(tables, context, waiter, seat_id)


def serve_again(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Retry a user's waitlist entries after an obstacle may have gone: a booking that counted against a limit, or a block."""
    for waiter_id in tuple(tables.waitlist.by_user.get(user_id, ())):
        if (waiter := tables.waitlist.by_id.get(waiter_id)) is not None and waiter.status == "waiting":
            serve(tables, context, waiter)


def serve_postponed(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> None:
    """Recheck a postponed entry whose obstacle has expired, in queue order with others that became eligible for the same place."""
    around = tables.waitlist.around(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell)
    for each in sorted(around, key=lambda each: each.place_in_line):
        postponed = tables.waitlist.postponed.get(each.id)
        if postponed is not None and postponed.due_ms <= context.now_ms and rivals(waiter, each):
            tables.waitlist.drop_postponed(each.id)
            serve(tables, context, each)


def drop_promoted(tables: Tables, booking: Booking) -> None:
    """Drop the promoted waitlist entry of a booking that has ended."""
    for waiter_id in tuple(tables.waitlist.by_user.get(booking.user_id, ())) if tables.waitlist.by_id else ():
        waiter = tables.waitlist.by_id[waiter_id]
        if waiter.status == "promoted" and waiter.want.booking_id == booking.id:
            tables.waitlist.drop(waiter)


def serve(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> None:
    """Give a waiter the first seat that they would take and may have, if there is one."""
    for seat_id in _wanted_seats(tables, waiter):
        if promote(tables, context, waiter, seat_id):
            break


def _wanted_seats(tables: Tables, waiter: WaitlistEntry) -> list[str]:
    """The candidate seats of a waitlist entry."""
    if waiter.want.seat_id:
        return [waiter.want.seat_id]
    seats = (each.id for each in tables.spaces.by_id[waiter.want.space_id].seats)
    return list(islice((each for each in seats if would_take(tables, waiter, each)), MAX_SEATS_EXAMINED))


def promote(tables: Tables, context: ApplyContext, waiter: WaitlistEntry, seat_id: str) -> bool:
    """Book the seat for the waiter, if it is to be had and they may have it."""
    current = tables.waitlist.by_id.get(waiter.id)
    if current is None or current.status != "waiting":
        return False  # served or ended in this very entry
    want = _with_seat(waiter.want, seat_id)
    standing = tables.accounts.standings.get(waiter.user_id)
    if (
        (standing is not None and standing.blocked_at_ms > 0)
        or validate_placement(tables, context, want) is not None
        or not is_free(tables, want)
    ):
        return False
    breach = policies.check_booking_policy(tables, context, waiter.user_id, want)
    if breach is not None:
        due_ms = breach[1].until_ms
        known = tables.waitlist.postponed.get(waiter.id)  # of another seat, that they may have earlier
        if 0 < due_ms < waiter.begins_ms and (known is None or due_ms < known.due_ms):
            tables.waitlist.put_postponed(Postponed(waiter.id, due_ms))
        return False
    claimed = claim(tables, want)
    assert claimed, "it was free"
    booking = confirm(tables, context, waiter.user_id, want)
    place = (booking.space_id, booking.seat_id, booking.start_cell, booking.end_cell)
    reason = f"waited as {waiter.id}"
    tables.bookings.add_step(
        BookingChange(
            booking.id, "promoted", context.now_ms, waiter.user_id, reason, *place, booking.revision
        )
    )
    promoted = WaitlistEntry(
        waiter.id, waiter.user_id, want, "promoted", waiter.created_at_ms, *waiter.place_in_line, context.revision, waiter.attributes,
        waiter.conditions,
    )  # fmt: skip
    tables.waitlist.put(promoted)
    context.record(WaiterPromoted(promoted, booking, context.now_ms))
    return True


def _with_seat(want: BookSeat, seat_id: str) -> BookSeat:
    return BookSeat(want.booking_id, want.space_id, seat_id, want.start_cell, want.slots, want.grid)


def position_of(tables: Tables, waiter: WaitlistEntry) -> int:
    """The entry's queue position among those that compete with it for some place; 1 is next."""
    around = tables.waitlist.around(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell)
    return 1 + sum(
        rivals(waiter, other)
        and other.place_in_line < waiter.place_in_line
        and (not waiter.want.seat_id or would_take(tables, other, waiter.want.seat_id))
        and (not other.want.seat_id or would_take(tables, waiter, other.want.seat_id))
        for other in around
    )
