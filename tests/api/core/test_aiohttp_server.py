"""The server on aiohttp's request loop: HTTP pipelining, slow clients, and fallbacks for when aiohttp's internals change."""

import ast
import asyncio
import importlib
import inspect
import logging
import re
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from deskraft.api.app import build_app
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.transport import aiohttp_internals, responses
from deskraft.api.core.transport.aiohttp_server import ApiRunner
from deskraft.node.archive.fair_queue import CALLER
from tests.api.conftest import CONFIG, SECRET, Node
from tests.api.fake_replica import FakeReplica
from tests.node.support.trio import wait_until

ROOT = Path(__file__).parents[3]
GET = b"GET /livez HTTP/1.1\r\nHost: n\r\n%s\r\n"
LAST = GET % b"Connection: close\r\n"
PUBLIC_MODULES = {"aiohttp", "aiohttp.abc", "aiohttp.http_exceptions", "aiohttp.web"}


@asynccontextmanager
async def _serving(replica: FakeReplica, **options: Any) -> AsyncIterator[ApiRunner]:
    runner = ApiRunner(build_app(replica, SECRET, CONFIG, "n1"), replica, **options)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        yield runner
    finally:
        await runner.cleanup()


async def _exchange(runner: ApiRunner, data: bytes) -> bytes:
    reader, writer = await asyncio.open_connection(*runner.addresses[0])
    with closing(writer):
        writer.write(data)
        return await asyncio.wait_for(reader.read(), 20)


async def test_response_header_with_line_break_is_not_sent(
    replica: FakeReplica, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(responses._JSON_HEADERS, "Link", "a\r\nSet-Cookie: b")
    async with _serving(replica) as runner:
        assert await _exchange(runner, GET % b"") == b""


@pytest.mark.parametrize(
    ("pairs", "upgrade"), [(5, b""), (5, GET % b"Connection: Upgrade\r\nUpgrade: websocket\r\n"), (50, b"")]
)
async def test_requests_pipelined_after_late_body_are_served_in_order(
    replica: FakeReplica, pairs: int, upgrade: bytes
) -> None:
    post = b"POST /nowhere HTTP/1.1\r\nHost: n\r\nContent-Length: 4\r\n\r\n"
    async with _serving(replica) as runner, asyncio.timeout(20):
        reader, writer = await asyncio.open_connection(*runner.addresses[0])
        with closing(writer):
            writer.write(post + b"la")
            data = await reader.readuntil(b"}")
            writer.write(b"te" + (GET % b"" + post + b"body") * pairs + upgrade + LAST)
            data += await reader.read()
    expected = [b"404", *[b"200", b"404"] * pairs, *[b"200"] * (2 if upgrade else 1)]
    assert re.findall(rb"HTTP/1.1 (\d+)", data) == expected


async def test_pipelined_requests_yield_to_event_loop(
    replica: FakeReplica, monkeypatch: pytest.MonkeyPatch
) -> None:
    events: list[str] = []
    read_query = RequestContext.read_query

    def record(context: RequestContext) -> None:
        events.append("request")
        asyncio.get_running_loop().call_soon(events.append, "other")
        read_query(context)

    monkeypatch.setattr(RequestContext, "read_query", record)
    async with _serving(replica) as runner:
        await _exchange(runner, GET % b"" * 9 + LAST)
    assert events[:16] == ["request", "other"] * 8


async def test_caller_context_does_not_leak_between_keepalive_requests(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    token, read_query = await node.user(), RequestContext.read_query
    callers = []

    def record(context: RequestContext) -> None:
        callers.append((context.request.transport, CALLER.get()))
        read_query(context)

    monkeypatch.setattr(RequestContext, "read_query", record)
    for _ in range(2):
        await (await node.get("/api/v1/me", token)).read()
    assert callers == [(callers[0][0], "")] * 2


@pytest.mark.parametrize("more", [b"", b"Connection: close\r\n"])
async def test_disconnect_right_after_request_logs_no_exception(
    replica: FakeReplica, more: bytes, caplog: pytest.LogCaptureFixture
) -> None:
    async with _serving(replica) as runner:
        reader, writer = await asyncio.open_connection(*runner.addresses[0])
        with closing(writer):
            writer.write(GET % b"")
            await reader.readuntil(b"}")
            assert runner.server is not None
            (handler,) = runner.server.connections
            task, transport = handler._task_handler, handler.transport
            assert task is not None and transport is not None
            protocol: Any = transport.get_protocol()
            protocol.data_received(b"POST /book HTTP/1.1\r\nHost: n\r\nContent-Length: 2\r\n%s\r\n{}" % more)
            protocol.connection_lost(None)
            await asyncio.wait([task])
            assert task.cancelled() or task.exception() is None
    assert not [record for record in caplog.records if record.exc_info]


async def test_connection_with_unfinished_headers_times_out(
    replica: FakeReplica, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, skipped = asyncio.get_running_loop(), [0.0]
    time = loop.time
    monkeypatch.setattr(loop, "time", lambda: time() + skipped[0])
    async with _serving(replica, keepalive_timeout=600) as runner:
        reader, writer = await asyncio.open_connection(*runner.addresses[0])
        with closing(writer):
            await wait_until(lambda: runner.server and runner.server.connections, "a connection")
            for line in (b"GET /livez HTTP/1.1\r\n", b"Host: n\r\n"):
                writer.write(line)
                # After this round trip on another connection, the server has read the header line.
                assert b" 200 " in await _exchange(runner, LAST)
                skipped[0] += 400
            assert await asyncio.wait_for(reader.read(), 20) == b""


@pytest.mark.parametrize("change", ["nothing", "method removed", "signature", "constructor", "queue"])
async def test_changed_aiohttp_internals_log_warning_and_node_still_serves(
    replica: FakeReplica, change: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    handle_error = web.RequestHandler.handle_error
    if change == "method removed":
        monkeypatch.delattr(web.RequestHandler, "handle_error")
    elif change == "signature":
        monkeypatch.setattr(web.RequestHandler, "handle_error", lambda *args: handle_error(*args))
    elif change == "constructor":
        monkeypatch.setattr(aiohttp_internals._ProblemHandler, "__init__", lambda self, other: None)
    elif change == "queue":
        monkeypatch.setattr(aiohttp_internals, "_QUEUE_ATTRIBUTE", "_renamed")
    async with _serving(replica, max_per_address=1, trusted=lambda _: False) as runner:
        monkeypatch.setattr(web.RequestHandler, "handle_error", handle_error, raising=False)
        assert (await _exchange(runner, GET % b"" * 3 + LAST)).count(b"HTTP/1.1 200") == 4
        response = await _exchange(runner, b"GET / HTTP/9\r\n\r\n")
        assert b" 400 " in response
        assert (b"application/problem+json" in response) == (change in ("nothing", "queue"))
        _, writer = await asyncio.open_connection(*runner.addresses[0])
        with closing(writer):
            assert b"too many connections" in await _exchange(runner, b"")
    warnings = [record.getMessage() for record in caplog.records if record.levelno >= logging.WARNING]
    assert len(warnings) == (change != "nothing")
    assert all(f"event=aiohttp-changed version={aiohttp.__version__}" in line for line in warnings)


def _private_names(source: str) -> set[str]:
    return set(re.findall(r"(?:\.|def |class |^ *)(_[A-Za-z]\w*)", source, re.MULTILINE))


def _private_uses(source: str, aiohttp_names: set[str]) -> Iterator[str]:
    """Yield the source's uses of aiohttp internals: private imports, private attributes, and private names that a subclass
    shares with its base.
    """
    tree = ast.parse(source)
    imported: dict[str, Any] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            for alias in node.names:
                if alias.name.split(".")[0] == "aiohttp":
                    imported[alias.asname or "aiohttp"] = aiohttp
                    yield from {alias.name} - PUBLIC_MODULES
        elif isinstance(node, ast.ImportFrom) and node.module and node.module.split(".")[0] == "aiohttp":
            yield from {node.module} - PUBLIC_MODULES
            for alias in node.names:
                value = getattr(importlib.import_module(node.module), alias.name)
                imported[alias.asname or alias.name] = value
                if alias.name.startswith("_"):
                    yield alias.name
                elif inspect.ismodule(value):
                    yield from {value.__name__} - PUBLIC_MODULES
        elif (
            isinstance(node, ast.Attribute)
            and node.attr in aiohttp_names
            and ast.unparse(node.value) not in ("self", "cls")
        ):
            yield node.attr
    for node in ast.walk(tree):
        if isinstance(node, ast.ClassDef):
            for base in map(ast.unparse, node.bases):
                if base.split(".")[0] in imported:
                    parents = [cls for cls in eval(base, imported).__mro__ if "aiohttp" in cls.__module__]
                    if web.RequestHandler in parents:
                        yield base
                    inherited = _private_names("\n".join(map(inspect.getsource, parents)))
                    yield from inherited & _private_names(ast.unparse(node))


@pytest.fixture(scope="module")
def aiohttp_names() -> set[str]:
    files = Path(aiohttp.__file__).parent.glob("*.py")
    return _private_names("\n".join(file.read_text(encoding="utf-8") for file in files))


@pytest.mark.system
def test_only_one_module_uses_private_aiohttp_names(aiohttp_names: set[str]) -> None:
    files = [
        file for folder in ("api", "client", "node", "deskraft") for file in (ROOT / folder).rglob("*.py")
    ]
    users = {
        file.name: names
        for file in files
        if "aiohttp" in (source := file.read_text(encoding="utf-8")) or "request._" in source
        if (names := set(_private_uses(source, aiohttp_names)))
    }
    assert list(users) == ["aiohttp_internals.py"], users


@pytest.mark.parametrize(
    ("source", "name"),
    [
        ("from aiohttp.helpers import rfc822_formatted_time", "aiohttp.helpers"),
        ("import aiohttp.web_protocol", "aiohttp.web_protocol"),
        ("from aiohttp import helpers", "aiohttp.helpers"),
        ("context.request._match_info = None", "_match_info"),
        ("from aiohttp import web\nclass A(web.Response):\n def f(self): return self._body", "_body"),
        ("from aiohttp import web\nclass A(web.AppRunner):\n def _make_server(self): ...", "_make_server"),
    ],
)
def test_scan_for_private_aiohttp_names_detects_sample_violations(
    source: str, name: str, aiohttp_names: set[str]
) -> None:
    assert list(_private_uses(source, aiohttp_names)) == [name]
