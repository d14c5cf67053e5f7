"""Keeps or cancels the bookings of a change that is too large for one log entry.

The node that takes such a change lists the affected bookings itself, and sends their number and token (`Review`). The change applies at
once; a timer then walks over the space's bookings, seat by seat and day by day, as far as each entry's work budget goes.

A booking that was placed between the review and the change is kept and its holder is told: nothing is cancelled unreviewed. One that
was placed after the change is left alone.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from operator import itemgetter

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.bookings.cancellation import cancel_and_free
from deskraft.statemachine.booking.bookings.history import placed_at_ms
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingAffected
from deskraft.statemachine.booking.rooms import limits as rooms
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import closed_around
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, PendingChange, Timetable, seat_name
from deskraft.statemachine.store.tables import ApplyContext, Tables

BOOKING_WORK = 60  # of judging one booking and freeing its cells, without its event
SORTED_PER_WORK = 8


def begin(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    consent: ChangeConsent,
    place: tuple[str, str],
    closing: Sequence[tuple[int, int]],
    timetables: tuple[Timetable, Timetable] | None = None,
    seat_ids: tuple[str, ...] = (),
    shrunk: tuple[str, ...] = (),
) -> None:
    """Leave the bookings of a reviewed change to later entries. `place` is a space and one of its seats, or "" for all, or for `seat_ids`.

    Call it just before the change's event is recorded: they share the revision.
    """
    if consent.review is not None:
        now_ms = context.now_ms
        change = PendingChange(
            context.revision, *place, tuple(closing), timetables, actor_id, consent.then, consent.reason, consent.review.at_ms, now_ms, now_ms
        )  # fmt: skip
        tables.pending_changes.put(replace(change, seat_ids=seat_ids, shrunk=shrunk))


def resume(tables: Tables, context: ApplyContext, revision: str) -> None:
    """Go on with the change of this revision. Every call finishes at least one day of one seat."""
    change = tables.pending_changes.by_revision[revision]
    known = change.space_id in tables.spaces.by_id
    seat_ids = (
        sorted({*change.seat_ids, *change.shrunk} or tables.occupancy.seat_ids(change.space_id))
        if known
        else []
    )
    context.work += len(seat_ids) // SORTED_PER_WORK
    advanced, closing, shrunk = False, set(change.seat_ids), set(change.shrunk)
    for seat_id in seat_ids[bisect_left(seat_ids, change.next_seat_id) :]:
        if change.seat_id not in ("", seat_id):
            continue
        by_day = tables.bookings.live_by_seat.get(seat_name(change.space_id, seat_id), {})
        days, is_closing = sorted(by_day), not closing or seat_id in closing
        context.work += 1 + len(days) // SORTED_PER_WORK
        for day in days[bisect_left(days, change.next_day if seat_id == change.next_seat_id else 0) :]:
            if advanced and context.exhausted:
                rest = replace(change, next_seat_id=seat_id, next_day=day, due_ms=context.now_ms)
                tables.pending_changes.put(rest)
                return
            advanced = True
            for booking_id in by_day.get(day, ()):
                _settle(
                    tables,
                    context,
                    change,
                    tables.bookings.by_id[booking_id],
                    is_closing=is_closing,
                    is_shrunk=seat_id in shrunk,
                )
    tables.pending_changes.drop(revision)


def _settle(
    tables: Tables,
    context: ApplyContext,
    change: PendingChange,
    booking: Booking,
    *,
    is_closing: bool,
    is_shrunk: bool,
) -> None:
    context.work += BOOKING_WORK
    is_overfull = is_shrunk and rooms.is_overfull(tables, booking)
    if (
        booking.status not in LIVE
        or booking.end_cell * CELL_MS <= context.now_ms
        or not (is_overfull or (is_closing and _is_closed(change, booking)))
    ):
        return
    placed_ms = placed_at_ms(tables, booking)
    if placed_ms >= change.at_ms and _index_of(booking.revision) >= _index_of(change.revision):
        return
    if change.then == "keep" or placed_ms > change.reviewed_at_ms:
        context.record(BookingAffected(booking, change.reason, context.now_ms))
        return
    actor = tables.accounts.users.get(change.by_user_id)
    cancel_and_free(
        tables, context, booking, actor.id if actor and actor.login_key else ERASED, change.reason
    )


def _is_closed(change: PendingChange, booking: Booking) -> bool:
    ranges: Sequence[tuple[int, int]] = change.closing
    if change.timetables is not None:
        ranges = closed_around(*change.timetables, days_of(booking.start_cell, booking.end_cell))
    at = bisect_right(ranges, booking.start_cell, key=itemgetter(1))
    return at < len(ranges) and ranges[at][0] < booking.end_cell


def _index_of(revision: str) -> int:
    return int(revision.partition(".")[0])
