"""Tests that SIGKILL under load loses and duplicates no acknowledged write, on any node.

The tests also cover how a restarted node uses its journal, its own snapshots and the leader's snapshot. Each test prints its
seed; set DESKRAFT_TEST_SEED to repeat a run, apart from process timing.
"""

import asyncio
import random
import re
from pathlib import Path

import pytest

from deskraft.node.raft.core import TRIM_BEHIND_ENTRIES
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster, running_cluster, with_constants
from scripts.tools.cluster.load import Load, under_load
from scripts.tools.cluster.raw import Raw, slot
from scripts.tools.seeds import seed_of_run

WRITERS = 8
SOME_ANSWERS = 60
SNAPSHOT_EVERY = 40
TIDY_SECONDS = 10.0
SEGMENTS_ALLOWED = 4  # A journal segment is 8 MiB, and these tests never fill more than one.
KILLS_AT_RANDOM = 5
INSTALLS_KILLED = 1


def _others(cluster: ProcessCluster, node: NodeProcess) -> list[NodeProcess]:
    return [other for other in cluster if other is not node]


async def metric(raw: Raw, node: NodeProcess, name: str) -> float:
    """Return the value of one metric from the node's `/metrics`."""
    response = await raw.get(node, "/metrics")
    (line,) = [line for line in response.body.decode().splitlines() if line.startswith(f"{name} ")]
    return float(line.split()[1])


async def _fall_and_return(cluster: ProcessCluster, load: Load, victim: NodeProcess) -> None:
    """Kill the victim and restart it, checking that the cluster serves reads and writes during and after the outage."""
    victim.kill()
    await load.progress(SOME_ANSWERS)
    victim.start()
    await cluster.wait_until_ready()
    await load.progress(SOME_ANSWERS)


def _is_tidy(folder: Path) -> bool:
    """Return whether the data directory has one or two snapshots, a bounded journal, and no partial files.

    This is expected only once no peer is fetching from the node.
    """
    files = [path.name for path in folder.iterdir()]
    return (
        1 <= sum(name.endswith(".dsk") for name in files) <= 2
        and sum(name.startswith("journal-") for name in files) <= SEGMENTS_ALLOWED
        and not [name for name in files if name.endswith(".part")]
    )


@pytest.mark.parametrize("blackouts", [1, pytest.param(3, marks=pytest.mark.nightly)])
async def test_acknowledged_writes_survive_kills(tmp_path: Path, blackouts: int) -> None:
    """Under constant load, the leader, then a follower, then all three nodes are killed and restarted.

    With one node down, the others serve reads and writes. At the end, every acknowledged result holds on every node, the
    digests are equal, no seat is double-booked, and each idempotency key was executed once.
    """
    seed = seed_of_run()
    async with running_cluster(tmp_path) as cluster:
        async with under_load(cluster, WRITERS, seed) as load:
            await load.progress(SOME_ANSWERS)
            await _fall_and_return(cluster, load, await cluster.wait_for_leader())
            leader = await cluster.wait_for_leader()
            await _fall_and_return(cluster, load, random.Random(seed).choice(_others(cluster, leader)))
            for _ in range(blackouts):
                cluster.kill_all()
                for node in cluster:
                    node.start()
                await cluster.wait_until_ready()
                await load.progress(SOME_ANSWERS)
        cluster.assert_no_traceback()


async def test_graceful_restart_keeps_all_data(tmp_path: Path) -> None:
    """All nodes exit with status 0. After the restart they have the same digest or a later index, and all acknowledged writes."""
    async with running_cluster(tmp_path) as cluster:
        async with under_load(cluster, 3, seed_of_run()) as load:
            await load.progress(SOME_ANSWERS)
        index, digest = await cluster.wait_until_equal()
        assert await asyncio.gather(*(node.terminate() for node in cluster)) == [0, 0, 0]
        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        later, digest_later = await cluster.wait_until_equal()
        assert later > index or digest_later == digest
        await load.check()
        cluster.assert_no_traceback()


