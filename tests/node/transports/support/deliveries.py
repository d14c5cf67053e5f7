"""Sample deliveries for the broker, and signing keys and a payload for webhooks."""

import json

from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.cloudevents import cloud_event, to_public_event
from deskraft.node.delivery.transports import Delivery
from deskraft.node.delivery.transports.webhook_signature import SigningKeys
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.state import State
from scripts.tools.members.every_event import AT_MS, EVERY_EVENT

BROKER_SINK = Sink("broker", "broker", "active", None, (0, 0), 0, AT_MS, "1.0")
KEYS = SigningKeys(Keyring(["a line of the members' secret file, long enough"]))
KEY_NAME = KEYS.new_name()
PAYLOAD = json.dumps(
    {"specversion": "1.0", "id": "7.0", "data": {"name": "Место у окна"}}, ensure_ascii=False
).encode()


def broker_delivery(index: int, attempt: int = 1) -> Delivery:
    """Return a delivery at log index `index`. Successive indexes cycle through all event types."""
    event = EVERY_EVENT[index % len(EVERY_EVENT)]
    public_event = to_public_event(event)
    place = (index, 0)
    return Delivery(
        BROKER_SINK,
        place,
        event,
        cloud_event("demo", place, public_event, public_event),
        attempt,
        AT_MS,
        State(),
    )


def key_of(name: str) -> tuple[bytes, str]:
    """Return the test endpoint's key `name` in two forms: the raw signing bytes, and the text shown to the endpoint's owner."""
    raw, shown = KEYS.raw("wh1", name), KEYS.shown("wh1", name)
    assert raw is not None and shown is not None
    return raw, shown


RAW_KEY, SHOWN_KEY = key_of(KEY_NAME)
