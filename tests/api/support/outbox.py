"""Shared helpers for the tests of outbox."""

from __future__ import annotations

from typing import Any

from deskraft.statemachine.delivery.sinks.model import Settle
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.outcomes import Outcome
from tests.api.conftest import Node


def newest_place(node: Node) -> EventPosition:
    """Return the position of the last event in the feed."""
    place = node.replica.state.feed.last
    assert place is not None
    return place


async def settled(node: Node, sink_id: str, **fields: Any) -> Outcome:
    sink = node.replica.state.outbox.sinks[sink_id]
    values: dict[str, Any] = {
        "cursor": sink.cursor,
        "delivered": 0,
        "taken": (),
        "held": (),
        "buried": (),
        "trouble": "",
        "gone": "",
    }
    command = Settle(sink_id, sink.turn, **(values | fields))
    terms: dict[str, Any] = {"key": None, "fingerprint": b"", "session_id": "", "timeout_seconds": 2}
    return await node.replica.execute(command, scope="outbox:", **terms)
