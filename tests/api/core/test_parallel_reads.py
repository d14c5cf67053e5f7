"""Sends 100 parallel calls to every GET route of a crowded office, and counts the handler steps in each loop iteration."""

import asyncio
from collections import Counter
from itertools import count

import pytest
from aiohttp.test_utils import TestClient

from deskraft.api.app import SERVICES, build_app
from deskraft.api.core.routing.dispatcher import PROBES
from deskraft.api.core.transport import request_budget
from deskraft.api.core.transport.request_budget import ITERATION_SECONDS, RequestBudget
from deskraft.node.raft.digest_history import DigestHistory
from scripts.tools.benchmarks.worst import accounts, run
from scripts.tools.benchmarks.worst.office import ADMIN, Office
from scripts.tools.benchmarks.worst.reads import PLACEHOLDERS
from scripts.tools.benchmarks.worst.registry import REQUESTS
from scripts.tools.benchmarks.worst.requests import CONFIG, PATIENCE_SECONDS, crowd
from scripts.tools.benchmarks.worst.sizes import Size
from tests.api.conftest import _Server

PARALLEL = 100
STEPS_IN_BUDGET = 10


class CountingBudget(RequestBudget):
    """A budget in which every step takes the same simulated time."""

    def __init__(self):
        self.now = 0.0
        super().__init__(lambda: self.now, lambda: self.now)
        self.iteration = 0
        self.steps = Counter()

    def run(self, work, request, route):
        budget = self

        class Counted:
            throw = work.throw

            def send(self, value):
                budget.now += ITERATION_SECONDS / STEPS_IN_BUDGET
                budget.steps[budget.iteration] += 1
                return work.send(value)

        return super().run(Counted(), request, route)

    async def count_iterations(self):
        for self.iteration in count():
            if self._pause is not None:
                self.now += ITERATION_SECONDS
            await asyncio.sleep(0)


@pytest.mark.system
async def test_parallel_calls_of_every_get_route_share_the_budget(replica, monkeypatch):
    office = accounts.fill(Office(Size(8, 100, 20, 40, 0.001, 0.02)))
    crowd(office)
    replica.state, replica.clock_ms = office.state, office.now_ms
    replica.receipts = DigestHistory(office.state.index, office.state.digest)

    async def shared_read_index(_timeout_seconds):
        await asyncio.sleep(0)
        return replica.state.index

    monkeypatch.setattr(replica, "read_index", shared_read_index)
    monkeypatch.setattr(request_budget, "_PAUSE_SECONDS", 0.0)
    patience = {"budget_seconds": PATIENCE_SECONDS, "request_seconds": PATIENCE_SECONDS}
    app = build_app(replica, accounts.SECRET, CONFIG, "n1", **patience)
    services = app[SERVICES]
    budget = services.request_budget = CountingBudget()
    cases = {
        case.route: case for name in run.names() if (case := REQUESTS.get(name)) and case.method == "GET"
    }
    async with TestClient(_Server(app, replica), auto_decompress=False) as client:
        document = await (await client.get("/openapi.json", headers={"Accept-Encoding": "identity"})).json()
        lines = [await asyncio.open_connection(client.host, client.port) for _ in range(PARALLEL)]
        counting = asyncio.create_task(budget.count_iterations())
        try:
            for route in [path for path, methods in document["paths"].items() if "get" in methods]:
                if route in PROBES:
                    continue
                case = cases.get(route)
                path = route.format_map(PLACEHOLDERS) + (case.query if case else "")
                session = office.state.accounts.sessions[f"s-{case.by if case else ADMIN}"]
                token = services.access_tokens.issue(session)
                budget.steps.clear()
                # HEAD runs the handler of GET, and its response ends with the headers.
                for _, writer in lines:
                    writer.write(
                        f"HEAD {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {token}\r\n\r\n".encode()
                    )
                statuses = {int((await reader.readuntil(b"\r\n\r\n"))[9:12]) for reader, _ in lines}
                assert statuses - {429} <= set(case.statuses if case else (200,)), route
                assert budget.steps.total() >= PARALLEL, route
                assert max(budget.steps.values()) <= 2 * (STEPS_IN_BUDGET + 1), route
        finally:
            counting.cancel()
            for _, writer in lines:
                writer.close()
