"""Tests that requests are queued fairly, and share one budget in each iteration of the event loop. All clocks are simulated."""

import asyncio
import math
from collections import Counter
from dataclasses import dataclass, replace
from ipaddress import ip_network
from types import SimpleNamespace

import pytest

from deskraft.api.app import SERVICES
from deskraft.api.core.routing.dispatcher import PROBES
from deskraft.api.core.routing.http_context import MIN_READ_SECONDS, HttpContext
from deskraft.api.core.transport import request_budget, route_queue
from deskraft.api.core.transport.caller_throttle import FLOOD_SHARE
from deskraft.api.core.transport.content import ResponseCache
from deskraft.api.core.transport.request_budget import ITERATION_SECONDS, RequestBudget
from deskraft.api.core.transport.route_queue import GRACE_SECONDS, PERMITS
from deskraft.api.spaces.spaces import routes as space_routes
from deskraft.node.config.cluster_file import WebConfig
from deskraft.node.raft.proposals import MIN_RETRY_SECONDS
from deskraft.node.replica import OverloadedError
from tests.api.conftest import expect_problem

LONG = 6 * ITERATION_SECONDS
SHORT = ITERATION_SECONDS / 100
PAGED = (ITERATION_SECONDS / 2,) * 8  # The steps of a long read.


@pytest.fixture(autouse=True)
def no_real_pauses(monkeypatch):
    monkeypatch.setattr(request_budget, "_PAUSE_SECONDS", 0.0)


@dataclass
class Request:
    loop: Loop
    name: str
    deadline: float
    is_reading: bool = False

    def caller(self):
        return self.name

    def seconds_to_start(self):
        return self.deadline - self.loop.now

    def is_computing(self, *, is_pause):
        return self.is_reading


class Loop:
    """Runs handlers whose steps use simulated time, and records the time that each iteration used."""

    def __init__(self):
        self.now = 0.0
        self.iteration = 0
        self.spent = Counter()
        self.budget = RequestBudget(lambda: self.now, lambda: self.now)
        self.tasks = []
        self.refused_at = []
        self.refusal_waits = []
        self.reading = self.most_reading = 0

    def send(self, caller, *steps, route="read", patience=math.inf, after=None):
        """Start a request. Its result is the time at which it ended, or None if it was refused."""
        request = Request(self, caller, self.now + patience)

        async def work():
            if after is not None:
                await after.wait()
            request.is_reading = True
            self.reading += 1
            self.most_reading = max(self.most_reading, self.reading)
            for number, seconds in enumerate(steps):
                if number:
                    await asyncio.sleep(0)
                self.now += seconds
                self.spent[self.iteration] += seconds
            self.reading -= 1
            return self.now

        async def handle():
            try:
                return await self.budget.run(work(), request, route)
            except OverloadedError:
                self.refused_at.append(self.now)
                self.refusal_waits.append(self.now - request.deadline + patience)
                return None

        self.tasks.append(asyncio.create_task(handle()))
        return self.tasks[-1]

    async def iterate(self, count):
        for _ in range(count):
            await asyncio.sleep(0)
            if self.budget._pause is not None and not self.spent.get(self.iteration):
                self.now += ITERATION_SECONDS / 5
            self.iteration += 1

    async def finish(self):
        while not all(task.done() for task in self.tasks):
            await self.iterate(1)
            assert self.iteration < 20_000, "a waiter was never woken"
        await self.iterate(20)
        throttle = self.budget._throttle
        assert not (
            self.budget._queues or throttle.queued_steps or throttle._throttled_until or throttle.penalties
        )
        return [task.result() for task in self.tasks if not task.cancelled()]


@pytest.mark.parametrize("callers", [1, 100])
@pytest.mark.parametrize("steps", [(0.001,), (LONG,), (SHORT, LONG), (0.002,) * 5])
async def test_steps_that_become_ready_together_are_spread_over_iterations(callers, steps):
    loop, read_index = Loop(), asyncio.Event()
    for number in range(100):
        loop.send(f"user {number % callers}", *steps, after=read_index)
    await loop.iterate(3)
    read_index.set()
    assert None not in await loop.finish()
    # The budget is renewed in the middle of an iteration, so an iteration can hold parts of two.
    assert max(loop.spent.values()) <= 2 * (ITERATION_SECONDS + max(steps))


