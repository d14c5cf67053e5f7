"""Shared helpers for the tests of broker."""

from __future__ import annotations

from deskraft.node.delivery.cloudevents import cloud_event, to_public_event
from deskraft.node.delivery.transports import Delivery
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.state import State
from scripts.tools.members.every_event import AT_MS, EVERY_EVENT

SINK = Sink("broker", "broker", "active", None, (0, 0), 0, AT_MS, "1.0")


def delivery(index: int, attempt: int = 1) -> Delivery:
    """Return a delivery at log index `index`. Successive indexes cycle through all event types."""
    event = EVERY_EVENT[index % len(EVERY_EVENT)]
    public_event = to_public_event(event)
    place = (index, 0)
    return Delivery(
        SINK, place, event, cloud_event("demo", place, public_event, public_event), attempt, AT_MS, State()
    )
