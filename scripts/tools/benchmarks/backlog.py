"""The case `backlog`: a follower comes back to 100 MiB of log while the other two serve bookings at a fixed rate.

The same as the fault `away` of a storm, without the storm's proxies: those copy every byte on the event loop that also times the requests.
Each round compares the time from the follower's start until it has caught up with the time just before.
"""

from __future__ import annotations

import asyncio
import time
from pathlib import Path
from statistics import median

from msgspec import Struct

from deskraft.demo import log_progress
from deskraft.node.config.keyring import Keyring
from scripts.tools.benchmarks import cases, million, people
from scripts.tools.benchmarks.catchup import CATCH_UP_SECONDS, PacedBookings, Phase, settled
from scripts.tools.benchmarks.over_http import until_ready
from scripts.tools.benchmarks.processes import Nodes
from scripts.tools.chaos.faults.absence import write_backlog

ENTRY_BYTES = 32 << 10  # about a hundred bookings: the entries of a saturated cluster
SETTLE_SECONDS = 3.0  # for the snapshots that the backlog causes: they would flatter the ratio


class Round(Struct):
    """Bookings on the two others before the follower starts, and until it has caught up."""

    before: Phase
    meanwhile: Phase


def lines(rounds: list[Round]) -> list[str]:
    """For the report."""
    ratios = [each.meanwhile.p99_ms / each.before.p99_ms for each in rounds]
    return [
        *(
            f"backlog: caught up in {each.meanwhile.seconds:4.1f} s; p50 {each.before.p50_ms:.1f} then {each.meanwhile.p50_ms:.1f} ms, "
            f"p99 {each.before.p99_ms:.1f} then {each.meanwhile.p99_ms:.1f} ms, ratio {ratio:.2f}"
            for each, ratio in zip(rounds, ratios, strict=True)
        ),
        f"backlog: median ratio of p99 {median(ratios):.2f}",
    ]


async def run(folder: Path, seconds: float, rounds: int) -> tuple[list[Round], list[str]]:
    """The figures, and what was violated."""
    violations: list[str] = []
    with Nodes(folder, cases.SPACES) as nodes:
        world = cases.World(await people.sign_in(nodes.addresses))
        secret = Keyring.load(folder / "secret")
        figures = [await _round(nodes, secret, world, seconds, violations) for _ in range(rounds)]
        await settled(nodes, violations)
        return figures, violations + nodes.dead()


async def _leader_id(address: tuple[str, int]) -> str:
    requester = people.Requester(address)
    _, answer = await requester.request("GET", "/api/v1/cluster")
    requester.close()
    return str(answer["leader_id"])


async def _round(
    nodes: Nodes, secret: Keyring, world: cases.World, seconds: float, violations: list[str]
) -> Round:
    ids = list(nodes.config.nodes)
    leader_id = await _leader_id(nodes.addresses[0])
    away = (ids.index(leader_id) + 1) % len(ids)
    log_progress(f"{ids[away]} is killed, and comes back to 100 MiB of log")
    nodes.kill(away)
    others = {node_id: node.raft for node_id, node in nodes.config.nodes.items() if node_id != ids[away]}
    await write_backlog(
        ids[away],
        million.directory_of(nodes.config, ids[away]),
        secret,
        others,
        lambda: leader_id,
        [bytes(ENTRY_BYTES)],
    )
    serving = [address for number, address in enumerate(nodes.addresses) if number != away]
    load = PacedBookings(world, serving)
    loading = asyncio.create_task(load.run())
    try:
        await asyncio.sleep(SETTLE_SECONDS + seconds)
        forking = time.perf_counter()
        await asyncio.to_thread(nodes.restart, away)
        started = time.perf_counter()  # the fork stalls this process, which times the requests
        await until_ready(nodes.addresses[away], CATCH_UP_SECONDS)  # it has answered a linearizable read
        caught_up = time.perf_counter()
    finally:
        load.ending = True
        await loading
    violations += load.violations
    return Round(
        load.phase("before", [(forking - seconds, forking)]), load.phase("meanwhile", [(started, caught_up)])
    )
