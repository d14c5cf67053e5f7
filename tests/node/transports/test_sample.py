"""The webhook receiver samples in docs/integrating/events.md accept real deliveries and reject stale or tampered ones."""

import json
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts
from deskraft.node.delivery.transports.webhook import WebhookMessage, WebhookPoster
from scripts.tools.servers.receiver import Received, receiving
from tests.node.transports.support.deliveries import KEYS, PAYLOAD, RAW_KEY, SHOWN_KEY

PAGE = Path(__file__).resolve().parents[3] / "docs" / "integrating" / "events.md"


def samples() -> dict[str, Callable[[dict[str, str], bytes, str], Any]]:
    """Execute the Python code blocks of the documentation page, and return its two receiver functions by name."""
    names: dict[str, Any] = {}
    for block in re.findall(
        r"^```python\n(.*?)^```$", PAGE.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL
    ):
        exec(compile(block, str(PAGE), "exec"), names)
    return {name: names[name] for name in ("receive", "receive_plainly")}


@pytest.mark.parametrize("name", ["receive", "receive_plainly"])
async def test_sample_receiver_accepts_only_fresh_authentic_webhooks(name: str) -> None:
    receive = samples()[name]
    poster = WebhookPoster(AllowedHosts.of(["127.0.0.1"]))
    assert RAW_KEY is not None and SHOWN_KEY is not None
    other = KEYS.raw("wh1", KEYS.new_name())
    assert other is not None
    async with receiving() as receiver:
        for at, keys in (
            (0, [RAW_KEY]),
            (0, [other, RAW_KEY]),
            (0, [other]),
            (-600, [RAW_KEY]),
            (600, [RAW_KEY]),
        ):
            await poster.post(
                receiver.url, WebhookMessage("7.0", int(1000 * (time.time() + at)), PAYLOAD), keys
            )
        await poster.close()
        good, rotated, *bad = receiver.received
    for sent in (good, rotated):
        assert receive(sent.headers, sent.body, SHOWN_KEY) == json.loads(PAYLOAD)
    bad += [
        Received("/", good.headers, good.body + b" "),
        Received("/", good.headers | {"webhook-id": "7.1"}, good.body),
        Received("/", good.headers | {"webhook-signature": "v1,"}, good.body),
    ]
    for sent in bad:
        with pytest.raises(Exception, match=r"(?i)too (old|new)|signature"):
            receive(sent.headers, sent.body, SHOWN_KEY)
