"""Shared helpers for the tests of bursts."""

from __future__ import annotations

from deskraft.statemachine.delivery.notifications.model import (
    ColleagueBooked,
    RequestsWaiting,
)
from deskraft.statemachine.limits import BURST_MS
from scripts.tools.model.builders import World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences


def events_after(world: World, after_ms: int = BURST_MS) -> list[ColleagueBooked | RequestsWaiting]:
    """Advance the clock by `after_ms` and return the batched notification events that the next entry emits."""
    world.now_ms += after_ms
    world.batch()
    assert complaints(world.state) == []
    assert differences(world.state) == []
    return [
        event for _, event in world.applied.events if isinstance(event, ColleagueBooked | RequestsWaiting)
    ]
