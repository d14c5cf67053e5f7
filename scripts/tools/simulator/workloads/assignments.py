"""The fixed-desk workload, in its own space, and a checker that replays the events without using the production rules.

The workload always cancels bookings that conflict with a new assignment. After every entry, no booking may therefore fall on a
seat and date that an assignment holds.
"""

import random
from collections.abc import Iterable
from itertools import groupby

from deskraft.statemachine.booking.assignments.admission import bookings_in_the_way
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    AssignmentChanged,
    AssignSeat,
    EndAssignment,
    NewAssignment,
    ReclaimDays,
    ReleaseDays,
)
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, CreateSpace, NewSpace, Seat
from deskraft.statemachine.spaces.spaces.rules import token_of
from deskraft.statemachine.state import State
from scripts.tools.simulator.workloads.user_actions import (
    AHEAD,
    CLOSES,
    DAYS,
    EPOCH_ORDINAL,
    HOURS,
    LATER,
    OPENS,
    SEATS,
    ZONE,
    Chosen,
    opening_of,
)

STUDIO = "studio"
OFFSETS = ((0, AHEAD // 5),)
FIRST = LATER // 288 + EPOCH_ORDINAL
DATES = range(FIRST, FIRST + DAYS)

SeatDay = tuple[str, int]


def next_act(user_id: str, name: str, state: State, regulars: tuple[str, ...], rng: random.Random) -> Chosen:
    """Choose an action: administrators create and end assignments; regular users release and reclaim days, book, wait and cancel."""
    space, roll = state.spaces.by_id.get(STUDIO), rng.random()
    if space is None:
        seats = tuple(Seat(each, each) for each in SEATS)
        return "create", CreateSpace(NewSpace(STUDIO, STUDIO, ZONE, OPENS, CLOSES, 60, seats))
    current, day = state.assignments.of_space(STUDIO), rng.choice(DATES)
    if user_id not in regulars:
        if current and roll < 0.2:
            return "unassign", EndAssignment(STUDIO, rng.choice(current).id, rng.choice((0, 0, day)))
        dates = day, rng.choice((NO_END, day + 1)), rng.randint(1, EVERY_WEEKDAY) | 1 << (day - 1) % 7
        new = NewAssignment(name, STUDIO, rng.choice(SEATS), rng.choice(regulars), *dates)
        token = token_of(bookings_in_the_way(state, ApplyContext(0, state.now_ms), new, OFFSETS))
        return "assign", AssignSeat(new, space.revision, OFFSETS, ChangeConsent(token, "cancel", ""))
    seat = rng.choice(SEATS)
    given = [(each.seat_id, first) for each in current for first, _ in each.released if first in DATES]
    if given and rng.random() < 0.7:
        seat, day = rng.choice(given)
    if (
        own := [
            each
            for each in current
            if each.user_id == user_id and not state.assignments.is_over(each, state.now_ms)
        ]
    ) and roll < 0.5:
        days = STUDIO, rng.choice(own).id, day, day + rng.randrange(2)
        return ("release", ReleaseDays(*days)) if roll < 0.25 else ("reclaim", ReclaimDays(*days))
    booked = (state.bookings.by_id[each] for each in state.user_bookings(user_id))
    if (
        live := [each.id for each in booked if each.space_id == STUDIO and each.status in LIVE]
    ) and roll > 0.9:
        return "cancel-studio", CancelBooking(rng.choice(live))
    grid = DayGrid(space.revision, 12, tuple((opening_of(each), HOURS) for each in range(DAYS)))
    want = BookSeat(name, STUDIO, seat, opening_of(day - FIRST) + 12 * rng.randrange(HOURS), 1, grid)
    return ("book-studio", want) if rng.random() < 0.7 else ("join-studio", JoinWaitlist(f"w-{name}", want))


def complaints(state: State) -> list[str]:
    """Return up to three violations: a seat and date assigned twice or both assigned and booked, or state that contradicts the events."""
    found: list[str] = []
    dates: dict[str, set[SeatDay]] = {}  # The covered (seat, day) pairs, by assignment id.
    released: dict[str, set[SeatDay]] = {}
    booked: dict[str, SeatDay] = {}
    held: set[SeatDay] = set()
    for index, rows in groupby(state.feed.after((0, 0), len(state.feed)), key=lambda row: row[0]):
        for _, _, event in rows:
            booking = getattr(event, "booking", None)
            if isinstance(event, AssignmentChanged) and event.assignment.space_id == STUDIO:
                _follow(event, dates, released)
            elif isinstance(booking, Booking) and booking.space_id == STUDIO:
                booked.pop(booking.id, None)
                if booking.status in LIVE:
                    booked[booking.id] = (
                        booking.seat_id,
                        (booking.start_cell + AHEAD // 5) // 288 + EPOCH_ORDINAL,
                    )
        held = _all(days - released[name] for name, days in dates.items())
        if sum(map(len, dates.values())) != len(_all(dates.values())):
            found.append(f"a fixed desk has two holders at {index}")
        if both := held.intersection(booked.values()):
            found.append(f"the fixed desks {sorted(both)} are booked at {index}")
    stored = {
        (seat, day)
        for seat in SEATS
        for day in DATES
        if state.assignments.held_cells(STUDIO, seat, opening_of(day - FIRST), opening_of(day - FIRST) + 1)
    }
    if stored != held:
        found.append(f"fixed desks hold {sorted(stored)}, and by their events {sorted(held)}")
    return found[:3]


def _follow(
    event: AssignmentChanged, dates: dict[str, set[SeatDay]], released: dict[str, set[SeatDay]]
) -> None:
    row = event.assignment
    days = {
        day for day in DATES if row.first_day <= day <= row.last_day and row.weekdays >> (day - 1) % 7 & 1
    }
    dates[row.id] = set() if event.what == "ended" else {(row.seat_id, day) for day in days}
    named = {(row.seat_id, day) for first, last in event.days for day in range(first, last + 1)}
    before = released.get(row.id, set())
    released[row.id] = before | named if event.what == "released" else before - named


def _all(sets: Iterable[set[SeatDay]]) -> set[SeatDay]:
    return set[SeatDay]().union(*sets)
