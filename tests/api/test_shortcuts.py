"""What saves work on each request changes no response: the request loop, the caches of routes and queries, pooled random bits."""

from __future__ import annotations

import asyncio
import re
import subprocess
import sys
import uuid
from contextlib import closing
from datetime import datetime

import pytest
from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core import aiohttp_server, responses
from deskraft.api.core.json_body import INVISIBLE
from deskraft.api.core.local_time import cell_of_instant
from deskraft.api.core.problems import Refusal
from deskraft.api.core.request_loop import RequestLoop
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.archive.turns import CALLER
from tests.api.conftest import Node, expect_problem

DAY = "/api/v1/spaces/berlin/availability?date=2030-01-07"


async def _raw(node: Node, head: str) -> bytes:
    """All that comes back for a request and for a last one on the same connection, without the dates."""
    reader, writer = await asyncio.open_connection(node.client.host, node.client.port)
    with closing(writer):
        writer.write(f"{head}\r\nHost: n\r\n\r\n".encode())
        data = await reader.readuntil(b"\r\n\r\n")
        if not head.endswith(("close", "1.0")):
            writer.write(b"GET /livez HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n")
        data += await reader.read()
    return re.sub(rb"\r\nDate: [^\r]+ GMT", b"\r\nDate:", data)


async def test_responses_are_the_bytes_that_aiohttp_would_send(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    heads = [
        f"{method} {path} HTTP/{rest}"
        for method in ("GET", "HEAD", "OPTIONS", "DELETE")
        for path in (DAY, "/nowhere", "/docs")
        for rest in (
            "1.1",
            "1.1\r\nConnection: close",
            "1.1\r\nAccept-Encoding: gzip\r\nOrigin: http://127.0.0.1:8002",
            "1.1\r\nIf-None-Match: *",
            "1.1\r\nExpect: 100-continue",
            "1.1\r\nExpect: more",
            "1.0",
            "1.0\r\nConnection: keep-alive",
        )
    ]
    with monkeypatch.context() as plain:
        plain.delattr(RequestLoop, "start")
        plain.delattr(RequestLoop, "finish_response")
        plain.setattr(aiohttp_server, "MAX_CACHED_PATH_CHARACTERS", 0)
        expected = {head: await _raw(node, head) for head in heads}
    assert {head: await _raw(node, head) for head in heads} == expected


async def test_a_repeated_read_takes_the_shortcuts(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    first = await (await node.get(DAY)).read()
    monkeypatch.setattr(web.UrlDispatcher, "resolve", None)
    monkeypatch.setattr(web.StreamResponse, "prepare", None)
    assert await (await node.get(DAY)).read() == first


async def test_a_line_break_in_a_header_is_never_sent(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(responses._JSON_HEADERS, "Link", "a\r\nSet-Cookie: b")
    with pytest.raises(asyncio.IncompleteReadError, match=r"^0 bytes"):
        await _raw(node, "GET /livez HTTP/1.1")


async def test_the_cache_of_routes_is_bounded(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(aiohttp_server, "MAX_CACHED_PATHS", 2)
    for space_id in ("hq", "york", "hq", "berlin"):
        assert (await (await node.get(f"/api/v1/spaces/{space_id}")).json())["id"] == space_id
    await expect_problem(await node.get("/" + "x" * 300), 404, "not-found")
    cache = node.client.server.handler.request_handler.__self__  # type: ignore[attr-defined]  # a bound method
    assert list(cache._routes) == ["/api/v1/spaces/berlin"]


async def test_a_cached_query_counts_for_its_own_endpoint_only(node: Node) -> None:
    for _ in range(2):
        assert (await node.get(DAY)).status == 200
        await expect_problem(await node.get("/api/v1/spaces?date=2030-01-07"), 422, "invalid-parameter")


def test_a_printable_body_has_no_invisible_character() -> None:
    assert not INVISIBLE.search("".join(filter(str.isprintable, map(chr, range(sys.maxunicode + 1)))))


@pytest.mark.parametrize(
    "text",
    ["0001-01-01T00:00+23:00", "2000-01-01T00:00+01:00", "2101-01-01T00:00Z", "9999-12-31T23:00-23:00"],
)
def test_an_instant_of_another_century_is_refused(text: str) -> None:
    with pytest.raises(Refusal):
        cell_of_instant(datetime.fromisoformat(text))


def test_ids_are_uuid7_with_74_random_bits() -> None:
    texts = {uuid7(0x0123_4567_89AB) for _ in range(1_000)}
    assert len(texts) == 1_000
    ones, zeros = 0, 0
    for text in texts:
        parsed = uuid.UUID(text)
        assert (str(parsed), parsed.version, parsed.int >> 80) == (text, 7, 0x0123_4567_89AB)
        ones, zeros = ones | parsed.int, zeros | ~parsed.int
    assert (ones & zeros).bit_count() == 74


def test_a_forked_process_makes_other_ids() -> None:
    code = "import os; from deskraft.api.core.uuid7 import uuid7; uuid7(0); os.fork(); os.write(1, uuid7(0).encode() + b' ')"
    first, second = subprocess.check_output([sys.executable, "-c", code]).split()
    assert first != second


async def test_pipelined_requests_and_refused_bodies_are_answered_as_by_aiohttp(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    post = b"POST /nowhere HTTP/1.1\r\nHost: n\r\nContent-Length: 4\r\n\r\n"
    get = b"GET /livez HTTP/1.1\r\nHost: n\r\n%s\r\n"

    async def exchange(last: bytes, pairs: int = 5) -> bytes:
        reader, writer = await asyncio.open_connection(node.client.host, node.client.port)
        with closing(writer):
            writer.write(post + b"la")
            data = await reader.readuntil(b"}")
            writer.write(b"te" + (get % b"" + post + b"body") * pairs + last)
            return re.sub(rb"\r\nDate: [^\r]+ GMT", b"", data + await reader.read())

    close = get % b"Connection: close\r\n"
    endings = (close, get % b"Connection: Upgrade\r\nUpgrade: websocket\r\n" + close)
    with monkeypatch.context() as plain:
        plain.delattr(RequestLoop, "start")
        expected = [await exchange(last) for last in endings]
    assert [each.count(b"HTTP/1.1 ") for each in expected] == [12, 13]
    assert expected == [await exchange(last) for last in endings]
    async with asyncio.timeout(20):  # aiohttp 3.14.5 stalls after 48 of these
        assert (await exchange(close, 50)).count(b"HTTP/1.1 ") == 102


async def test_requests_of_a_connection_share_a_task_and_no_caller(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    token, read_query = await node.user(), RequestContext.read_query
    seen = []

    def noting(context: RequestContext) -> None:
        seen.append((asyncio.current_task(), CALLER.get()))
        read_query(context)

    monkeypatch.setattr(RequestContext, "read_query", noting)
    for _ in range(2):
        await (await node.get(DAY, token)).read()
    assert [(seen[0][0], "")] * 2 == seen


@pytest.mark.parametrize("more", [b"", b"Connection: close\r\n"])
async def test_a_connection_lost_right_after_its_request_ends_quietly(
    node: Node, more: bytes, caplog: pytest.LogCaptureFixture
) -> None:
    await (await node.get("/livez")).read()
    server = node.client.server.handler
    server.handler_cancellation = False  # as in a node
    (protocol,) = server.connections
    task = protocol._task_handler
    assert task is not None
    protocol.data_received(b"POST /book HTTP/1.1\r\nHost: n\r\nContent-Length: 2\r\n%s\r\n{}" % more)
    protocol.connection_lost(None)
    await task
    assert not protocol._messages
    assert not [record for record in caplog.records if record.exc_info]


@pytest.mark.parametrize("typed", ["9:00", "9", "09.00"])
async def test_a_time_is_taken_as_people_type_it(node: Node, typed: str) -> None:
    answer = await node.post(
        "/book", {"seat": "a1", "space": "HQ", "date": "2026-12-01", "time": typed}, await node.user()
    )
    assert (await answer.json())["starts_at"] == "2026-12-01T09:00:00+03:00"
