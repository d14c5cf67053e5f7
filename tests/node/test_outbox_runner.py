"""Tests of `OutboxRunner` on an event loop: attempts time out, transport errors are survived, and a deposed leader closes its transports."""

import asyncio
import contextlib
import random

import pytest

from deskraft.node.delivery import runner as outbox_runner
from deskraft.node.delivery.runner import OutboxRunner
from deskraft.node.delivery.transports import Delivered, Delivery, Result
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from scripts.tools.members.outbox_world import book, only_bookings, with_hooks
from tests.node.support.fakes import FakeOutboxHost

SOON_SECONDS = 20.0


class FakeTransport:
    """A transport that hangs on the first attempt, raises on the second and delivers from the third on."""

    def __init__(self) -> None:
        self.attempts = 0
        self.closed = 0
        self.taken: list[tuple[int, int]] = []
        self.wants = only_bookings

    async def deliver(self, delivery: Delivery) -> Result:
        self.attempts += 1
        if self.attempts == 1:
            await asyncio.Event().wait()
        if self.attempts == 2:
            raise RuntimeError("broken")
        self.taken.append(delivery.place)
        return Delivered()

    async def close(self) -> None:
        self.closed += 1


async def test_hung_and_failed_deliveries_are_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(outbox_runner, "DELIVERY_SECONDS", 0.05)
    monkeypatch.setattr(outbox_runner, "POLL_SECONDS", 0.01)
    world = with_hooks("hook")
    places = [book(world), book(world)]
    ground, transport = FakeOutboxHost(world), FakeTransport()
    task = asyncio.create_task(OutboxRunner(ground, {"webhook": transport}, "demo", random.Random(1)).run())
    try:
        async with asyncio.timeout(SOON_SECONDS):
            while len(transport.taken) < 2:
                world.now_ms += 1_000
                await asyncio.sleep(0.01)
            ground.is_active_leader = False
            while not transport.closed:  # noqa: ASYNC110 - Poll, because the runner has no event to wait on.
                await asyncio.sleep(0.01)
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task
    assert sorted(transport.taken) == places
    assert transport.attempts == 4


async def test_outbox_restarts_after_unexpected_exception(monkeypatch: pytest.MonkeyPatch) -> None:
    """The command that advances a cursor raises unexpectedly. The outbox restarts and resumes from the replicated cursor."""
    monkeypatch.setattr(outbox_runner, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(outbox_runner, "BEGIN_ANEW_SECONDS", 0.01)
    world = with_hooks("hook")
    places = [book(world), book(world)]

    class Defective(FakeOutboxHost):
        failed = False

        async def execute(self, command: Command, **arguments: object) -> Outcome:
            if not self.failed:
                self.failed = True
                raise ValueError("over the limit")
            return await super().execute(command, **arguments)

    ground, transport = Defective(world), FakeTransport()
    transport.attempts = 2  # Skip the transport's two failing attempts.
    runner = OutboxRunner(ground, {"webhook": transport}, "demo", random.Random(1))
    task = asyncio.create_task(runner.run())
    try:
        async with asyncio.timeout(SOON_SECONDS):
            while world.state.outbox.sinks["hook"].cursor < places[-1]:
                world.now_ms += 1_000
                await asyncio.sleep(0.01)
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task
    assert ground.failed
    assert set(transport.taken) == set(places)


async def test_webhook_backlog_is_delivered_without_waiting_for_further_turns(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    # The first turn asks for a read index, and the second starts one delivery. No third turn comes.
    pauses = iter((0.01, 3_600))
    monkeypatch.setattr(outbox_runner, "until_next", lambda _: next(pauses))
    world = with_hooks("hook")
    places = [book(world) for _ in range(30)]
    transport = FakeTransport()
    transport.attempts = 2  # Skip the transport's two failing attempts.
    task = asyncio.create_task(
        OutboxRunner(FakeOutboxHost(world), {"webhook": transport}, "demo", random.Random(1)).run()
    )
    try:
        async with asyncio.timeout(SOON_SECONDS):
            while len(transport.taken) < len(places):  # noqa: ASYNC110 - The runner has no event to wait on.
                await asyncio.sleep(0.01)
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
    assert transport.taken == places
