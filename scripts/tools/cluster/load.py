"""Clients that book and cancel continuously with idempotency keys, and record every response.

Each request is retried on another node with the same key until its response is final, so the outcome of every key is known.
`Load.check` then verifies that the nodes' state matches all responses.

This is not the chaos workload, whose clients may give up and which knows a fixed set of nodes. These writers
follow changes of the membership, and run at full speed only while a test waits for their progress.
"""

import asyncio
import random
import sys
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any

import aiohttp

from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster
from scripts.tools.cluster.raw import Raw, RawResponse, slot

CONTENDED_SEATS = ("A1", "A2")
FIRST_UNIQUE_SEAT = 3
SEATS = 16
HOURS = range(8, 22)
PROGRESS_SECONDS = 20.0
REPLAYED_KEYS = 40
# Writers send without a pause while a test waits for their progress, and for a few writes more, so that the fault which follows
# meets requests in flight. While the test waits for something else, full speed would only slow that down.
EXTRA_WRITES = 3  # for each writer
PAUSE_SECONDS = 0.05


@dataclass
class Writer:
    """A user who sends writes, with a record of the requests and responses."""

    number: int
    raw: Raw
    bookings: dict[str, str] = field(default_factory=dict)  # booking id -> the status in the latest response
    # Each item is (path, idempotency key, request body, response).
    answers: list[tuple[str, str, Any, RawResponse]] = field(default_factory=list)
    unique: int = 0


