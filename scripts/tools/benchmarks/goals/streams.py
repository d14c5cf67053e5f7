"""Benchmark `streams`: one node serves bookings and 10,000 event streams, half of them authenticated.

Every stream must deliver every booking exactly once and in order. A separate process sends the bookings, so that their latency
excludes the work of the stream readers.
"""

import asyncio
import multiprocessing
import re
import time
import zlib
from argparse import Namespace
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.load import Request
from scripts.tools.benchmarks.over_http import quantile
from scripts.tools.benchmarks.people import SetupFailedError
from scripts.tools.benchmarks.processes import Nodes
from scripts.tools.cluster.listeners import Listener, allow_descriptors, open_streams

STREAMS = 10_000
OPEN_FILES = 12_256  # With a lower descriptor limit, a node admits fewer than STREAMS streams.
USERS = 20
BOOKINGS_PER_SECOND = 20
MEMORY_MB = 512  # The node's memory budget, from docs/integrating/events.md.
_ID = re.compile(rb"id: ([0-9.]+\n)data: ")


class Tracker:
    """Tracks delivery across all streams: the event ids in order of first arrival, and each id's latest arrival time."""

    def __init__(self) -> None:
        self.last_at: dict[bytes, float] = {}
        self.readers: list[_Reader] = []

    def reader(self, request: bytes) -> Listener:
        """Create and register the reader for a new stream."""
        self.readers.append(_Reader(request, self.last_at))
        return self.readers[-1]

    def complete(self, events: int) -> bool:
        """Return whether every stream has delivered the same `events` events, exactly once and in order."""
        in_order = sorted(self.last_at, key=lambda text: [*map(int, text.split(b"."))])
        checksum = zlib.crc32(b"".join(in_order))
        return len(self.last_at) == events and all(each.checksum == checksum for each in self.readers)


class _Reader(Listener):
    def __init__(self, request: bytes, last_at: dict[bytes, float]) -> None:
        super().__init__(request)
        self._last_at = last_at
        self.checksum = 0

    def note(self, messages: bytes) -> None:
        ids = _ID.findall(messages)
        self.checksum = zlib.crc32(b"".join(ids), self.checksum)
        self._last_at.update(dict.fromkeys(ids, time.monotonic()))


def _book(address: tuple[str, int], requests: list[Request]) -> list[common.Answer]:
    return asyncio.run(common.paced(address, requests, BOOKINGS_PER_SECOND))


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Measure the streams on the leader, where they can delay every write."""
    if not allow_descriptors(OPEN_FILES):
        raise SetupFailedError(f"the case streams needs `ulimit -n {OPEN_FILES}`")
    limits, tracker = {"streams_per_user": STREAMS // USERS}, Tracker()
    with Nodes(folder, cases.SPACES, edit=lambda document: document.update(limits=limits)) as nodes:
        world = await common.world_on(nodes, USERS)
        leader = await common.leader_of(nodes)
        address, before_mb = nodes.addresses[leader], nodes.resident_mb()[leader]
        tokens = [user.header.split()[-1].decode() for user in world.users] + [""] * USERS
        opened = await open_streams(
            "{}:{}".format(*address),
            STREAMS,
            lambda number: tokens[number % len(tokens)],
            make=tracker.reader,
        )
        common.refuse([f"a stream was not opened: {each!r}" for each in opened if isinstance(each, bytes)])
        requests = [
            cases.Book(world).next(number % USERS)
            for number in range(int(chosen.seconds * BOOKINGS_PER_SECOND))
        ]
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
            answers = await asyncio.wrap_future(pool.submit(_book, address, requests))
            common.check(world, requests, answers)
            while not tracker.complete(len(requests)):
                if time.monotonic() > answers[-1].due + common.WAIT_SECONDS:
                    raise RuntimeError("not every stream has delivered every booking once and in order")
                await asyncio.sleep(common.POLL_SECONDS)
        if (after_mb := nodes.resident_mb()[leader]) > MEMORY_MB:
            raise RuntimeError(f"the node with the streams holds {after_mb:.0f} MB")
        await common.audit(nodes, world)
    for reader in tracker.readers:
        reader.transport.abort()
    return {
        "streams.reach": max(
            at - answer.due for at, answer in zip(tracker.last_at.values(), answers, strict=True)
        ),
        "streams.p99": quantile(sorted(answer.seconds for answer in answers), 0.99) * 1000,
        "streams.memory": (after_mb - before_mb) * 1000 / STREAMS,
    }
