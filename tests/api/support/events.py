"""Reads the event feed, as a stream of server-sent events or page by page."""

import asyncio
import json
from collections.abc import Callable
from typing import Any

from aiohttp import ClientResponse
from yarl import URL

from deskraft.statemachine.limits import BURST_MS
from tests.api.conftest import Node
from tests.api.support.paths import EVENTS
from tests.api.support.responses import expect_ok

WAIT_SECONDS = 5.0


class EventReader:
    """A minimal server-sent events parser, following section 9.2.6 of the WHATWG HTML standard."""

    def __init__(self, answer: ClientResponse) -> None:
        self.answer = answer
        self.last_id = ""
        self.comments = 0

    async def next(self) -> tuple[str, Any] | None:
        """Return the next event as (kind, data), or None at the end of the stream."""
        kind, data, fresh_id = "message", "", self.last_id
        while True:
            line = (await asyncio.wait_for(self.answer.content.readline(), WAIT_SECONDS)).decode()
            if not line:
                return None
            name, _, value = line.rstrip("\n").partition(": ")
            if line == "\n":
                self.last_id = fresh_id
                if data:
                    return kind, json.loads(data)
                kind = "message"
            elif not name:
                self.comments += 1
            elif name == "id":
                assert not data, "the id comes first"
                fresh_id = value
            elif name == "event":
                kind = value
            elif name == "data":
                data += value

    async def types(self, count: int) -> list[str]:
        return [(await self.event())["type"].removeprefix("deskraft.") for _ in range(count)]

    async def event(self) -> Any:
        result = await self.next()
        assert result is not None
        kind, data = result
        assert kind == "message", result
        assert data["id"] == self.last_id
        return data


async def listen(node: Node, token: str | None = None, query: str = "", **headers: str) -> EventReader:
    answer = await node.get(f"{EVENTS}{query}", token, **headers)
    assert answer.status == 200, await answer.text()
    assert answer.content_type == "text/event-stream"
    assert answer.headers["Cache-Control"] == "no-store"
    reader = EventReader(answer)
    before = reader.last_id
    while not reader.last_id:  # A stream starts by sending its current position as an event id.
        line = (await asyncio.wait_for(answer.content.readline(), WAIT_SECONDS)).decode().rstrip("\n")
        if line.startswith("id: "):
            reader.last_id = line.removeprefix("id: ")
    assert before == ""
    assert await answer.content.readline() == b"\n"
    return reader


async def all_events(node: Node, token: str | None = None, query: str = "after=0") -> list[Any]:
    """Return the items of all pages of the event feed, following the `next` links."""
    path, items = f"{EVENTS}?{query}", []
    while path:
        answer = await node.get(path, token)
        assert answer.status == 200, await answer.text()
        page = await answer.json()
        items += page["items"]
        assert (page["next"] is None) == ("next" not in answer.links)
        path = str(URL(answer.links["next"]["url"]).relative()) if page["next"] else ""
    return items


async def wait_until(holds: Callable[[], bool]) -> None:
    async with asyncio.timeout(WAIT_SECONDS):
        while not holds():  # noqa: ASYNC110 - The condition is inside the node, so there is no event to await.
            await asyncio.sleep(0.005)


async def batched_events(node: Node, token: str, kind: str) -> list[dict[str, Any]]:
    """Advance past the notification batching delay, append a log entry to fire the timer, and return the user's events of this kind."""
    node.replica.advance(BURST_MS / 1000 + 1)
    await node.register(f"someone-{node.replica.applied_index}")
    page = await expect_ok(await node.get(f"/api/v1/events?after=0&type=deskraft.user.{kind}", token))
    return [each["data"] for each in page["items"]]
