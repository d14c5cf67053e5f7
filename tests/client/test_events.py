"""Tests of the event stream: the server-sent events parser against the standard, and the client against failing nodes."""

import asyncio
import collections
import itertools
import json
from typing import Any

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from deskraft.client import _async_client, _sync_client, events
from deskraft.client._sse import MAX_MESSAGE_CHARACTERS, MessageReader, ServerSentEvent, TooLong
from deskraft.client.errors import BadAnswer, NoNodeAnswers, Refused, Unauthenticated
from deskraft.client.events import FeedEvent, Reset
from deskraft.console import main
from tests.client.fake import FakeNode, fake_node, ok, problem, tokens
from tests.client.support.feed import event, stream, text

CALL = "GET /api/v1/events"


@pytest.mark.system
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
@given(cuts=st.lists(st.integers(1, 9), min_size=1, max_size=30))
def test_sse_parser_is_independent_of_chunk_boundaries(end: str, cuts: list[int]) -> None:
    lines = [
        "﻿: a comment", "id: 1.0", "data: é", "data:  two", "", "event: reset", "data", "", "id: 2.0", "", "nonsense", "retry: 5",
        "id: 3.0", "event: x", "", "id: 4\0.0", "data:x", "", "id: 9.9", "data: cut",
    ]  # fmt: skip
    whole = (end.join(lines) + end).encode()
    reader, found, at = MessageReader("0.5"), [], 0
    while at < len(whole):
        for cut in cuts:
            found += reader.feed(whole[at : at + cut])
            at += cut
    assert found == [
        ServerSentEvent("message", "é\n two", "1.0"),
        ServerSentEvent("reset", "", "1.0"),
        ServerSentEvent("message", "x", "3.0"),
    ]
    assert reader.last_id == "3.0", "what was cut off is not a message, and its id is not known"


@pytest.mark.system
def test_oversized_sse_message_raises_too_long() -> None:
    for chunk in (b"data: " + b"x" * 1000, b"data: x\n" * 200):
        reader = MessageReader()
        chunks = itertools.repeat(chunk, MAX_MESSAGE_CHARACTERS)
        with pytest.raises(TooLong):
            collections.deque(map(reader.feed, chunks), maxlen=0)


async def some(client: _async_client.Client, count: int, **asked: Any) -> list[FeedEvent | Reset]:
    found: list[FeedEvent | Reset] = []
    stream = client.events(**asked)
    async with asyncio.timeout(10):
        async for result in stream:
            found.append(result)
            if len(found) == count:
                break
    await stream.aclose()  # type: ignore[attr-defined]  # The iterator is an async generator, which has `aclose`.
    return found


async def test_event_stream_resumes_from_last_id_on_other_node() -> None:
    async with fake_node() as first, fake_node() as second:
        first.on(
            CALL, stream(text("1.0", "1.1") + "id: 2.0\n\n" + "id: 3.0\ndata: {"), problem(503, "unavailable")
        )
        second.on(
            CALL,
            stream(text("3.0") + 'event: reset\nid: 9.0\ndata: {"id":"9.0","reason":"too-old"}\n\n'),
            stream(text("9.1")),
        )
        async with _async_client.Client([first.url, second.url]) as client:
            client._servers._preferred = first.url
            found = await some(client, 5, after="0", spaces=("hq", "loft"), types=("deskraft.seat",))
    assert [result.id for result in found] == ["1.0", "1.1", "3.0", "9.0", "9.1"]
    assert found[3] == Reset("9.0", "too-old")
    asked = [seen.query for node in (first, second) for seen in node.asked(CALL)]
    assert asked[0] == {"space": "hq,loft", "type": "deskraft.seat", "last_event_id": "0"}
    places = [query["last_event_id"] for query in asked]
    assert set(places) <= {"0", "2.0", "9.0"}
    assert {"2.0", "9.0"} <= set(places), "the place of the last message that was whole"


async def test_event_stream_refreshes_token_once_then_raises_unauthenticated() -> None:
    async with fake_node() as node:
        node.on("POST /api/v1/auth/login", tokens("t1"))
        node.on("POST /api/v1/auth/refresh", tokens("t2"))
        node.on(CALL, problem(401, "unauthenticated"), stream(text("1.0")), problem(401, "unauthenticated"))
        async with _async_client.Client([node.url]) as client:
            await client.login("ada", "x")
            assert [result.id for result in await some(client, 1)] == ["1.0"]
            authorized = [seen.headers["authorization"] for seen in node.asked(CALL)]
            assert authorized == ["Bearer access-t1", "Bearer access-t2"]
            with pytest.raises(Unauthenticated):
                await some(client, 1)


async def test_event_stream_raises_on_error_response_malformed_data_or_no_reachable_node() -> None:
    async with fake_node() as node:
        node.on(CALL, problem(422, "unknown-space"))
        async with _async_client.Client([node.url]) as client:
            with pytest.raises(Refused):
                await some(client, 1)
            node.on(CALL, stream("id: 1.0\ndata: nonsense\n\n"))
            with pytest.raises(BadAnswer):
                await some(client, 1)
            node.on(CALL, problem(503, "unavailable"))
            with pytest.raises(NoNodeAnswers, match="unavailable"):
                await some(client, 1, patience_seconds=0.2)
    async with _async_client.Client([node.url]) as client:
        with pytest.raises(NoNodeAnswers):
            await some(client, 1, patience_seconds=0.2)


def test_blocking_client_streams_and_pages_events(node: FakeNode) -> None:
    node.on(CALL, stream(text("1.0", "1.1")), stream(text("2.0")))
    with _sync_client.Client(node.url) as client:
        found = client.events()
        assert [next(found).id for _ in range(3)] == ["1.0", "1.1", "2.0"]
        found.close()  # type: ignore[attr-defined]  # The iterator is a generator, which has `close`.
        node.on(CALL, ok({"items": [event("1.0")], "next": None, "position": "1.0", "reset": False}))
        page = client.events_page("0", limit=3)
        assert [result.id for result in page.items] == ["1.0"]


def test_events_command_paginates_and_streams_new_events(
    node: FakeNode, tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    environment = {"XDG_CONFIG_HOME": str(tmp_path), "DESKRAFT_SERVER": node.url}
    page = {"items": [event("1.0")], "next": "1.0", "position": "1.0", "reset": False}
    node.on(CALL, ok(page), ok({**page, "items": [event("2.0")], "next": None, "reset": True}))
    ran = CliRunner().invoke(main, ["events", "--space", "hq", "--space", "loft", "--json"], env=environment)
    assert ran.exit_code == 0, ran.output
    lines = [json.loads(line) for line in ran.stdout.splitlines()]
    assert [line.get("reset", line["id"]) for line in lines] == ["1.0", "too-old", "2.0"]
    assert [seen.query.get("after") for seen in node.asked(CALL)] == [None, "1.0"]
    node.on(CALL, stream(text("1.0")), problem(422, "unknown-space"))
    ran = CliRunner().invoke(main, ["events", "--follow", "--after", "0"], env=environment)
    assert ran.exit_code == 1, ran.output
    assert "seat.state" in ran.stdout
    assert node.asked(CALL)[-1].query["last_event_id"] == "1.0"
    ran = CliRunner().invoke(main, ["events", "--after", "yesterday"], env=environment)
    assert ran.exit_code == 2
    monkeypatch.setattr(events, "PAGE_EVENTS", 1)
