"""Shared helpers for the tests of groups."""

from __future__ import annotations

from deskraft.statemachine.accounts.groups.model import (
    ChangeGroup,
    PutGroup,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    Policy,
    PutSeat,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from scripts.tools.model.builders import World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences

ATTIC = ZoneRules("attic", ("founders",))


def zoned(*zones: ZoneRules, policy: Policy = Policy()) -> World:  # noqa: B008 - `Policy` is immutable
    """Create a world with two empty groups. A1 and A2 are in the zone "attic", A3 is in "hall", and the other seats have no zone."""
    world = World()
    for group_id in ("founders", "friends"):
        assert put(world, group_id).ok
    for seat_id, zone in (("A1", "attic"), ("A2", "attic"), ("A3", "hall")):
        assert place(world, seat_id, zone).ok
    assert world.set_rules(SpaceRules("hq", policy=policy, zones=zones or (ATTIC,))).ok
    return world


def put(world: World, group_id: str, *, new: bool = True, by: str = "root") -> Outcome:
    return world.do(PutGroup(group_id, group_id.title(), new), session=f"s-{by}")


def place(world: World, seat_id: str, zone: str) -> Outcome:
    details = SeatDetails("hq", seat_id, seat_id, zone)
    revision = world.state.spaces.by_id["hq"].revision
    return world.do(PutSeat(revision, False, details, ChangeConsent("", "keep", "")), session="s-root")


def change(
    world: World, add: str = "", remove: str = "", group_id: str = "founders", by: str = "root"
) -> Outcome:
    command = ChangeGroup(group_id, tuple(add.split()), tuple(remove.split()))
    return world.do(command, session=f"s-{by}")


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []
