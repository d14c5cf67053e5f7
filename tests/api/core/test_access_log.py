"""The access log: which fields a line contains, that secrets are omitted, and that logging never blocks a response."""

import logging
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from ipaddress import ip_network
from typing import Any

import pytest
from aiohttp.test_utils import TestClient
from aiohttp.web_runner import BaseRunner

from deskraft.api.app import SERVICES, build_app
from deskraft.api.core.transport import access_log
from deskraft.api.core.transport.access_log import AccessLogger
from deskraft.api.core.transport.aiohttp_server import ApiRunner
from deskraft.node.config.web import AccessLogKind, WebConfig
from tests.api.conftest import CHEAP, CONFIG, SECRET, Node, _Server, bootstrap_cluster
from tests.api.fake_replica import FakeReplica


class _RecordingHandler(_Server):
    """A test server with the access log enabled, as in `api.server.process`."""

    async def _make_runner(self, **options: Any) -> BaseRunner:
        result = self.app[SERVICES].access_log
        return ApiRunner(self.app, self._replica, access_log_class=AccessLogger, access_log=result, **options)


@asynccontextmanager
async def _node(replica: FakeReplica, kind: AccessLogKind) -> AsyncIterator[Node]:
    await bootstrap_cluster(replica)
    web = WebConfig(trusted_proxies=(ip_network("127.0.0.0/8"),), access_log=kind)
    app = build_app(replica, SECRET, replace(CONFIG, web=web), "n1", password_cost=CHEAP)
    async with TestClient(_RecordingHandler(app, replica)) as client:
        yield Node(client, replica)


@pytest.fixture
def lines(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> Callable[[], list[str]]:
    """Return a function that reads the access log lines. Call it after the node has stopped."""
    monkeypatch.setattr(access_log, "TURN_SECONDS", 3600)
    caplog.set_level(logging.INFO, "deskraft.access")

    def read_reported() -> list[str]:
        for thread in threading.enumerate():
            if thread.name.startswith("access log"):
                thread.join()
        return [each.getMessage() for each in caplog.records if each.name == "deskraft.access"]

    return read_reported


def _fields(line: str) -> dict[str, str]:
    return dict(pair.split("=", 1) for pair in line.split(" "))


async def test_rejected_request_is_logged_with_user_and_address(
    replica: FakeReplica, lines: Callable[[], list[str]]
) -> None:
    async with _node(replica, "errors") as node:
        user = await node.user("alice")
        alice = replica.state.user_by_login_key("alice")
        answer = await node.get("/api/v1/admin/users?search=bob", user, X_Forwarded_For="192.0.2.7")
        body = await answer.read()
        assert answer.status == 403
        assert (await node.get("/api/v1/me")).status == 401
        assert "Deskraft-Request" not in (await node.get("/api/v1/me", user)).headers
        replica.not_ready = "no leader is known"
        assert (await node.get("/readyz")).status == 503
    refused, stranger = map(_fields, lines())
    assert int(refused.pop("ms")) >= 0
    assert int(refused.pop("bytes")) > len(body)  # The logged size includes the response headers.
    assert alice is not None
    assert refused == {
        "event": "request",
        "id": answer.headers["Deskraft-Request"],
        "method": "GET",
        "route": "/api/v1/admin/users",
        "status": "403",
        "address": "192.0.2.7",
        "person": alice.id,
        "index": answer.headers["Deskraft-Index"],
    }
    assert (stranger["status"], stranger["person"], stranger["address"]) == ("401", "-", "127.0.0.1")


async def test_access_log_omits_secrets_in_path_query_and_token(
    replica: FakeReplica, lines: Callable[[], list[str]]
) -> None:
    async with _node(replica, "all") as node:
        user = await node.user("alice")
        await node.get("/calendar/verysecret.ics?also=secret")
        await node.get("/nowhere/verysecret", user)
        await node.post("/api/v1/auth/login", {"login": "alice", "password": "verysecret"})
    log_lines = lines()
    assert len(log_lines) == 5
    assert _fields(log_lines[2])["route"] == "/calendar/{secret}.ics"
    assert _fields(log_lines[3])["route"] == "other"
    assert (
        "secret}" in "".join(log_lines)
        and "verysecret" not in "".join(log_lines)
        and user not in "".join(log_lines)
    )


async def test_disabled_access_log_writes_nothing(
    replica: FakeReplica, lines: Callable[[], list[str]]
) -> None:
    async with _node(replica, "off") as node:
        assert (await node.get("/api/v1/me")).status == 401
    assert lines() == []


async def test_malformed_request_is_logged_without_route(
    replica: FakeReplica, lines: Callable[[], list[str]]
) -> None:
    async with _node(replica, "all") as node:
        assert (await node.get("/livez", **{"Content-Length": "x"})).status == 400
    (line,) = lines()
    assert (_fields(line)["route"], _fields(line)["status"]) == ("-", "400")


async def test_lines_over_queue_limit_are_dropped_and_counted(
    replica: FakeReplica, lines: Callable[[], list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(access_log, "MAX_WAITING", 2)
    async with _node(replica, "errors") as node:
        for _ in range(5):
            await node.get("/api/v1/me")
    log_lines = lines()
    assert len(log_lines) == 3
    assert log_lines[-1] == "event=requests-left-out count=3"


async def test_blocked_log_handler_does_not_delay_responses(
    replica: FakeReplica, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(access_log, "TURN_SECONDS", 0)
    stuck, go_on = threading.Event(), threading.Event()

    class Full(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            stuck.set()
            assert go_on.wait(60)

    full = Full()
    access_log.log.addHandler(full)
    monkeypatch.setattr(access_log.log, "level", logging.INFO)
    try:
        async with _node(replica, "errors") as node:
            while not stuck.is_set():
                await node.get("/api/v1/me")
            assert (await node.get("/api/v1/me")).status == 401
            go_on.set()
    finally:
        go_on.set()
        access_log.log.removeHandler(full)
