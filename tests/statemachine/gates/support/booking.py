"""Shared helpers for the tests of booking."""

from __future__ import annotations

from scripts.tools.model.builders import SEATS, new_space
from tests.statemachine.support.spaces import Premises

LIMITS = "deskraft.statemachine.limits."


def world_at(version: int, seats: tuple[str, ...] = SEATS) -> Premises:
    world = Premises(spaces=(new_space(seats=seats),))
    world.state.version = version
    return world
