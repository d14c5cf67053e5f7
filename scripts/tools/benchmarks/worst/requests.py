"""Measures HTTP requests against the real application, served on loopback from an `Office` state."""

import asyncio
import selectors
from collections.abc import Iterable
from pathlib import Path
from typing import cast

import aiohttp
from aiohttp import web

from deskraft.api.app import SERVICES, build_app
from deskraft.api.core.transport.aiohttp_server import ApiRunner
from deskraft.node.config.cluster_file import Bootstrap, Config, NodeAddress
from deskraft.node.raft.digest_history import DigestHistory
from deskraft.node.replica import Replica
from scripts.tools.benchmarks.worst.accounts import SECRET, add_requests
from scripts.tools.benchmarks.worst.assignments import assign_every_desk
from scripts.tools.benchmarks.worst.meters import Meter, Work
from scripts.tools.benchmarks.worst.office import Office
from scripts.tools.benchmarks.worst.passes import pay_for_a_week
from scripts.tools.benchmarks.worst.reads import PLACEHOLDERS
from scripts.tools.benchmarks.worst.registry import RequestCase
from scripts.tools.model.builders import DAY_MS
from tests.api.fake_replica import FakeReplica

PATIENCE_SECONDS = 600.0  # Replaces the request deadline, which would cut the work short on a busy machine.
NODES = {"n1": NodeAddress("127.0.0.1", 7001, "127.0.0.1", 8001)}
CONFIG = Config("worst", NODES, Path("data"), Path("data/secret"), 50_000, Bootstrap("root", "UNUSED", ()))


class _TurnSelector(selectors.DefaultSelector):
    """A selector that measures each event loop turn as the work between two consecutive polls."""

    def __init__(self, meter: Meter) -> None:
        super().__init__()
        self.work = Work()
        self._meter = meter
        self._began = meter.read()

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        self.work.add_turn(self._meter.read() - self._began)
        ready = super().select(timeout)
        self._began = self._meter.read()
        return ready


def crowd(office: Office) -> None:
    """Add the rows that only requests need."""
    add_requests(office, office.now_ms + DAY_MS, office.size.waiters)
    assign_every_desk(office)
    pay_for_a_week(office, PLACEHOLDERS["booking_id"])


def measure(cases: Iterable[RequestCase], office: Office, meter: Meter) -> dict[str, Work]:
    """Measure each request once, so that no response comes from a cache. This modifies `office`."""
    crowd(office)
    selector = _TurnSelector(meter)
    with asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(selector)) as runner:
        return runner.run(_send_all(cases, office, meter, selector))


async def _send_all(
    cases: Iterable[RequestCase], office: Office, meter: Meter, selector: _TurnSelector
) -> dict[str, Work]:
    fake = FakeReplica()
    fake.state, fake.clock_ms = office.state, office.now_ms
    fake.receipts = DigestHistory(office.state.index, office.state.digest)
    replica = cast("Replica", fake)
    app = build_app(
        replica, SECRET, CONFIG, "n1", budget_seconds=PATIENCE_SECONDS, request_seconds=PATIENCE_SECONDS
    )
    server = ApiRunner(app, replica)
    await server.setup()
    await web.TCPSite(server, "127.0.0.1", 0).start()
    found = {}
    try:
        async with aiohttp.ClientSession(
            f"http://127.0.0.1:{server.addresses[0][1]}", auto_decompress=False
        ) as client:
            for case in cases:
                token = app[SERVICES].access_tokens.issue(office.state.accounts.sessions[f"s-{case.by}"])
                body = None if case.body is None else case.body(office)
                await asyncio.sleep(0)
                selector.work = found[case.name] = Work()
                with meter.running():
                    found[case.name].problem = await _send(client, case, token, body)
                    await asyncio.sleep(0)
                selector.work = Work()
    finally:
        await server.cleanup()
        fake.close_archive()
    return found


async def _send(client: aiohttp.ClientSession, case: RequestCase, token: str, body: object) -> str:
    """Send the case's request. Return an error message if the status is unexpected, else an empty string."""
    path = case.route.format_map(PLACEHOLDERS) + case.query
    headers = {"Authorization": f"Bearer {token}"}
    async with client.request(case.method, path, json=body, headers=headers, allow_redirects=False) as answer:
        if answer.status not in case.statuses:
            return f"answered {answer.status}: {(await answer.read())[:300]!r}"
        async for _ in answer.content.iter_any():
            pass
    return ""
