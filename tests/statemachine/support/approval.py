"""Shared helpers for the tests of approval."""

from __future__ import annotations

from deskraft.statemachine.accounts.users.model import SetStaff
from deskraft.statemachine.booking.approval.model import (
    AnswerRequest,
)
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import (
    Policy,
    SpaceRules,
)
from scripts.tools.model.builders import World, new_space
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences

MINUTE_MS = 60_000
KEPT_MINUTES = 60


def a_space(**limits: int | bool) -> World:
    """Create a world in which "hq" requires approval within an hour and has Bob as staff. "loft" has neither approval nor staff."""
    world = World(spaces=(new_space("hq"), new_space("loft")))
    assert world.do(RaiseVersion(2)).ok
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    policy = Policy(approval_minutes=KEPT_MINUTES, **limits)  # type: ignore[arg-type]
    assert world.set_rules(SpaceRules("hq", policy=policy)).ok
    return world


def decide_request(
    world: World, booking_id: str = "b1", *, approved: bool = True, by: str = "bob"
) -> Outcome:
    return world.do(AnswerRequest(booking_id, approved), session=f"s-{by}")


def status(world: World, booking_id: str = "b1") -> str:
    return world.state.bookings.by_id[booking_id].status


def events(world: World) -> list[type]:
    return [type(event) for _, event in world.applied.events]


def at(world: World, cell: int, minutes: int = 0) -> None:
    """Advance the clock to `minutes` after the start of `cell`, and apply an empty entry."""
    world.now_ms = cell * CELL_MS + minutes * MINUTE_MS
    world.batch()


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []
