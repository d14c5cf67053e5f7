"""The access log: what a line tells, what it never tells, and that nobody waits for it."""

from __future__ import annotations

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
    """Run as `api.server.process` runs it."""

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
    """What has been told, once a node has ended."""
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


async def test_a_refused_request_is_told_with_person_and_address(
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
    assert int(refused.pop("bytes")) > len(body)  # with the headers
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


async def test_no_secret_of_a_path_a_query_or_a_token_is_told(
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


async def test_switched_off_it_tells_nothing(replica: FakeReplica, lines: Callable[[], list[str]]) -> None:
    async with _node(replica, "off") as node:
        assert (await node.get("/api/v1/me")).status == 401
    assert lines() == []


async def test_broken_http_is_told_without_a_route(
    replica: FakeReplica, lines: Callable[[], list[str]]
) -> None:
    async with _node(replica, "all") as node:
        assert (await node.get("/livez", **{"Content-Length": "x"})).status == 400
    (line,) = lines()
    assert (_fields(line)["route"], _fields(line)["status"]) == ("-", "400")


async def test_more_than_can_wait_is_counted(
    replica: FakeReplica, lines: Callable[[], list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(access_log, "MAX_WAITING", 2)
    async with _node(replica, "errors") as node:
        for _ in range(5):
            await node.get("/api/v1/me")
    log_lines = lines()
    assert len(log_lines) == 3
    assert log_lines[-1] == "event=requests-left-out count=3"


async def test_a_log_that_takes_nothing_holds_up_no_answer(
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
