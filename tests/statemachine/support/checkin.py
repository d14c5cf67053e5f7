"""Shared helpers for the tests of checkin."""

from __future__ import annotations

from deskraft.statemachine.booking.checkin.model import CheckIn, SetCheckIn
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import World
from scripts.tools.model.checker import complaints


def grace(world: World, minutes: int = 10, *, user: str = "root") -> Outcome:
    return world.do(SetCheckIn("hq", minutes), scope=user, session=f"s-{user}")


def check_in(world: World, booking_id: str = "b1", *, user: str = "ann") -> Outcome:
    return world.do(CheckIn(booking_id), scope=user, session=f"s-{user}")


def rested(world: World) -> None:
    restored = restore(world.state.freeze().chunks())
    assert restored.checksum() == world.state.checksum()
    assert (restored.due_ms, restored.check_ins.expected) == (
        world.state.due_ms,
        world.state.check_ins.expected,
    )
    assert not complaints(restored)
