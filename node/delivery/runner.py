"""Runs the outbox on a member: tasks, timeouts, commands. Scheduling is in `node/delivery/outbox.py`.

A defect in here or in a transport must not end a node that takes bookings: it is logged, what was under way is given up, and the outbox
begins anew from the replicated cursors.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import logging
import random
import time
from collections.abc import Callable, Coroutine, Mapping
from typing import Protocol

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.delivery.cloudevents import Data, cloud_event, to_public_event
from deskraft.node.delivery.outbox import Abandon, Confirm, Deliver, Execute, Outbox, Wants
from deskraft.node.delivery.transports import (
    DELIVERY_SECONDS,
    Delivered,
    LimitedTransport,
    Result,
    Retry,
    SinkTransport,
)
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.statemachine.delivery.notifications.rules import is_urgent
from deskraft.statemachine.delivery.sinks.model import SinkKind
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command, Event
from deskraft.statemachine.state import State

log = logging.getLogger("deskraft.outbox")

POLL_SECONDS = 0.05  # between two turns: the least time from a booking to its mail
COMMAND_SECONDS = 2.0
BEGIN_ANEW_SECONDS = 5.0  # after a defect
WARN_MISSED_SECONDS = 60.0  # between two lines about the same sink
SCOPE = "outbox:"  # under which the outcomes of its commands are remembered, for seconds


class OutboxHost(Protocol):
    """The part of a member that the outbox uses: a member."""

    @property
    def state(self) -> State:
        """See `node.replica.Replica`."""
        ...

    @property
    def is_active_leader(self) -> bool:
        """Whether this member leads, has applied an entry of its own term and is not about to hand over."""
        ...

    def now_ms(self) -> int:
        """See `node.replica.Replica`."""
        ...

    async def execute(
        self,
        command: Command,
        *,
        scope: str,
        key: str | None,
        fingerprint: bytes,
        session_id: str,
        timeout_seconds: float,
    ) -> Outcome:
        """See `node.replica.Replica`."""
        ...

    async def read_index(self, timeout_seconds: float) -> int:
        """See `node.replica.Replica`."""
        ...


class OutboxRunner:
    """See the module. `run` continues until it is cancelled."""

    def __init__(
        self,
        host: OutboxHost,
        transports: Mapping[SinkKind, SinkTransport],
        cluster: str,
        rng: random.Random,
        timed: Callable[[float], None] = lambda _: None,
        archive: ArchiveReader | None = None,
    ) -> None:
        self._archive = archive
        self._timed = timed  # gets the seconds from each event to its delivery
        self._host = host
        self._transports = transports
        self._cluster = cluster
        self._rng = rng
        self.outbox = self._new_outbox()
        self._tasks: set[asyncio.Task[None]] = set()
        self._missed: dict[str, tuple[int, float]] = {}  # by sink: count reported, and when
        self._defect: BaseException | None = None  # what a task has died of

    def _new_outbox(self) -> Outbox:
        outbox = Outbox(self._wants(), self._render, self._rng)
        outbox.max_in_flight = self._max_in_flight()
        outbox.is_urgent["mail"] = is_urgent
        return outbox

    def _max_in_flight(self) -> dict[SinkKind, int]:
        return {
            kind: transport.max_in_flight
            for kind, transport in self._transports.items()
            if isinstance(transport, LimitedTransport)
        }

    def _wants(self) -> dict[SinkKind, Wants]:
        return {kind: transport.wants for kind, transport in self._transports.items()}

    def transport(self, kind: SinkKind) -> SinkTransport | None:
        """This node's transport for a kind of sink, if it is configured."""
        return self._transports.get(kind)

    def replace(self, transports: Mapping[SinkKind, SinkTransport]) -> None:
        """Deliver by these from now on. Attempts that are under way end as they began."""
        old, self._transports = self._transports, transports
        self.outbox.wants = self._wants()
        self.outbox.max_in_flight = self._max_in_flight()
        self._spawn(_close_after_use(old))

    def _render(self, place: EventPosition, event: Event) -> Data:
        public_event = to_public_event(event)
        return cloud_event(self._cluster, place, public_event, public_event)

    async def run(self) -> None:
        """Take turns until cancelled."""
        try:
            while True:
                try:
                    await self._turn()
                except Exception:
                    log.exception("the outbox restarts: this is a bug")
                    await self._let_go()
                    self._defect = None
                    self.outbox = self._new_outbox()
                    await asyncio.sleep(BEGIN_ANEW_SECONDS)
                await asyncio.sleep(until_next(self._poll_seconds()))
        finally:
            await self._let_go()

    def _poll_seconds(self) -> float:
        if self._host.state.outbox.sinks:
            return POLL_SECONDS if self.outbox.leading else 4 * POLL_SECONDS
        # A sink of cluster.yml misses the events before it is opened. A webhook has its place from its creation.
        return 20 * POLL_SECONDS if self._transports.keys() <= {"webhook"} else 4 * POLL_SECONDS

    async def _turn(self) -> None:
        if self._defect is not None:
            raise self._defect  # what the task was about would be waited for without end
        host = self._host
        for action in self.outbox.turn(host.is_active_leader, host.state, host.now_ms(), time.monotonic()):
            match action:
                case Deliver():
                    self._spawn(self._deliver(action, self._transports[action.delivery.sink.kind]))
                case Execute():
                    self._spawn(self._execute(action))
                case Confirm():
                    self._spawn(self._confirm())
                case Abandon():
                    await self._let_go()
        if self.outbox.leading:
            self._warn_of_missed_events()

    def _spawn(self, coroutine: Coroutine[object, object, None]) -> None:
        task = asyncio.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._task_done)

    def _task_done(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            self._defect = error

    async def _deliver(self, action: Deliver, transport: SinkTransport) -> None:
        sink, flight = action.delivery.sink, action.flight
        seconds = _attempt_seconds(transport)
        result: Result
        try:
            async with asyncio.timeout(seconds):
                result = await transport.deliver(dataclasses.replace(action.delivery, archive=self._archive))
        except TimeoutError:
            result = Retry(f"no end within {seconds:g} s")
        except Exception as error:
            log.exception("the transport of %s failed on event %s", sink.id, action.delivery.event_id)
            result = Retry(f"this node failed: {type(error).__name__}")
        if isinstance(result, Delivered):
            self._timed(max(0, self._host.now_ms() - action.delivery.event.at_ms) / 1000)
        self.outbox.delivered(flight, result, time.monotonic())

    async def _execute(self, action: Execute) -> None:
        good = False
        try:
            outcome = await self._host.execute(
                action.command,
                scope=SCOPE,
                key=None,
                fingerprint=b"",
                session_id="",
                timeout_seconds=COMMAND_SECONDS,
            )
            good = outcome.ok
            if outcome.code == "malformed":
                log.error("a delivery record of %s cannot be read: this is a bug", action.sink_id)
        except (UnavailableError, OutcomeUnknownError, OverloadedError):
            good = False  # the state will show what has become of it
        self.outbox.executed(action.sink_id, good, time.monotonic())

    async def _confirm(self) -> None:
        index: int | None = None
        with contextlib.suppress(UnavailableError):  # asked again with the next turn
            index = await self._host.read_index(COMMAND_SECONDS)
        self.outbox.confirmed(index)

    def _warn_of_missed_events(self) -> None:
        """A line in the log of the leader when a sink has fallen out of the kept feed."""
        now = time.monotonic()
        for sink in self._host.state.outbox.sinks.values():
            missed, warned_at = self._missed.get(sink.id, (sink.missed, float("-inf")))
            if sink.missed > missed and sink.state == "active" and now - warned_at > WARN_MISSED_SECONDS:
                log.error("sink %s is too far behind: %d events were not delivered", sink.id, sink.missed)
                missed, warned_at = sink.missed, now
            self._missed[sink.id] = (missed, warned_at)

    async def _let_go(self) -> None:
        """End all attempts, and let the transports' connections go."""
        tasks = list(self._tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await _close(self._transports)


def _attempt_seconds(transport: SinkTransport) -> float:
    return transport.attempt_seconds if isinstance(transport, LimitedTransport) else DELIVERY_SECONDS


async def _close_after_use(transports: Mapping[SinkKind, SinkTransport]) -> None:
    try:
        await asyncio.sleep(max(map(_attempt_seconds, transports.values()), default=0))
    finally:
        await _close(transports)


async def _close(transports: Mapping[SinkKind, SinkTransport]) -> None:
    for kind, transport in transports.items():
        try:
            await transport.close()
        except Exception:
            log.exception("the connections of the transport for %s could not be closed", kind)
