"""Tests that a node's process still exits when its disk writes and syncs hang forever (injected with `strace --inject`)."""

import asyncio
import random
import time
from datetime import timedelta
from pathlib import Path

import pytest

from deskraft import AsyncClient
from deskraft.node.runtime.keepalive import REST_AFTER_SECONDS
from deskraft.node.storage.disk_watch import SYNC_SECONDS
from scripts.tools.chaos.faults.testbed import FOR_EVER, missing_tracing, traced
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, NodeProcess, running_cluster
from scripts.tools.cluster.raw import Raw
from tests.integration.support.clusters import wait_for_archive_metric

ROUTES = "pwritev2,fdatasync,fsync"
REPLACED_SECONDS = 3.0
STOP_SECONDS = 10.0  # The shutdown time that docs/operating/runbook.md promises.
NOTICED_SECONDS = 3.0  # Allowance on top of the disk timeout, because in-flight requests finish first.

pytestmark = pytest.mark.skipif(bool(missing_tracing()), reason=missing_tracing())


async def _exit_requested(node: NodeProcess) -> None:
    """Wait until the process has exited, apart from the thread stuck in the kernel. Check that its ports refuse connections."""
    await node.wait_until_over(3 * STOP_SECONDS)
    for address in (node.api, node.raft):
        host, _, port = address.rpartition(":")
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(host, int(port))


# Nightly only, because it waits for the full disk timeout. Fast equivalents: tests/node/test_member.py,
# tests/simulation/test_faults.py.
@pytest.mark.nightly
async def test_node_with_hung_disk_loses_leadership_and_exits(tmp_path: Path) -> None:
    """The other nodes elect a new leader. The hung node exits in time on SIGTERM, or else exits by itself and logs the reason."""
    async with running_cluster(tmp_path) as cluster:
        ada = await Raw(cluster.session).sign_in(list(cluster), "ada", rng=random.Random(1))
        leader = await cluster.wait_for_leader()
        await asyncio.sleep(REST_AFTER_SECONDS + 0.5)  # Let the leader go idle, so that it sends keepalives.
        async with traced(leader.pid, ROUTES, FOR_EVER):
            began = time.monotonic()  # No client writes here, so the leader must probe its disk itself.
            other = await cluster.wait_for_leader(not_=leader)
            assert time.monotonic() - began < REPLACED_SECONDS
            followers = [node for node in cluster if node is not leader]
            await Raw(cluster.session).sign_in(followers, "eve", rng=random.Random(3))
            began = time.monotonic()
            leader.terminate_nowait()
            await _exit_requested(leader)
            assert time.monotonic() - began < STOP_SECONDS
        await leader.wait_for_exit()
        leader.start()
        await cluster.wait_until_ready()
        assert (await ada.get(other, "/api/v1/bookings")).status == 200

        victim = next(node for node in cluster if node not in (leader, other))
        async with traced(victim.pid, ROUTES, FOR_EVER):
            began = time.monotonic()
            assert await Raw(cluster.session).sign_in([other], "bob", rng=random.Random(2))
            await _exit_requested(victim)
            assert time.monotonic() - began < SYNC_SECONDS + NOTICED_SECONDS
        assert await victim.wait_for_exit() == 1
        lines = [line for line in victim.last_run() if line.startswith("deskraft node: ")]
        assert len(lines) == 1
        assert "the disk failed: a call has not returned for 10 s" in lines[0]
        victim.start()
        await cluster.wait_until_ready()
        await cluster.wait_until_equal()


@pytest.mark.nightly  # The regular suite covers this in tests/api/server/test_watchdog.py.
async def test_node_with_archive_and_hung_disk_exits_without_watchdog(tmp_path: Path) -> None:
    """Closing the archive index syncs it on a thread, and the interpreter must not wait for that hung thread at exit."""
    clock = Clock(tmp_path)
    async with running_cluster(tmp_path, environment_of=lambda _: clock.environment) as cluster:
        start = (clock.now() + timedelta(days=1)).replace(hour=12, minute=0, second=0, microsecond=0)
        async with AsyncClient(cluster.urls) as client:
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await client.book("hq", "A1", start)
            cluster.kill_all()
            clock.jump(timedelta(days=10))
            for node in cluster:
                node.start()
            await cluster.wait_until_ready()
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await wait_for_archive_metric(cluster, node, "indexed_rows", 1)
        async with traced(node.pid, ROUTES, FOR_EVER):
            node.terminate_nowait()
            await _exit_requested(node)
        assert await node.wait_for_exit() == 0, node.tail(40)
