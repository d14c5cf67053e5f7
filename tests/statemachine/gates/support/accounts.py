"""Shared helpers for the tests of accounts."""

from __future__ import annotations

from scripts.tools.model.builders import World


def world_at(version: int) -> World:
    world = World()
    world.state.version = version
    return world
