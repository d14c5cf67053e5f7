"""Tests of a leader that keeps running while partitioned from its peers, the case most likely to return stale data.

SIGSTOP cannot reproduce this case: a resumed leader finds the missed messages in its sockets, and its timer makes it step down.
So the nodes are connected through a network that the test can partition.
"""

import asyncio
import random
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import aiohttp

from scripts.tools.chaos.proxy_network import on_wires
from scripts.tools.cluster.cluster import NodeProcess, running_cluster
from scripts.tools.cluster.raw import Raw, RawResponse, slot
from scripts.tools.seeds import seed_of_run

CUTS = 2
CUT_SECONDS = (1.0, 3.2)


class _Watch:
    """Reads from one node during concurrent writes, and checks each read against the writes acknowledged before it was sent."""

    def __init__(self, ada: Raw, node: NodeProcess) -> None:
        self.ada = ada
        self.node = node
        self.index = 0
        self.ids: set[str] = set()
        self.seen: Counter[str] = Counter()
        self.stop = asyncio.Event()

    def acknowledged(self, response: RawResponse) -> None:
        """Record an acknowledged booking, which every later linearizable read must include."""
        assert response.status == 201, response
        self.index = max(self.index, response.index)
        self.ids.add(response.body["id"])

    async def read(self, path: str) -> None:
        """Start a read of `path` every 20 ms, without waiting for earlier reads, until `stop` is set."""
        async with asyncio.TaskGroup() as tasks:
            while not self.stop.is_set():
                tasks.create_task(self._read_once(path))
                await asyncio.sleep(0.02)

    async def _read_once(self, path: str) -> None:
        index, ids = self.index, set(self.ids)
        try:
            response = await self.ada.get(self.node, path)
        except aiohttp.ClientError, OSError, TimeoutError:
            self.seen["silent"] += 1
            return
        if response.status == 503:
            self.seen["refused"] += 1
            return
        assert response.status == 200, response
        shown = {item["id"] for item in response.body["items"]}
        if "stale" in path:
            old = response.index < index
            self.seen["old, and says so" if old else "stale and fresh"] += 1
            assert old or ids <= shown
            return
        self.seen["fresh"] += 1
        assert response.index >= index, (
            f"{self.node.id} answered of {response.index} when {index} was acknowledged"
        )
        assert ids <= shown, f"{self.node.id} left out {ids - shown}"


async def test_partitioned_leader_serves_no_stale_linearizable_read(tmp_path: Path) -> None:
    """Clients keep using a partitioned leader until after the partition heals, while the other nodes elect a new leader and commit.

    Every linearizable read must include all bookings acknowledged before it was sent. A stale read must report its index. Every
    confirmed booking must exist exactly once at the end.
    """
    rng = random.Random(seed_of_run())
    async with running_cluster(tmp_path) as cluster, on_wires(cluster) as network:
        nodes = list(cluster)
        ada = await Raw(cluster.session).sign_in(nodes, "ada", rng=rng)
        kept: dict[str, str] = {}  # Booking id by idempotency key.
        wishes: dict[str, Any] = {}
        seen: Counter[str] = Counter()
        made = 0
        for _ in range(CUTS):
            old = await cluster.wait_for_leader()
            others = [node for node in nodes if node is not old]
            old_wires = [wire for node in others for wire in network.between(old.id, node.id)]
            watch = _Watch(ada, old)
            responses: dict[str, asyncio.Task[RawResponse]] = {}
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(watch.read("/history?limit=200"))
                tasks.create_task(watch.read("/history?limit=200&consistency=stale"))
                await asyncio.sleep(0.1)
                partition = ExitStack()
                partition.enter_context(network.held(old_wires))
                mend_at = time.monotonic() + rng.uniform(*CUT_SECONDS)
                ended_at = mend_at + 0.7
                while time.monotonic() < ended_at:
                    key, made = f"b{made}", made + 1
                    wishes[key] = slot(f"2038-03-{1 + made // 14:02}", 8 + made % 14)
                    # Send every fourth write to the old leader. Any booking that it confirms must persist.
                    if made % 4 == 0:
                        responses[key] = tasks.create_task(_request(ada, old, wishes[key], key))
                    else:
                        response = await ada.post_with_retries(
                            others, "/api/v1/bookings", wishes[key], key, rng=rng
                        )
                        watch.acknowledged(response)
                        kept[key] = response.body["id"]
                    await asyncio.sleep(0.05)
                    if time.monotonic() > mend_at:
                        partition.close()
                partition.close()
                watch.stop.set()
            for key, task in responses.items():
                settled = await ada.post_with_retries(nodes, "/api/v1/bookings", wishes[key], key, rng=rng)
                assert settled.status == 201, settled
                first = task.result()
                seen[f"write {first.status} {first.code}"] += 1
                if first.status != 503:
                    assert (first.status, first.body) == (201, settled.body), (
                        "what was confirmed has vanished"
                    )
                kept[key] = settled.body["id"]
            seen += watch.seen
            await cluster.wait_until_ready()
        print(dict(seen))
        assert seen["fresh"] and seen["old, and says so"], seen
        await cluster.wait_until_equal()
        for node in nodes:
            there = [booking["id"] for booking in await ada.all_bookings(node, stale=True)]
            assert sorted(there) == sorted(kept.values()), node.id
        cluster.assert_no_traceback()


async def _request(ada: Raw, node: NodeProcess, body: Any, key: str) -> RawResponse:
    response = await ada.post(node, "/api/v1/bookings", body, key=key)
    assert response.status in {201, 503}, response
    return response
