"""Runs the outbox on a member: tasks, timeouts and commands. Scheduling is in `node/delivery/outbox.py`.

A bug here or in a transport must not stop a node that takes bookings. The error is logged, running attempts are cancelled, and
the outbox restarts from the replicated cursors.
"""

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
from deskraft.node.delivery.outbox import Abandon, Confirm, Deliver, Execute, Outbox
from deskraft.node.delivery.sink_scheduler import Wants
from deskraft.node.delivery.transports import (
    DELIVERY_SECONDS,
    Delivered,
    LimitedTransport,
    Result,
    Retry,
    SinkTransport,
)
from deskraft.node.replica import LeaderHost, OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.statemachine.delivery.notifications.rules import is_urgent
from deskraft.statemachine.delivery.sinks.model import SinkKind
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command, Event

log = logging.getLogger("deskraft.outbox")

# The interval between two outbox turns, which determines the delay from a booking to its email.
POLL_SECONDS = 0.05
COMMAND_SECONDS = 2.0
BEGIN_ANEW_SECONDS = 5.0  # The delay before the outbox restarts after a bug.
# The minimum interval between two log messages about the same sink's missed events.
WARN_MISSED_SECONDS = 60.0
# The idempotency scope of outbox commands, whose outcomes are cached for only a few seconds.
SCOPE = "outbox:"


class OutboxHost(LeaderHost, Protocol):
    """The part of a member's interface that the outbox uses."""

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
        """Submit a command to the log and return its outcome; see `node.replica.Replica`."""
        ...


class OutboxRunner:
    """Performs the actions of an `Outbox` as asyncio tasks. `run` continues until it is cancelled."""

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
        self._timed = timed  # Called with the latency of each delivery, in seconds since its event.
        self._host = host
        self._transports = transports
        self._cluster = cluster
        self._rng = rng
        self.outbox = self._new_outbox()
        self._tasks: set[asyncio.Task[None]] = set()
        # By sink id: the last logged count of missed events, and when it was logged.
        self._missed: dict[str, tuple[int, float]] = {}
        self._defect: BaseException | None = None  # The unhandled exception of a background task, if any.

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
        """Return this node's transport for a kind of sink, or None if none is configured."""
        return self._transports.get(kind)

    def replace(self, transports: Mapping[SinkKind, SinkTransport]) -> None:
        """Switch to new transports. Running attempts finish on the old ones, which are closed afterwards."""
        old, self._transports = self._transports, transports
        self.outbox.wants = self._wants()
        self.outbox.max_in_flight = self._max_in_flight()
        self._spawn(_close_after_use(old))

    def _render(self, place: EventPosition, event: Event) -> Data:
        public_event = to_public_event(event)
        return cloud_event(self._cluster, place, public_event, public_event)

    async def run(self) -> None:
        """Run outbox turns until cancelled, restarting the outbox after any unexpected exception."""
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
        # Poll faster if cluster.yml configures a sink, which misses all events until it is opened. A webhook has a cursor from
        # its creation.
        return 20 * POLL_SECONDS if self._transports.keys() <= {"webhook"} else 4 * POLL_SECONDS

    async def _turn(self) -> None:
        if self._defect is not None:
            # Restart the outbox, which would otherwise wait forever for the failed task's result.
            raise self._defect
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
        host = self._host
        if isinstance(result, Delivered) and host.is_active_leader:
            for next_action in self.outbox.refill(sink.id, host.state, host.now_ms(), time.monotonic()):
                self._spawn(self._deliver(next_action, self._transports[sink.kind]))

    async def _execute(self, action: Execute) -> None:
        succeeded = False
        try:
            outcome = await self._host.execute(
                action.command,
                scope=SCOPE,
                key=None,
                fingerprint=b"",
                session_id="",
                timeout_seconds=COMMAND_SECONDS,
            )
            succeeded = outcome.ok
            if outcome.code == "malformed":
                log.error("a delivery record of %s cannot be read: this is a bug", action.sink_id)
        except UnavailableError, OutcomeUnknownError, OverloadedError:
            succeeded = False  # If the command was applied after all, the scheduler sees that in the state.
        self.outbox.executed(action.sink_id, succeeded, time.monotonic())

    async def _confirm(self) -> None:
        index: int | None = None
        with contextlib.suppress(UnavailableError):  # On failure, the next turn requests a read index again.
            index = await self._host.read_index(COMMAND_SECONDS)
        self.outbox.confirmed(index)

    def _warn_of_missed_events(self) -> None:
        """Log an error when an active sink has missed events because they were evicted from the feed."""
        now = time.monotonic()
        for sink in self._host.state.outbox.sinks.values():
            missed, warned_at = self._missed.get(sink.id, (sink.missed, float("-inf")))
            if sink.missed > missed and sink.state == "active" and now - warned_at > WARN_MISSED_SECONDS:
                log.error("sink %s is too far behind: %d events were not delivered", sink.id, sink.missed)
                missed, warned_at = sink.missed, now
            self._missed[sink.id] = (missed, warned_at)

    async def _let_go(self) -> None:
        """Cancel all running tasks and close the transports' connections."""
        tasks = list(self._tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await _close(self._transports)


def _attempt_seconds(transport: SinkTransport) -> float:
    # `isinstance` with the protocol `LimitedTransport` would add a tenth to the cost of a webhook request.
    return getattr(transport, "attempt_seconds", DELIVERY_SECONDS)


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
