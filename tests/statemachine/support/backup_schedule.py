"""Shared helpers for the tests of backup schedule."""

from __future__ import annotations

from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.state import State
from scripts.tools.model.builders import World


def world() -> World:
    """Return a world at rules version 2, the first that supports backup schedules."""
    made = World(State())
    if made.state.version < 2:
        assert made.do(RaiseVersion(2)).ok
    return made
