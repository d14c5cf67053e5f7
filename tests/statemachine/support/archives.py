"""Moves the clock until bookings enter the archive."""

from scripts.tools.model.builders import DAY_MS, World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences


def after(world: World, days: int) -> None:
    world.now_ms += days * DAY_MS
    world.batch()
    assert differences(world.state) == complaints(world.state) == []
