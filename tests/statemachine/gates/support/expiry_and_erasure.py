"""Shared helpers for the tests of expiry and erasure."""

from scripts.tools.model.builders import World


def world_at(version: int) -> World:
    world = World()
    world.state.version = version
    return world
