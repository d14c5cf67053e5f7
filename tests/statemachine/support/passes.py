"""Shared helpers for the tests of passes."""

from __future__ import annotations

from deskraft.statemachine.booking.passes.model import AccountKey
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import World
from tests.statemachine.support.groups import zoned

TEAM = AccountKey("", "founders", "day")


def selling() -> World:
    world = zoned()
    world.state.version = VERSION
    assert world.set_rules(SpaceRules("hq", policy=Policy(passes_required=True))).ok
    return world
