"""Shared helpers for the tests of events."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from typing import Any

from aiohttp import ClientResponse
from yarl import URL

from tests.api.conftest import Node

STREAM = "/api/v1/events"
WAIT_SECONDS = 5.0


class Reader:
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


async def listen(node: Node, token: str | None = None, query: str = "", **headers: str) -> Reader:
    answer = await node.get(f"{STREAM}{query}", token, **headers)
    assert answer.status == 200, await answer.text()
    assert answer.content_type == "text/event-stream"
    assert answer.headers["Cache-Control"] == "no-store"
    reader = Reader(answer)
    before = reader.last_id
    while not reader.last_id:  # A stream starts by sending its current position as an event id.
        line = (await asyncio.wait_for(answer.content.readline(), WAIT_SECONDS)).decode().rstrip("\n")
        if line.startswith("id: "):
            reader.last_id = line.removeprefix("id: ")
    assert before == ""
    assert await answer.content.readline() == b"\n"
    return reader


async def pages(node: Node, token: str | None = None, query: str = "after=0") -> list[Any]:
    """Return the items of all pages of the event feed, following the `next` links."""
    path, items = f"{STREAM}?{query}", []
    while path:
        answer = await node.get(path, token)
        assert answer.status == 200, await answer.text()
        page = await answer.json()
        items += page["items"]
        assert (page["next"] is None) == ("next" not in answer.links)
        path = str(URL(answer.links["next"]["url"]).relative()) if page["next"] else ""
    return items


async def until(holds: Callable[[], bool]) -> None:
    async with asyncio.timeout(WAIT_SECONDS):
        while not holds():  # noqa: ASYNC110 - The condition is inside the node, so there is no event to await.
            await asyncio.sleep(0.005)
