"""A disk that answers no more: the writes and syncs of one member never return (`strace --inject`). Its process has to end all the same."""

from __future__ import annotations

import asyncio
import random
import time
from datetime import timedelta
from pathlib import Path

import pytest

from deskraft import AsyncClient
from deskraft.node.runtime.keepalive import REST_AFTER_SECONDS
from deskraft.node.storage.disk_watch import SYNC_SECONDS
from scripts.tools.chaos.faults.stage import FOR_EVER, missing_tracing, traced
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, NodeProcess, running_cluster
from scripts.tools.cluster.raw import Raw
from tests.integration.test_archive import metric_reaches

ROUTES = "pwritev2,fdatasync,fsync"
REPLACED_SECONDS = 3.0
STOP_SECONDS = 10.0  # what docs/operating/runbook.md promises
NOTICED_SECONDS = 3.0  # beyond the limit itself: requests in flight are finished first

pytestmark = [pytest.mark.alone, pytest.mark.skipif(bool(missing_tracing()), reason=missing_tracing())]


async def _exit_requested(node: NodeProcess) -> None:
    """The process is over but for the thread that the kernel does not give back, and nobody is let in any more."""
    await node.wait_until_over(3 * STOP_SECONDS)
    for address in (node.api, node.raft):
        host, _, port = address.rpartition(":")
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(host, int(port))


@pytest.mark.nightly  # as long as a member is patient; in every run: tests/node/test_member.py, tests/simulation/test_faults.py
async def test_a_member_whose_disk_hangs_is_replaced_and_ends(tmp_path: Path) -> None:
    """The others elect another leader; told to stop, the member stops in time; told nothing, it ends by itself and says why."""
    async with running_cluster(tmp_path) as cluster:
        ada = await Raw(cluster.session).sign_in(list(cluster), "ada", rng=random.Random(1))
        leader = await cluster.wait_for_leader()
        await asyncio.sleep(REST_AFTER_SECONDS + 0.5)  # so that it sends keepalives
        async with traced(leader.pid, ROUTES, FOR_EVER):
            began = time.monotonic()  # nobody writes: the leader asks its disk by itself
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


@pytest.mark.nightly  # in every run: tests/api/test_watchdog.py
async def test_a_member_with_an_archive_stops_without_the_watchdog(tmp_path: Path) -> None:
    """Closing the index syncs it, on a thread that the interpreter would wait for."""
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
        await metric_reaches(cluster, node, "indexed_rows", 1)
        async with traced(node.pid, ROUTES, FOR_EVER):
            node.terminate_nowait()
            await _exit_requested(node)
        assert await node.wait_for_exit() == 0, node.tail(40)
