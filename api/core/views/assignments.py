"""API views of fixed desks, and booking-like records that show their holders as present."""

from collections.abc import Iterable
from datetime import date

from msgspec.structs import replace

from deskraft.api.core.local_time import window_of
from deskraft.api.core.views.last_days import as_known_to
from deskraft.api.core.views.people import person_view
from deskraft.api.core.views.serializers import outage_view
from deskraft.node.reports.seat_usage import range_bits, runs_of
from deskraft.statemachine.accounts.departures.dates import counted_desk
from deskraft.statemachine.accounts.departures.secrecy import acts_as_staff_for
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.archive.sweep import cutoff_cell
from deskraft.statemachine.booking.assignments.days import within
from deskraft.statemachine.booking.assignments.disruptions import by_outages
from deskraft.statemachine.booking.assignments.model import NO_END, Assignment
from deskraft.statemachine.booking.assignments.rules import booked_days
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.assignments import AssignmentView, ReleasedView
from deskraft.wire.spaces import WEEKDAYS


class Presence(Booking, frozen=True, tag="presence"):
    """A holder's day at a fixed desk, represented as a booking with the assignment's id. Used only for reads."""


def date_text(day: int) -> str:
    """Format a date ordinal as an ISO date, such as 2026-12-01."""
    return date.fromordinal(day).isoformat()


def weekday_names(weekdays: int) -> list[str]:
    """Return the names of the weekdays in a bit mask, starting with Monday."""
    return [name for bit, name in enumerate(WEEKDAYS) if weekdays >> bit & 1]


def weekday_bits(names: Iterable[str]) -> int:
    """Convert weekday names to a bit mask, with Monday as bit 0."""
    return sum(1 << WEEKDAYS.index(name) for name in set(names))


def assignment_view(
    state: State, assignment: Assignment, now_ms: int, *, reader_id: str = "", past: bool = False
) -> AssignmentView:
    """Return the view of a fixed desk assignment. With `past`, include released dates before today.

    With a reader, the view has the holder's last day, if that reader may know it. A member is promised
    nothing beyond that day. Staff get the stored end, which holds again if the day is cleared.
    """
    store, user = state.assignments, state.accounts.users.get(assignment.user_id)
    holder = person_view(user) if user is not None and user.login_key else None
    is_over = store.is_over(assignment, now_ms)
    today = store.today(assignment.space_id, now_ms)
    holders_last_day = 0
    if reader_id and not is_over:
        counted = counted_desk(as_known_to(state, reader_id), assignment)
        holders_last_day = counted.last_day if counted.last_day < assignment.last_day else 0
        if not acts_as_staff_for(state, reader_id, assignment.user_id):
            assignment = counted
    coming = () if is_over else within(assignment.released, today, assignment.last_day)
    ranges = assignment.released if past else coming
    released = [
        ReleasedView(
            date_text(first),
            date_text(last),
            [date_text(day) for day in booked_days(state, assignment, max(first, today), last, now_ms)],
        )
        for first, last in ranges
    ]
    seat, space = (
        state.spaces.details_of(assignment.space_id, assignment.seat_id),
        state.spaces.by_id[assignment.space_id],
    )
    broken = by_outages(state, (assignment,), seat.outages if seat else ())
    return AssignmentView(
        outage=next((outage_view(space, each.outage) for each in broken if each.outage), None),
        id=assignment.id,
        space_id=assignment.space_id,
        seat_id=assignment.seat_id,
        user_id=None if holder is None else holder.id,
        user=holder,
        first=date_text(assignment.first_day),
        until=None if assignment.last_day == NO_END else date_text(assignment.last_day),
        weekdays=weekday_names(assignment.weekdays),
        status="ended" if is_over else "active",
        released=released,
        revision=assignment.revision,
        holders_last_day=date_text(holders_last_day) if holders_last_day else None,
    )


def presences(state: State, space: Space, on: date, seat_id: str) -> list[Presence]:
    """Return a `Presence` for each holder of the seat as a fixed desk during the opening hours of a date.

    Holders are anonymous on dates beyond the space's retention period.
    """
    desks = list(
        state.assignments.reaching(space.id, seat_id, (on.toordinal() - 1 - EPOCH_DAY) * CELLS_PER_DAY)
    )
    return presences_at(state, space, on, desks) if desks else []


def without_ranges(presence: Presence, ranges: Iterable[tuple[int, int]]) -> list[Presence]:
    """Return the parts of a holder's day that lie outside the given half-open ranges of cells."""
    day = presence.start_cell, presence.end_cell
    bits = range_bits(*day, day)
    for start, end in ranges:
        bits &= ~range_bits(start, end, day)
    return [replace(presence, start_cell=start, end_cell=end) for start, end in runs_of(bits, day[0])]


def presences_at(state: State, space: Space, on: date, desks: Iterable[Assignment]) -> list[Presence]:
    """Return a `Presence` for each assignment in `desks` that holds its seat during the opening hours of a date."""
    store = state.assignments
    rules = state.spaces.rules.get(space.id)
    start, slots = window_of(space, on, rules)
    end = start + slots * space.slot_cells
    months = 0 if rules is None else rules.keep_history_months
    is_anonymised = months and end < cutoff_cell(state.now_ms, months)
    period, present = store.period(space.id, start, end), []
    for desk in desks:
        if bits := period.held_by(desk):
            cells = start + (bits & -bits).bit_length() - 1, start + bits.bit_length()
            user_id, made_ms = ERASED if is_anonymised else desk.user_id, desk.since_cell * CELL_MS
            present.append(
                Presence(
                    desk.id, space.id, desk.seat_id, user_id, *cells, "confirmed", made_ms, 0, desk.revision
                )
            )
    return present
