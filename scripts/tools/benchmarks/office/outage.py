"""Benchmark `outage`: what callers notice when a node hangs, returns or moves, and what a restart costs."""

import asyncio
import os
import signal
import time
from argparse import Namespace
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, closing, suppress
from pathlib import Path

from deskraft.client._async_client import Client
from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases, over_http
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.people import Requester, compose
from scripts.tools.benchmarks.processes import Nodes, cpu_seconds

CALLERS = 12
CALL_PAUSE_SECONDS = 0.1
WARM_UP_SECONDS = 1.0
HANG_SECONDS = 12.0
MISSED_BOOKINGS = 4_000  # They are made one by one, so each is a log entry.
RESTART_BOOKINGS = 30_000
HELD_SECONDS = 1.0  # A read that takes longer counts as held.
LIVEZ = compose("GET", "/livez", b"", b"")

Call = Callable[[], Awaitable[object]]


async def durations_during_hang(nodes: Nodes, number: int, calls: Sequence[Call]) -> list[float]:
    """Repeat the calls while a node is frozen, and return the seconds that each took."""
    durations = []
    ends_at = time.monotonic() + WARM_UP_SECONDS + HANG_SECONDS

    async def repeat(call: Call) -> None:
        while (began := time.monotonic()) < ends_at:
            await call()
            durations.append(time.monotonic() - began)
            await asyncio.sleep(CALL_PAUSE_SECONDS)

    async def hang(pid: int) -> None:
        await asyncio.sleep(WARM_UP_SECONDS)
        os.kill(pid, signal.SIGSTOP)
        await asyncio.sleep(HANG_SECONDS)
        os.kill(pid, signal.SIGCONT)

    await asyncio.gather(hang(nodes.pids()[number]), *map(repeat, calls))
    await over_http.until_ready(nodes.addresses[number])
    return durations


async def _slowest_client_call(nodes: Nodes, world: cases.World, hung: int) -> float:
    urls = [f"http://{host}:{port}" for host, port in nodes.addresses]
    calls: list[Call] = []
    async with AsyncExitStack() as stack:
        for number, user in enumerate(world.users):
            first = number % len(urls)
            client = Client(urls[first:] + urls[:first], token=user.header.split()[-1].decode())
            await stack.enter_async_context(client)
            calls.append(client.history_page)
        return max(await durations_during_hang(nodes, hung, calls))


async def _book(address: tuple[str, int], world: cases.World, user: int, total: int) -> None:
    """Book one slot after another, until the cluster has `total` bookings."""
    script = cases.Book(world)
    with closing(Requester(address)) as requester:
        while world.ledger.total() < total:
            request = script.next(user)
            status, body = await requester.patiently(request.data)
            if violation := script.done(user, request, status, body):
                raise RuntimeError(violation)


async def _seconds_to_answer(address: tuple[str, int], request: bytes) -> float | None:
    """Return how long a node took to answer or refuse a request, or None if the node is not listening."""
    began = time.monotonic()
    with closing(Requester(address)) as requester, suppress(OSError, EOFError):
        await requester.raw(request)
        return time.monotonic() - began
    return None


async def _reads_held_on_return(nodes: Nodes, world: cases.World) -> int:
    """Return how many reads a follower holds while it catches up. Bookings go on, so the leader throttles the backlog."""
    leader = nodes.addresses[await common.leader_of(nodes)]
    follower = await follower_of(nodes)
    nodes.kill(follower)
    await _book(leader, world, 0, MISSED_BOOKINGS)
    nodes.restart(follower)
    address = nodes.addresses[follower]
    ready = asyncio.create_task(over_http.until_ready(address))
    reads = []
    while not ready.done():
        reads.append(asyncio.create_task(_seconds_to_answer(address, world.history(0).data)))
        await _book(leader, world, 0, world.ledger.total() + 1)
        await asyncio.sleep(CALL_PAUSE_SECONDS)
    await ready
    return sum(seconds is not None and seconds > HELD_SECONDS for seconds in await asyncio.gather(*reads))


async def _restart_cpu_seconds(nodes: Nodes) -> float:
    follower = await follower_of(nodes)
    nodes.kill(follower)
    nodes.restart(follower)
    await over_http.until_ready(nodes.addresses[follower])
    return cpu_seconds(nodes.pids()[follower])


async def _seconds_to_serve_after_move(nodes: Nodes) -> float:
    address = await nodes.move(await follower_of(nodes))
    async with asyncio.timeout(common.WAIT_SECONDS):
        while await _seconds_to_answer(address, LIVEZ) is None:  # noqa: ASYNC110 - another process offers no event
            await asyncio.sleep(common.POLL_SECONDS)
    began = time.monotonic()
    await over_http.until_ready(address)
    return time.monotonic() - began


async def follower_of(nodes: Nodes) -> int:
    """Return the index of a follower."""
    return (await common.leader_of(nodes) + 1) % len(nodes.addresses)


async def run(folder: Path, _: Namespace) -> dict[str, float]:
    """Run the outages one after another. No call of the Python client may fail, and no booking may be lost."""
    figures: dict[str, float] = {}
    with Nodes(folder, cases.HALL_SPACES) as nodes:
        world = await common.world_on(nodes, CALLERS)
        log_progress("a follower hangs, and then the leader")
        figures["outage.hang.follower"] = await _slowest_client_call(nodes, world, await follower_of(nodes))
        figures["outage.hang.leader"] = await _slowest_client_call(
            nodes, world, await common.leader_of(nodes)
        )
        figures["outage.restart.empty"] = await _restart_cpu_seconds(nodes)
        log_progress(f"a follower misses {MISSED_BOOKINGS:,} bookings")
        figures["outage.held"] = await _reads_held_on_return(nodes, world)
        log_progress(f"a follower restarts with {RESTART_BOOKINGS:,} bookings")
        leader = nodes.addresses[await common.leader_of(nodes)]
        await asyncio.gather(*(_book(leader, world, user, RESTART_BOOKINGS) for user in range(CALLERS)))
        figures["outage.restart.full"] = await _restart_cpu_seconds(nodes)
        await common.audit(nodes, world)
    log_progress("a follower moves")
    # A cluster without bookings shows the wait for the new address, and not the transfer of the state.
    (folder / "move").mkdir()
    with Nodes(folder / "move", cases.HALL_SPACES) as nodes:
        figures["outage.move"] = await _seconds_to_serve_after_move(nodes)
    return figures
