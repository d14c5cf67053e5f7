"""Benchmark `links`: a proxy delays all traffic between three nodes, while clients reach their node without delay.

Requests are sent at a fixed rate, so most arrive while a read round or a log entry is already in flight.
"""

import asyncio
import time
from argparse import Namespace
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.goals.table import DELAYS_MS
from scripts.tools.benchmarks.processes import Nodes
from scripts.tools.ports import free_ports

PER_SECOND = 47  # Chosen so that requests do not synchronize with round trips or heartbeats.
CHUNK_BYTES = 1 << 16
MAX_CHUNKS = 1_000


class DelayLine:
    """A TCP proxy that adds a fixed delay. Unlike the proxy in `scripts.tools.chaos`, it keeps reading while data is delayed,
    so delays do not accumulate.
    """

    def __init__(self) -> None:
        self.seconds = 0.0  # One-way delay.

    async def accept(
        self, target: tuple[str, int], reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Proxy one connection to `target` in both directions."""
        try:
            with suppress(OSError):  # The target node may not be listening yet; its peer will reconnect.
                far_reader, far_writer = await asyncio.open_connection(*target)
                await asyncio.gather(self._carry(reader, far_writer), self._carry(far_reader, writer))
        finally:
            writer.close()

    async def _carry(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        chunks: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(MAX_CHUNKS)

        async def deliver() -> None:
            while True:
                due, data = await chunks.get()
                await asyncio.sleep(due - time.monotonic())
                if not sink.is_closing():
                    sink.write(data)

        delivering = asyncio.create_task(deliver())
        try:
            while data := await source.read(CHUNK_BYTES):
                await chunks.put((time.monotonic() + self.seconds, data))
        finally:
            delivering.cancel()
            sink.close()


def _behind_proxies(document: dict[str, Any]) -> None:
    ports = iter(free_ports(3 * len(document["nodes"])))
    for node in document["nodes"].values():
        raft, api, bound = (f"127.0.0.1:{next(ports)}" for _ in range(3))
        node.update(raft=raft, api=api, bind={"raft": bound})


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Return the median read and write latencies on leader and follower, as multiples of the round-trip time."""
    found: dict[str, float] = {}
    line, nodes = DelayLine(), Nodes(folder, cases.SPACES, edit=_behind_proxies)
    turns = range(int(chosen.seconds / len(DELAYS_MS) * PER_SECOND))
    with ExitStack() as stack:
        for node in nodes.config.nodes.values():
            proxy = await asyncio.start_server(
                partial(line.accept, node.listens_raft), node.raft_host, node.raft_port
            )
            stack.callback(proxy.close)
        # Start the nodes in a thread, so that the event loop keeps serving the proxies.
        await asyncio.to_thread(lambda: stack.enter_context(nodes))
        world = await common.world_on(nodes, 1)
        for delay_ms in DELAYS_MS:
            line.seconds = delay_ms / 1000
            leader = await common.leader_of(nodes)
            for where, address in (
                ("leader", nodes.addresses[leader]),
                ("follower", nodes.addresses[leader - 1]),
            ):
                for what, requests in (
                    ("read", [world.page(0, turn) for turn in turns]),
                    ("write", [cases.Book(world).next(0) for _ in turns]),
                ):
                    answers = await common.paced(address, requests, PER_SECOND)
                    common.check(world, requests, answers)
                    took = median(answer.seconds for answer in answers)
                    found[f"links.{delay_ms}.{what}.{where}"] = took / (2 * line.seconds)
            if await common.leader_of(nodes) != leader:
                raise RuntimeError(f"the leader has changed on links of {delay_ms} ms")
        line.seconds = 0.0
        await common.audit(nodes, world)
    await asyncio.sleep(common.POLL_SECONDS)  # Let the proxies handle their closed connections.
    return found
