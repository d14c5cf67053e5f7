"""Helpers shared by the goal benchmarks. A violation aborts the benchmark with RuntimeError."""

import asyncio
import time
from collections.abc import Sequence
from typing import NamedTuple

from deskraft.statemachine.versions import VERSION
from scripts.tools.benchmarks import cases, people
from scripts.tools.benchmarks.load import Request
from scripts.tools.benchmarks.people import USERS, Requester
from scripts.tools.cluster.cluster import ProcessCluster

WAIT_SECONDS = 30.0
POLL_SECONDS = 0.05


def refuse(violations: list[str]) -> None:
    """Raise RuntimeError if `violations` is not empty."""
    if violations:
        raise RuntimeError("; ".join(violations[:5]))


async def world_on(nodes: ProcessCluster, users: int = USERS) -> cases.World:
    """Wait for the newest rules, log in `users` users, and return the shared benchmark state."""
    await nodes.wait_for_version(VERSION)
    return cases.World(await people.sign_in(nodes.addresses, users))


async def audit(nodes: ProcessCluster, world: cases.World) -> None:
    """Raise RuntimeError unless all nodes are alive and identical, and every confirmed booking reads back unchanged."""
    refuse(await people.audit(nodes, world.users, world.ledger))


class Answer(NamedTuple):
    """A timed response. `due` is the scheduled send time on `time.monotonic`, which all processes share; `seconds` is the
    latency from `due`.
    """

    due: float
    seconds: float
    status: int
    body: bytes


async def paced(address: tuple[str, int], requests: Sequence[Request], per_second: float) -> list[Answer]:
    """Send the requests at a fixed rate without waiting for earlier responses (open loop), and return the responses."""
    idle: list[Requester] = []

    async def one(request: Request, due: float) -> Answer:
        api_client = idle.pop() if idle else Requester(address)
        status, body = await asyncio.wait_for(api_client.raw(request.data), WAIT_SECONDS)
        idle.append(api_client)
        return Answer(due, time.monotonic() - due, status, body)

    began, tasks = time.monotonic(), []
    for number, request in enumerate(requests):
        due = began + number / per_second
        await asyncio.sleep(due - time.monotonic())
        tasks.append(asyncio.create_task(one(request, due)))
    answers = await asyncio.gather(*tasks)
    for requester in idle:
        requester.close()
    return answers


def check(world: cases.World, requests: Sequence[Request], answers: Sequence[Answer]) -> None:
    """Validate the responses and record their bookings in the ledger. Requests must be assigned to users round-robin."""
    for number, (request, (_, _, status, body)) in enumerate(zip(requests, answers, strict=True)):
        if status not in request.expected:
            raise RuntimeError(f"status {status}: {body[:200]!r}")
        if wrong := cases.Case(world).done(number % len(world.users), request, status, body):
            raise RuntimeError(wrong)