async def test_cheap_requests_run_in_one_iteration():
    loop = Loop()
    for _ in range(90):
        loop.send("program", SHORT)
    await loop.finish()
    assert len(loop.spent) == 1


@pytest.mark.slow
@pytest.mark.parametrize("steps", [(LONG,), (SHORT, LONG), (0.001,) * 30])
@pytest.mark.parametrize(("caller", "route"), [("ann", "read"), ("eve", "log out")])
async def test_other_caller_and_other_route_do_not_wait_for_a_flood(caller, route, steps):
    loop = Loop()
    for _ in range(50):
        loop.send("eve", *steps)
    await loop.iterate(10)
    began, other = loop.now, loop.send(caller, SHORT, route=route)
    await loop.finish()
    assert other.result() - began < 3 * LONG


async def test_caller_with_long_steps_gets_no_more_time_than_caller_with_short_steps():
    loop = Loop()
    for _ in range(50):
        loop.send("eve", LONG)
    own = [loop.send("ann", 0.001) for _ in range(200)]
    await loop.finish()
    assert own[-1].result() < 2.5 * 200 * 0.001


@pytest.mark.system
@pytest.mark.parametrize("step", [0.001, LONG])
async def test_flood_gets_only_its_share_of_an_otherwise_idle_node(step):
    loop, count = Loop(), round(2 / step)
    for _ in range(count):
        loop.send("eve", step)
    assert max(await loop.finish()) == pytest.approx(count * step / FLOOD_SHARE, rel=0.1)


