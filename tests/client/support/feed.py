"""Sample events, and a fake node's event stream."""

import json
from collections.abc import Callable
from typing import Any

from aiohttp import web


def event(place: str) -> dict[str, Any]:
    return {
        "specversion": "1.0",
        "id": place,
        "source": "/deskraft/demo",
        "type": "deskraft.seat.state",
        "subject": "s",
        "time": "2026-12-01T07:00:00.000Z",
        "datacontenttype": "application/json",
        "data": {"n": 1},
    }


def text(*places: str) -> str:
    return "".join(f"id: {place}\ndata: {json.dumps(event(place))}\n\n" for place in places)


def stream(body: str, status: int = 200) -> Callable[[], web.StreamResponse]:
    return lambda: web.Response(text=body, content_type="text/event-stream", status=status)
