"""Shared helpers for the tests of imports."""

from __future__ import annotations

from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.imports.model import (
    Imported,
)
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL, World, new_space
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences


def a_world(version: int = 2) -> World:
    world = World(spaces=(new_space("hq"), new_space("loft")))
    if version > 1:
        assert world.do(RaiseVersion(version)).ok
    return world


def do(world: World, command: Command, *, user: str = "root") -> Outcome:
    return world.do(command, session=f"s-{user}")


def result(outcome: Outcome) -> Imported:
    assert isinstance(outcome.result, Imported), outcome
    return outcome.result


def item(
    world: World, who: str, number: int, seat: str = "A1", start: int = FREE_CELL, **more: str
) -> BookFor:
    want = world.booking(f"i{number}", seat, start)
    return BookFor(
        "" if who.startswith("guest") else who,
        who if who.startswith("guest") else "",
        more.get("note", ""),
        want,
    )


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []
    assert restore(world.state.freeze().chunks()).checksum() == world.state.checksum()
