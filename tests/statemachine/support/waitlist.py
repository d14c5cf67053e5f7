"""Shared helpers for the tests of waitlist."""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.waitlist.model import (
    JoinWaitlist,
    WaitlistEntry,
)
from deskraft.statemachine.outcomes import Outcome
from scripts.tools.model.builders import FREE_CELL, World


def join(
    world: World, name: str, seat: str = "A1", start: int = FREE_CELL, slots: int = 1, *, user: str = "ann"
) -> Outcome:
    want = BookSeat(f"b-{name}", "hq", seat, start, slots, world.grid())
    return world.do(JoinWaitlist(name, want), scope=user, session=f"s-{user}")


def waiting(outcome: Outcome) -> WaitlistEntry:
    assert outcome.ok, outcome
    assert isinstance(outcome.result, WaitlistEntry)
    return outcome.result


def status(world: World) -> str:
    """Return the status of the waitlist entry "w1"."""
    return world.state.waitlist.by_id["w1"].status
