"""The case `pauses`: how long nodes with a large state stand still, while people go on registering, booking, cancelling and reading.

Three nodes are born and users log in; all are stopped, and given the same many bookings (`million.py`). Then the mix of requests runs while more
people register and log in. At the end every node is asked for its own figures: pauses of the garbage collector, lateness of the event loop.
"""

from __future__ import annotations

import asyncio
import re
import shutil
from pathlib import Path

from msgspec import Struct

from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases, million, people
from scripts.tools.benchmarks.catchup import settled
from scripts.tools.benchmarks.load import Load
from scripts.tools.benchmarks.over_http import WARM_UP_SECONDS, until_ready
from scripts.tools.benchmarks.people import USERS, Requester, compose
from scripts.tools.benchmarks.processes import Nodes

AHEAD_ENTRIES = 1_000
OPEN_SECONDS = 300.0  # three nodes read at once
LATE_BOUNDS_SECONDS = ("0.02", "0.05", "0.2")
_SAMPLE = re.compile(r'^(deskraft_(?:gc|loop)_[a-z_]+)(?:\{le="([^"]+)"\})? (\S+)$', re.MULTILINE)


class PauseFigures(Struct):
    """What one node tells after the run. All but the longest pause are of the run alone; that one counts from the start of the process."""

    node: str
    bookings: int
    requests: int  # of all nodes
    longest_pause_ms: float
    pause_ms_per_second: float
    freezes: int
    late: dict[str, float]  # share of timers that were later than so many seconds
    resident_mb_before: float
    resident_mb_after: float


async def run(folder: Path, seconds: float, bookings: int) -> tuple[list[PauseFigures], list[str]]:
    """The figures of each node, and what was violated."""
    log_progress("starting three nodes")
    with Nodes(folder, cases.SPACES) as nodes:
        world = await aged(nodes, bookings)
        log_progress(f"requests of all kinds for {seconds:g} s, and people who register")
        before = [await _samples(address) for address in nodes.addresses]
        resident_before = nodes.resident_mb()
        joining = asyncio.create_task(_register(nodes.addresses))
        script = cases.Mix(world)
        tally = await Load(nodes.addresses, USERS, script).run(WARM_UP_SECONDS, seconds)
        joining.cancel()
        await asyncio.gather(joining, return_exceptions=True)
        after = [await _samples(address) for address in nodes.addresses]
        resident_after = nodes.resident_mb()
        violations = [*tally.violations, *script.check(), *nodes.dead()]
        await settled(nodes, violations)
        return [
            figures_of(node_id, bookings, tally.answered, seconds, *samples, *resident)
            for node_id, samples, resident in zip(
                nodes.config.nodes,
                zip(before, after, strict=True),
                zip(resident_before, resident_after, strict=True),
                strict=True,
            )
        ], violations


async def aged(nodes: Nodes, bookings: int) -> cases.World:
    """Log the users in, and restart the nodes with that many bookings."""
    log_progress(f"registering and logging in {USERS} users (two argon2 hashes each)")
    world = cases.World(await people.sign_in(nodes.addresses))
    await settled(nodes)
    for number in range(len(nodes.addresses)):
        nodes.kill(number)
    log_progress(f"giving all of them {bookings:,} bookings")
    await asyncio.to_thread(_age, nodes, bookings)
    for number in range(len(nodes.addresses)):
        nodes.restart(number)
    for address in nodes.addresses:
        await until_ready(address, OPEN_SECONDS)
    return world


def _age(nodes: Nodes, bookings: int) -> None:
    names = list(nodes.config.nodes)
    index = min(million.last_index_of(nodes.config, node_id) for node_id in names)
    halls = [space["id"] for space in cases.HALL_SPACES]
    million.age(nodes.config, names[0], index, AHEAD_ENTRIES, bookings, halls)
    made = max(million.directory_of(nodes.config, names[0]).glob("snapshot-*"))
    for node_id in names[1:]:  # equal states, equal files
        shutil.copy(made, million.directory_of(nodes.config, node_id))


async def _register(addresses: list[tuple[str, int]]) -> None:
    """New people one after the other: users, sessions and remembered outcomes that come to stay."""
    requester, number = Requester(addresses[0]), 0
    while True:
        body = {"login": f"late-{number}", "password": "a long pass phrase"}
        await requester.request("POST", "/api/v1/auth/register", body)
        await requester.request("POST", "/api/v1/auth/login", body)
        number += 1


async def _samples(address: tuple[str, int]) -> dict[tuple[str, str], float]:
    requester = Requester(address)
    _, text = await requester.raw(compose("GET", "/metrics", b"", b""))
    requester.close()
    return samples_of(text.decode())


def samples_of(text: str) -> dict[tuple[str, str], float]:
    """Name and upper bound (of a histogram's bucket, else empty) to value, of the metrics that tell of pauses."""
    return {(name, bound): float(value) for name, bound, value in _SAMPLE.findall(text)}


def figures_of(
    node_id: str,
    bookings: int,
    requests: int,
    seconds: float,
    before: dict[tuple[str, str], float],
    after: dict[tuple[str, str], float],
    resident_before: float,
    resident_after: float,
) -> PauseFigures:
    """What has come between two looks at the metrics of a node."""
    grown = {name: value - before[name] for name, value in after.items()}
    timers = max(1, grown["deskraft_loop_lag_seconds_count", ""])
    return PauseFigures(
        node_id,
        bookings,
        requests,
        after["deskraft_gc_longest_pause_seconds", ""] * 1000,
        grown["deskraft_gc_pause_seconds_total", ""] * 1000 / seconds,
        int(grown["deskraft_gc_freezes_total", ""]),
        {
            bound: 1 - grown["deskraft_loop_lag_seconds_bucket", bound] / timers
            for bound in LATE_BOUNDS_SECONDS
        },
        resident_before,
        resident_after,
    )