class Load:
    """A workload of concurrent writers and one reader per node. Created by `under_load`."""

    def __init__(self, cluster: ProcessCluster, writers: Sequence[Writer], seed: int) -> None:
        self.cluster = cluster
        self.writers = writers
        self.ends: Counter[str] = Counter()
        self._seed = seed
        self._full_speed_until = 0  # A value of `answered`.
        self._stop = asyncio.Event()
        self._tasks: asyncio.TaskGroup | None = None

    @property
    def answered(self) -> int:
        """Return the number of writes that have received a final response."""
        return self.ends["201"] + self.ends["409"] + self.ends["200"]

    async def progress(self, answers: int) -> None:
        """Wait until `answers` more writes have completed, and at least one more read on each running node."""
        wanted = self.answered + answers
        self._full_speed_until = sys.maxsize
        reads = {node.id: self.ends[f"read {node.id}"] for node in self.cluster if node.running}

        async def reached() -> bool:
            return self.answered >= wanted and all(
                self.ends[f"read {node_id}"] > count for node_id, count in reads.items()
            )

        await self.cluster.wait_until(reached, PROGRESS_SECONDS, f"no progress: {dict(self.ends)}")
        self._full_speed_until = self.answered + EXTRA_WRITES * len(self.writers)

    async def write(self, writer: Writer) -> None:
        """Until stopped, repeatedly book an uncontended seat, book a contended seat, or cancel a booking."""
        rng = random.Random(f"{self._seed} {writer.number}")
        number = 0
        while not self._stop.is_set():
            nodes = list(self.cluster)  # Membership may change during the test.
            number += 1
            key = f"w{writer.number}-{number}"
            confirmed = [known for known, status in writer.bookings.items() if status == "confirmed"]
            path, body = "/api/v1/bookings", self._wish(writer, rng)
            if confirmed and rng.random() < 0.3:
                path, body = f"/api/v1/bookings/{rng.choice(confirmed)}/cancel", {}
            response = await writer.raw.post_with_retries(nodes, path, body, key, rng=rng)
            self.ends[str(response.status)] += 1
            writer.answers.append((path, key, body, response))
            assert response.status in {200, 201, 409}, (path, body, response)
            if response.status != 409:
                assert response.status == (200 if path.endswith("/cancel") else 201), response
                writer.bookings[response.body["id"]] = response.body["status"]
            if self.answered >= self._full_speed_until:
                await asyncio.sleep(PAUSE_SECONDS)

    def _wish(self, writer: Writer, rng: random.Random) -> dict[str, Any]:
        if rng.random() < 0.4:
            return slot("2038-04-01", rng.choice(HOURS), rng.choice(CONTENDED_SEATS))
        place, writer.unique = writer.unique, writer.unique + 1
        hour, day = place % len(HOURS), place // len(HOURS)
        seat = f"A{FIRST_UNIQUE_SEAT + writer.number % (SEATS - FIRST_UNIQUE_SEAT + 1)}"
        return slot(f"{2038 + day // 336}-{1 + day // 28 % 12:02}-{1 + day % 28:02}", HOURS[hour], seat)

    async def read(self, node: NodeProcess) -> None:
        """Until stopped, send linearizable reads to the node whenever it is running, and count the successful ones."""
        raw = self.writers[0].raw
        while not self._stop.is_set():
            if node.running:
                try:
                    response = await raw.get(node, "/history?limit=5")
                    assert response.status in {200, 503}, response
                    self.ends[f"read {node.id}"] += response.status == 200
                except aiohttp.ClientError, TimeoutError, OSError:
                    self.ends["read cut off"] += 1
            await asyncio.sleep(PAUSE_SECONDS)

    def follow(self, node: NodeProcess) -> None:
        """Start a reader for an additional node."""
        assert self._tasks is not None
        self._tasks.create_task(self.read(node))

    def stop(self) -> None:
        """Signal the writers and readers to stop after their current request."""
        self._stop.set()

    async def check(self) -> None:
        """Assert that every node has exactly the acknowledged bookings and no double booking.

        Also replay a sample of the idempotency keys, which must return their original responses.
        """
        await self.cluster.wait_until_equal()
        nodes = list(self.cluster)
        for node in nodes:
            held: Counter[tuple[str, str, str]] = Counter()
            for writer in self.writers:
                kept = await writer.raw.all_bookings(node, stale=True)
                assert {booking["id"]: booking["status"] for booking in kept} == writer.bookings, node.id
                assert len(kept) == len(writer.bookings), f"{node.id}: a key was executed twice"
                held.update(
                    (booking["space_id"], booking["seat_id"], booking["starts_at"])
                    for booking in kept
                    if booking["status"] == "confirmed"
                )
            assert not [place for place, count in held.items() if count > 1], f"{node.id}: a seat is doubled"
        rng = random.Random(self._seed)
        answered = [(writer, *answer) for writer in self.writers for answer in writer.answers]
        for writer, path, key, body, response in rng.sample(answered, min(REPLAYED_KEYS, len(answered))):
            again = await writer.raw.post(rng.choice(nodes), path, body, key=key)
            assert _stored_part(again) == _stored_part(response), key
        for writer in self.writers:
            for booking_id in rng.sample(sorted(writer.bookings), min(5, len(writer.bookings))):
                for node in nodes:
                    one = await writer.raw.get(node, f"/api/v1/bookings/{booking_id}?consistency=stale")
                    assert (one.status, one.body["status"]) == (200, writer.bookings[booking_id])


def _stored_part(response: RawResponse) -> tuple[int, dict[str, Any], int]:
    """Return what a repeated key must get again. A refusal's `own_booking_id` shows its present value."""
    body = {name: value for name, value in response.body.items() if name != "own_booking_id"}
    return response.status, body, response.index


@asynccontextmanager
async def under_load(cluster: ProcessCluster, writers: int, seed: int) -> AsyncIterator[Load]:
    """Run `writers` concurrent writers during the `with` block, then stop them and verify every response that they received.

    An error in any writer cancels the block immediately.
    """
    rng = random.Random(seed)
    people = []
    for number in range(writers):
        raw = await Raw(cluster.session).sign_in(list(cluster), f"writer{number}", rng=rng)
        people.append(Writer(number, raw))
    load = Load(cluster, people, seed)
    async with asyncio.TaskGroup() as tasks:
        for writer in people:
            tasks.create_task(load.write(writer))
        load._tasks = tasks
        for node in cluster:
            load.follow(node)
        try:
            yield load
        finally:
            load.stop()
    print(f"answers: {dict(load.ends)}")
    await load.check()