@pytest.mark.parametrize("kept", [50, pytest.param(TRIM_BEHIND_ENTRIES, marks=pytest.mark.nightly)])
async def test_lagging_node_installs_snapshot(tmp_path: Path, kept: int) -> None:
    """A node that missed more entries than its peers retain catches up from a snapshot, even if killed during the installation.

    Despite frequent snapshots, each node keeps at most two of them and a bounded journal.
    """
    seed = seed_of_run()
    rng = random.Random(seed)
    program = with_constants(
        {
            "deskraft.node.raft.core.TRIM_BEHIND_ENTRIES": kept,
            # With a larger snapshot than this, the peers would keep all entries that the absent node lacks.
            "deskraft.node.snapshot_transfer.MIN_SPARED_SNAPSHOT_BYTES": 1 << 30,
        }
    )
    extra = {"snapshot_every_entries": SNAPSHOT_EVERY}
    async with running_cluster(tmp_path, extra=extra, program=program) as cluster:
        nodes = list(cluster)
        ada = await Raw(cluster.session).sign_in(nodes, "ada", rng=rng)
        made = 0

        async def book(count: int, where: list[NodeProcess]) -> None:
            nonlocal made
            for _ in range(count):
                body = slot(f"2038-{1 + made // 392:02}-{1 + made // 14 % 28:02}", 8 + made % 14)
                response = await ada.post_with_retries(where, "/api/v1/bookings", body, f"b{made}", rng=rng)
                assert response.status == 201, response
                made += 1

        await book(2 * SNAPSHOT_EVERY, nodes)
        for round_ in range(1 + INSTALLS_KILLED):
            behind = rng.choice(nodes)
            behind.kill()
            others = _others(cluster, behind)
            await cluster.wait_for_leader()
            await book(2 * SNAPSHOT_EVERY + (0 if round_ else kept), others)
            # Restart the peers, so that they keep no log entries from before their latest snapshot.
            if round_:
                for other in others:
                    other.kill()
                    other.start()
                await cluster.wait_until_ready(others)
            behind.start()
            installed = False
            if round_:  # Kill the node at a random moment before, during or after the snapshot installation.
                await _until_it_reports(cluster, behind, "event=started")
                await asyncio.sleep(rng.uniform(0, 0.4))
                behind.kill()
                installed = any("installed the leader's snapshot" in line for line in behind.last_run())
                print(f"{behind.id} killed {'after' if installed else 'before the end of'} the installation")
                applied = _applied_when_opened(behind)
                behind.start()
                # The kill may have come after the installation but before its log line.
                await cluster.wait_until_ready()
                installed = installed or _applied_when_opened(behind) > applied
            await cluster.wait_until_ready()
            await cluster.wait_until_equal()
            installed = installed or await metric(ada, behind, "deskraft_snapshots_installed_total") >= 1
            assert installed, behind.tail()
        for node in nodes:
            assert len(await ada.all_bookings(node, stale=True)) == made, node.id

            async def tidy(folder: Path = node.data_dir) -> bool:
                return _is_tidy(folder)

            await cluster.wait_until(tidy, TIDY_SECONDS, f"{node.id} keeps more files than it needs")
        cluster.assert_no_traceback()


def _applied_when_opened(node: NodeProcess) -> int:
    """Return the applied index that the node logged at its latest start, which is the index of its newest snapshot."""
    return next(
        int(found[1]) for line in node.last_run() if (found := re.search(r"opened: .* applied (\d+)", line))
    )


async def _until_it_reports(cluster: ProcessCluster, node: NodeProcess, words: str) -> None:
    async def is_reported() -> bool:
        return any(words in line for line in node.last_run())

    await cluster.wait_until(is_reported, 20, f"{node.id} does not say {words}")


@pytest.mark.nightly  # The simulation tests cover this in the regular suite.
async def test_kills_during_snapshot_writes_lose_no_data(tmp_path: Path) -> None:
    """One node or all nodes are killed at random moments under load and restarted. All acknowledged writes must survive.

    A snapshot is taken every third entry, so that a kill is likely to interrupt one.
    """
    seed = seed_of_run()
    rng = random.Random(seed)
    async with running_cluster(tmp_path, extra={"snapshot_every_entries": 3}) as cluster:
        unfinished = 0
        async with under_load(cluster, 4, seed) as load:
            for _ in range(KILLS_AT_RANDOM):
                await load.progress(10)
                await asyncio.sleep(rng.uniform(0, 0.1))
                victims = list(cluster) if rng.random() < 0.25 else [rng.choice(list(cluster))]
                if len(victims) > 1:
                    cluster.kill_all()
                for victim in victims:
                    victim.kill()
                unfinished += sum(
                    path.suffix == ".part" for victim in victims for path in victim.data_dir.iterdir()
                )
                for victim in victims:
                    victim.start()
                await cluster.wait_until_ready()
        print(f"{unfinished} snapshots were cut off")
        cluster.assert_no_traceback()
