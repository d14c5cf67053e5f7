"""A sample webhook, and the command with which the leader records a sink's progress."""

from deskraft.statemachine.delivery.sinks.model import CreateWebhook, Settle, Sink
from deskraft.statemachine.event_log import EventPosition
from scripts.tools.model.builders import World

HOOK = CreateWebhook("hook", "https://hooks.example/in", "mine", ("deskraft.booking",), (), "kid.1")


def settle(sink: Sink, cursor: EventPosition, **more: object) -> Settle:
    fields = {"delivered": 0, "taken": (), "held": (), "buried": (), "trouble": "", "gone": ""} | more
    return Settle(sink.id, sink.turn, cursor, **fields)  # type: ignore[arg-type]


def sink_of(world: World, sink_id: str = "hook") -> Sink:
    return world.state.outbox.sinks[sink_id]
