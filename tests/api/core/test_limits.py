"""Tests for the rate, connection and stream limits that are configured in cluster.yml."""

import asyncio
from dataclasses import replace
from ipaddress import ip_network

import pytest
from aiohttp import web

from deskraft.api.app import SERVICES, build_app
from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport import rate_limit
from deskraft.api.core.transport.aiohttp_server import ApiRunner
from deskraft.api.delivery.events.hub import EventHub
from deskraft.node.config.web import RateLimit, WebConfig
from tests.api.conftest import CONFIG, SECRET, Node, expect_problem
from tests.api.fake_replica import FakeReplica


def test_rate_limiter_allows_burst_then_steady_rate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rate_limit, "MAX_ADDRESSES", 2)
    limiter = rate_limit.RateLimiter()

    def admitted(address: str, now: float) -> int:
        for count in range(100):
            try:
                limiter.admit(RateLimit(2, 5), address, now)
            except ApiError:
                return count
        return 100

    assert [admitted("2001:db8::1", now) for now in (0, 0.25, 1, 1000)] == [5, 0, 2, 5]
    assert [admitted(each, 1000) for each in ("2001:db8::2", "192.0.2.1", "192.0.2.2")] == [0, 5, 5]
    assert len(limiter._buckets) == 2


async def test_rate_limit_is_per_forwarded_address_and_exempts_probes(node: Node) -> None:
    settings = WebConfig(trusted_proxies=(ip_network("127.0.0.0/8"),), rate_limit=RateLimit(0, 1))
    node.client.app[SERVICES].config = replace(CONFIG, web=settings)
    for address in ("192.0.2.1", "192.0.2.2"):
        assert (await node.get("/api/v1/spaces", X_Forwarded_For=address)).status == 200
        answer = await node.get("/api/v1/spaces", X_Forwarded_For=address)
        await expect_problem(answer, 429, "overloaded")
        assert "Retry-After" in answer.headers
        assert (await node.get("/readyz", X_Forwarded_For=address)).status == 200


async def test_connections_per_address_are_limited(replica: FakeReplica) -> None:
    runner = ApiRunner(
        build_app(replica, SECRET, CONFIG, "n1"), replica, trusted=lambda _: False, max_per_address=2
    )
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    held = [await asyncio.open_connection(*runner.addresses[0]) for _ in range(3)]
    assert b"too many connections" in await held[-1][0].read()
    for _, writer in held:
        writer.close()
    await runner.cleanup()


async def test_event_streams_per_user_are_limited(node: Node) -> None:
    node.client.app[SERVICES].features[EventHub].limit_per_user = 1
    user = await node.user()
    async with await node.get("/api/v1/events", user, Accept="text/event-stream") as first:
        await first.content.readany()
        await expect_problem(
            await node.get("/api/v1/events", user, Accept="text/event-stream"), 429, "overloaded"
        )


async def test_each_request_renews_the_keep_alive_deadline(replica, monkeypatch):
    loop, skipped = asyncio.get_running_loop(), [0.0]
    time = loop.time
    monkeypatch.setattr(loop, "time", lambda: time() + skipped[0])
    runner = ApiRunner(build_app(replica, SECRET, CONFIG, "n1"), replica, keepalive_timeout=600)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    reader, writer = await asyncio.open_connection(*runner.addresses[0])
    try:
        for _ in range(4):
            writer.write(b"HEAD /livez HTTP/1.1\r\nHost: n\r\n\r\n")
            assert (await reader.readuntil(b"\r\n\r\n")).startswith(b"HTTP/1.1 200")
            skipped[0] += 400
            await asyncio.sleep(0.01)  # Let the timers that are due fire first.
        skipped[0] += 400
        assert await asyncio.wait_for(reader.read(), 10) == b"", "an idle connection is closed"
    finally:
        writer.close()
        await runner.cleanup()
