"""Checks the verdict on real processes: under one lasting fault, kill as many nodes as may fail, and book.

Each node has its turn. The faulty node comes last, because its restart ends most faults.
"""

import argparse
import asyncio
import os
import random
import signal
import tempfile
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

from deskraft.client._async_client import Client
from deskraft.client.cli.commands.cluster.verdict import ask_all, ask_verdicts, verdict
from deskraft.client.models import Verdict
from deskraft.node.raft.leader_losses import WINDOW_SECONDS
from scripts.tools.chaos.faults import FaultKind, Nemesis, testbed_for
from scripts.tools.chaos.faults.lasting import LASTING
from scripts.tools.chaos.faults.testbed import FaultSetupError, keep_mounts_to_ourselves
from scripts.tools.chaos.namespace_network import live_apart, spaces_for
from scripts.tools.chaos.proxy_network import on_wires
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster, running_cluster, with_constants
from scripts.tools.cluster.raw import Raw, slot

FAULT_SECONDS = 3600.0  # Longer than any run.
SETTLE_SECONDS = 10.0  # The time within which docs/operating/monitoring.md promises a fault in the verdict.
REJOIN_SECONDS = 4.0  # The time for the verdict to settle after a restart.
WATCH_SECONDS = 1.0
BOOKING_SECONDS = 15.0
# A dead node's free space counts for a minute, which would hide a low disk from the booking after the kill.
RESERVE_SECONDS = 2.0


class _TargetedNemesis(Nemesis):
    """A nemesis whose first victim is the leader or a follower, as `at_leader` says."""

    at_leader = False

    def victim(self, *, leader: bool | None = None) -> NodeProcess:
        return super().victim(leader=leader if self.faults else self.at_leader)


@asynccontextmanager
async def _nemesis(
    kind: FaultKind, size: int, folder: Path, rng: random.Random
) -> AsyncIterator[_TargetedNemesis]:
    ids = [f"n{number + 1}" for number in range(size)]
    program = with_constants({"deskraft.node.raft.disk_reserves.WORD_SECONDS": RESERVE_SECONDS})
    with testbed_for(folder, ids, [kind]) as testbed:
        start = partial(running_cluster, folder, size, environment_of=testbed.environment_of, program=program)
        aimed = partial(_TargetedNemesis, rng=rng, testbed=testbed, one_at_a_time=True)
        if kind.network == "namespaces":
            with spaces_for(ids) as spaces:
                async with start(
                    under_of=lambda node_id: spaces.of[node_id].enter, hosts=spaces.hosts
                ) as cluster:
                    yield aimed(cluster, spaces.network(cluster))
        else:
            async with (
                start(under_of=lambda _: testbed.under) as cluster,
                on_wires(cluster, testbed.names) as network,
            ):
                yield aimed(cluster, network)


async def check(name: str, size: int, folder: Path, *, at_leader: bool, seed: int = 0) -> list[Verdict]:
    """Run the check, and return the verdicts that it acted on. Raises TimeoutError if the survivors cannot book."""
    kind = LASTING[name]
    async with _nemesis(kind, size, folder, random.Random(seed)) as nemesis:
        nemesis.at_leader = at_leader
        nemesis.events = {name: kind.event}
        user = await Raw(nemesis.cluster.session).sign_in(list(nemesis.cluster), "ada", rng=nemesis.rng)
        nemesis.leader = (await nemesis.cluster.wait_for_leader()).id
        fault = asyncio.ensure_future(kind.inject(nemesis, FAULT_SECONDS))
        try:
            await asyncio.sleep(SETTLE_SECONDS)
            if fault.done():
                raise FaultSetupError(f"{name} did not last") from fault.exception()
            return await _try_each_node(nemesis, user)
        finally:
            # The cluster is discarded, so the second cancellation cuts the fault's repair short.
            while fault.cancel():
                await asyncio.wait([fault], timeout=1)
            await asyncio.gather(fault, return_exceptions=True)


async def _try_each_node(nemesis: Nemesis, user: Raw) -> list[Verdict]:
    faulty_ids = nemesis.faults[0].members
    nodes = sorted(nemesis.cluster, key=lambda node: (node.id in faulty_ids, node.id != nemesis.leader))
    day = f"{datetime.now(UTC) + timedelta(days=7):%Y-%m-%d}"
    verdicts = []
    for turn, node in enumerate(nodes):
        promise = await _verdict(nemesis.cluster)
        verdicts.append(promise)
        lost = [node, *(other for other in nodes if other is not node)][: promise.may_fail]
        nemesis.say(f"{promise}. Killed: {', '.join(other.id for other in lost) or 'none'}")
        for other in lost:
            # A process cannot exit while a tracer holds its disk call, so nothing waits for the exit here.
            if other.alive:
                os.kill(other.pid, signal.SIGKILL)
        await asyncio.sleep(RESERVE_SECONDS if nemesis.testbed.disks else 0)
        survivors = [other for other in nodes if other not in lost]
        response = await user.post_with_retries(
            survivors,
            "/api/v1/bookings",
            slot(day, 10 + turn),
            f"turn-{turn}",
            rng=nemesis.rng,
            timeout_seconds=BOOKING_SECONDS,
        )
        assert response.status == 201, response
        if not lost or node is nodes[-1]:
            break
        for other in lost:
            await other.wait_for_exit()
            other.start()
            await nemesis.cluster.wait_for_status(other)
        await asyncio.sleep(REJOIN_SECONDS)
    return verdicts


async def _verdict(cluster: ProcessCluster) -> Verdict:
    """Return the verdict of `deskraft cluster status` without a log-in; the boldest one, if the fault comes and goes."""
    verdicts: list[Verdict] = []
    await _until_kills_no_longer_count(cluster)
    until = time.monotonic() + WATCH_SECONDS
    async with Client(cluster.urls) as client:
        while not verdicts or time.monotonic() < until:
            views = await ask_all(client)
            verdicts.append(verdict(views, await ask_verdicts(client, views)))
            await asyncio.sleep(WATCH_SECONDS / 10)
    return max(verdicts, key=lambda view: view.may_fail)


async def _until_kills_no_longer_count(cluster: ProcessCluster) -> None:
    """Wait while the verdict counts the leaders that this check has killed, because it would allow no further kill."""
    until = time.monotonic() + WINDOW_SECONDS
    async with Client(cluster.urls) as client:
        while time.monotonic() < until:
            if not any(view.leader_losses for view in await ask_verdicts(client, await ask_all(client))):
                return
            await asyncio.sleep(WATCH_SECONDS)


def main() -> None:
    """Run one check. It needs a process of its own, because some faults need private mounts or a private network."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("fault", choices=LASTING)
    parser.add_argument("--nodes", type=int, choices=(3, 5), default=3)
    parser.add_argument(
        "--seed", type=int, default=0, help="an odd seed targets the leader, an even one a follower"
    )
    args = parser.parse_args()
    if LASTING[args.fault].network == "namespaces":
        live_apart()
    keep_mounts_to_ourselves()
    with tempfile.TemporaryDirectory(prefix="deskraft-chaos-") as folder:
        asyncio.run(
            check(args.fault, args.nodes, Path(folder), at_leader=bool(args.seed % 2), seed=args.seed)
        )
    print("OK: the others booked after every loss that the verdict allowed")


if __name__ == "__main__":
    main()
