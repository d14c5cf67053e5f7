"""Shared helpers for the tests of series."""

from __future__ import annotations

from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import (
    BookSeries,
    CancelSeries,
    MoveSeries,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from scripts.tools.model.builders import FREE_CELL, HOUR, OPEN_CELL, World

WEEK = 7 * CELLS_PER_DAY


def plan(
    world: World, weeks: int = 4, *, whole: bool = True, user: str = "ann", series: str = "s1"
) -> Outcome:
    items = tuple(
        world.booking(
            f"{series}-{week}", "A1", FREE_CELL + week * WEEK, grid=world.grid((OPEN_CELL + week * WEEK, 14))
        )
        for week in range(weeks)
    )
    return world.do(BookSeries(series, "FREQ=WEEKLY", whole, items), scope=user, session=f"s-{user}")


def give_up(world: World, series: str = "s1", start: str = "", user: str = "ann") -> Outcome:
    return world.do(CancelSeries(series, start, "moving away"), scope=user, session=f"s-{user}")


def shift(world: World, seat: str = "A2", hours: int = 0, weeks: int = 4) -> Outcome:
    """Move Ann's series to `seat` and `hours` later in the day."""
    moves = []
    for week in range(weeks):
        booking = world.state.bookings.by_id[f"s1-{week}"]
        grid = world.grid((OPEN_CELL + week * WEEK, 14))
        want = world.booking(booking.id, seat, booking.start_cell + hours * HOUR, grid=grid)
        moves.append(MoveBooking(booking.revision, want))
    return world.do(MoveSeries("s1", tuple(moves)), session="s-ann")