@pytest.mark.slow
async def test_flood_gives_way_when_the_others_need_more_than_half_of_the_node():
    loop, others, outside_handlers = Loop(), [], 0.004
    for number in range(400):
        loop.send("eve", *[1.2 * ITERATION_SECONDS] * 2, route=f"report {number % 4}")
    while loop.now < 3:
        while len(others) < 130 * loop.now:
            loop.now += outside_handlers
            others.append(
                (loop.now, loop.send(f"user {len(others)}", *[3 * SHORT] * 4, route=len(others) % 5))
            )
        await loop.iterate(1)
    waits = sorted(task.result() - began for began, task in others if task.done())
    for task in loop.tasks:
        task.cancel()
    await loop.finish()
    assert len(waits) > 350
    assert waits[len(waits) // 2] < 0.1


async def test_single_long_request_is_not_slowed():
    loop = Loop()
    loop.send("ann", *[LONG] * 20)
    assert await loop.finish() == [pytest.approx(20 * LONG)]


async def test_new_callers_in_every_iteration_do_not_starve_a_waiting_request():
    loop = Loop()
    loop.send("first", LONG)
    waiting = loop.send("ann", SHORT)
    for number in range(10):
        await loop.iterate(1)
        loop.send(f"user {number}", LONG)
    assert waiting.done()
    await loop.finish()


async def test_requests_of_one_caller_and_route_end_in_order_of_arrival():
    loop = Loop()
    for _ in range(20):
        loop.now += SHORT
        loop.send("eve", LONG, LONG)
        await loop.iterate(1)
    ends = await loop.finish()
    assert ends == sorted(ends)
    assert ends[0] < 5 * LONG


async def test_requests_that_cannot_start_in_time_are_refused_long_before_their_deadline():
    loop = Loop()
    for _ in range(200):
        loop.send("eve", LONG, patience=2.0)
    served = [end for end in await loop.finish() if end is not None]
    assert 2.0 - 2 * LONG < max(served) <= 2.0 + 2 * LONG
    assert sum(at < 0.25 + 2 * LONG for at in loop.refused_at) > 0.9 * len(loop.refused_at)


@pytest.mark.parametrize("callers", [1, 3, 105, 210])
async def test_burst_of_long_reads_is_served_in_order_and_no_started_read_is_refused(callers):
    loop, read_index = Loop(), asyncio.Event()
    for number in range(210):
        loop.now += SHORT / 100
        loop.send(f"user {number % callers}", *PAGED, patience=1.5, after=read_index)
    await loop.iterate(3)
    read_index.set()
    ends = await loop.finish()
    served = [end for end in ends if end is not None]
    assert loop.most_reading <= min(PERMITS, callers)
    assert sum(loop.spent.values()) == pytest.approx(len(served) * sum(PAGED))
    assert len(served) * sum(PAGED) > 0.9 * 1.5 * (FLOOD_SHARE if callers == 1 else 1)
    assert max(served) < 1.5 + MIN_READ_SECONDS
    assert None not in ends[: len(served) - PERMITS]


@pytest.mark.slow
@pytest.mark.parametrize("steps", [PAGED, (sum(PAGED),)])
async def test_crowd_at_three_times_the_capacity_keeps_the_node_useful_and_other_routes_fast(steps):
    loop, capacity, others = Loop(), 1 / sum(steps), []
    while loop.now < 10:
        while (number := len(loop.tasks) - len(others)) <= 3 * capacity * loop.now:
            loop.send(f"user {number % 300}", *steps, patience=1.5)
        if len(others) < 10 * loop.now:
            others.append((loop.now, loop.send("ann", SHORT, SHORT, route="book", patience=1.0)))
        await loop.iterate(1)
    served = sum(task.done() and task.result() is not None for task in loop.tasks) - len(others)
    await loop.finish()
    assert served > 0.95 * 10 * capacity
    assert sorted(loop.refusal_waits)[len(loop.refusal_waits) // 2] < GRACE_SECONDS + 2 * sum(steps)
    assert max(task.result() - began for began, task in others) < 0.25


async def test_second_request_of_a_caller_waits_for_the_first_requests_of_later_callers():
    loop = Loop()
    loop.send("first", LONG)
    early = [loop.send(f"user {number % 5}", *PAGED) for number in range(15)]
    await loop.iterate(2)
    late = loop.send("ann", *PAGED)
    await loop.finish()
    assert sum(task.result() < late.result() for task in early) <= 5 + PERMITS


async def test_one_caller_with_costly_reads_gets_no_cheap_read_of_the_same_route_refused():
    loop = Loop()
    for _ in range(30):
        loop.send("eve", LONG, patience=1.5)
    while loop.now < 0.5:
        await loop.iterate(1)
    cheap = [loop.send(f"user {number}", 0.001, patience=1.5) for number in range(300)]
    await loop.finish()
    assert None not in [task.result() for task in cheap]


async def test_one_pause_of_the_node_refuses_no_request():
    loop = Loop()
    loop.send("office", 0.2)
    for _ in range(500):
        loop.send("office", SHORT, patience=1.0)
    while not all(task.done() for task in loop.tasks):
        await loop.iterate(1)
    assert not loop.refused_at


@pytest.mark.parametrize("iterations", [1, 2, 6, 7, 8])
@pytest.mark.parametrize("cancelled", [{1}, {2}, {5}, {1, 2, 3, 4}])
async def test_cancelled_requests_do_not_block_the_others(cancelled, iterations):
    loop = Loop()
    tasks = [loop.send("eve", LONG) for _ in range(6)]
    await loop.iterate(iterations)
    were_waiting = sum(tasks[number].cancel() for number in cancelled)
    assert len(await loop.finish()) == 6 - were_waiting


@pytest.mark.parametrize("iterations", range(1, 12))
async def test_long_requests_that_are_cancelled_return_their_permits(iterations):
    """The callers leave at any step, also while they wait for the budget. A lost permit would block them or the route for good."""
    loop = Loop()
    callers = [f"user{number}" for number in range(PERMITS)]
    abandoned = [loop.send(caller, *[LONG] * 20, patience=1000) for caller in callers]
    for caller in callers:
        loop.send(caller, SHORT, patience=1000)
    await loop.iterate(iterations)
    for task in abandoned:
        task.cancel()
    results = await loop.finish()
    assert len(results) == PERMITS and None not in results


async def test_handler_cleans_up_when_it_is_cancelled_between_steps():
    loop, cleaned = Loop(), []

    async def work():
        try:
            loop.now += LONG
            await asyncio.sleep(0)
        finally:
            cleaned.append(True)

    async def handle():
        await loop.budget.run(work(), Request(loop, "eve", math.inf), "read")

    task = asyncio.create_task(handle())
    await loop.iterate(2)
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled() and cleaned


async def test_refused_request_gets_429_and_only_requests_without_effect_are_refused(node, monkeypatch):
    token, services = await node.user(), node.client.app[SERVICES]
    ticks = iter(range(1 << 30))
    # Every step overruns the budget.
    services.request_budget = RequestBudget(lambda: next(ticks) * LONG, lambda: next(ticks) * LONG)
    monkeypatch.setattr(route_queue, "GRACE_SECONDS", 0.0)
    monkeypatch.setattr(
        HttpContext, "remaining_seconds", lambda _: (MIN_READ_SECONDS + MIN_RETRY_SECONDS) / 2
    )
    assert (await node.get("/api/v1/me", token)).status == 200
    await asyncio.sleep(0.01)  # The node becomes idle, so the first of the next requests need not queue.
    before = len(node.replica.commands)
    body = {"name": "script", "scopes": ["bookings:write"]}
    booking = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-11-23T10:00:00+03:00", "slots": 1}
    answers = await asyncio.gather(
        *(node.post("/api/v1/me/tokens", body, token) for _ in range(5)),
        *(node.post("/api/v1/bookings", booking, token) for _ in range(5)),
    )
    refused = [answer for answer in answers if answer.status == 429]
    assert 0 < len(refused) == 10 - (len(node.replica.commands) - before) < 10
    await expect_problem(refused[0], 429, "overloaded")
    assert "Retry-After" in refused[0].headers
    files = await asyncio.gather(*(node.get("/favicon.ico") for _ in range(10)))
    assert {answer.status for answer in files} == {200}


@pytest.mark.parametrize("path", PROBES)
async def test_health_probe_does_not_queue(node, monkeypatch, path):
    monkeypatch.setattr(RequestBudget, "run", None)
    assert (await node.get(path)).status == 200


async def test_long_reads_of_a_real_route_run_a_few_at_a_time(node, monkeypatch):
    admin, running, most = await node.admin(), 0, 0
    tokens = [await node.user(f"user{number}") for number in range(2 * PERMITS)]
    ticks = iter(range(1 << 30))
    node.client.app[SERVICES].request_budget = RequestBudget(lambda: next(ticks) * 0.003, float)

    async def slow_spaces(state):
        nonlocal running, most
        running += 1
        most = max(most, running)
        for _ in range(50):
            await asyncio.sleep(0)
        running -= 1
        yield state.spaces.by_id["hq"]

    monkeypatch.setattr(space_routes, "paced_spaces", slow_spaces)
    monkeypatch.setattr(ResponseCache, "get", lambda *_: None)
    answers = await asyncio.gather(*(node.get("/api/v1/spaces", token) for token in (admin, *tokens)))
    assert ({answer.status for answer in answers}, most) == ({200}, PERMITS)


async def test_anonymous_callers_behind_a_trusted_proxy_take_turns_by_their_own_address(node, monkeypatch):
    services, callers, run = node.client.app[SERVICES], [], RequestBudget.run
    services.config = replace(services.config, web=WebConfig(trusted_proxies=(ip_network("127.0.0.0/8"),)))

    def recording(budget, work, request, route):
        callers.append(request.caller())
        return run(budget, work, request, route)

    monkeypatch.setattr(RequestBudget, "run", recording)
    for address in ("192.0.2.1", "192.0.2.2"):
        assert (await node.client.get("/api/v1/spaces", headers={"X-Forwarded-For": address})).status == 200
    assert callers == ["192.0.2.1/32", "192.0.2.2/32"]


@pytest.mark.parametrize(("cpu_seconds", "is_queued"), [(SHORT, False), (LONG, True)])
async def test_time_in_which_the_node_was_preempted_queues_no_request(cpu_seconds, is_queued):
    clocks = {"wall": 0.0, "cpu": 0.0}
    budget = RequestBudget(lambda: clocks["wall"], lambda: clocks["cpu"])
    request = SimpleNamespace(caller=lambda: "ann", seconds_to_start=lambda: 60.0)

    async def step():
        clocks["wall"] += LONG
        clocks["cpu"] += cpu_seconds

    await budget.run(step(), request, "route")
    iterated = []
    asyncio.get_running_loop().call_soon(iterated.append, True)
    await budget.run(step(), request, "route")
    assert bool(iterated) == is_queued
