"""The leader's outbox, which delivers events to every sink. This module only decides; `node/delivery/runner.py` performs the I/O.

**Only committed events are delivered.** Events come from applied entries, up to a *read index* that a majority has confirmed
for this leader (`Confirm`). Every delivered event is therefore committed and also durable on this node (the read index passes
the hold-back queue of `node/pipeline.py`), and a partitioned leader delivers nothing.

**No event is lost.** Durable progress is in the replicated state. Each sink's `SinkScheduler`
(`node/delivery/sink_scheduler.py`) holds newer progress in memory and discards it on loss of leadership. The next leader
resumes from the cursors and may redeliver the last few events.

**Delivery blocks nothing else.** Deliveries hold no lock and delay no client command. A settlement, which records progress, is
an ordinary command, at most one per sink at a time. A sink that fails, hangs or is unreachable affects only its own attempts.

The caller invokes `turn` regularly, performs the returned actions, and reports their results through `delivered`, `executed`
and `confirmed`. The simulator drives this same class (`scripts/tools/simulator/outbox.py`).
"""

import random
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from deskraft.node.delivery.mail.monthly_report import month_at
from deskraft.node.delivery.security_stream import (
    SECURITY_KINDS,
    has_record,
    is_security_sink,
    security_event,
)
from deskraft.node.delivery.sink_scheduler import AWAY_CAP_SECONDS, Flight, IsUrgent, SinkScheduler, Wants
from deskraft.node.delivery.transports import Delivery, Result
from deskraft.statemachine.delivery.notifications.model import AnnounceReports
from deskraft.statemachine.delivery.sinks.model import OpenSink, Sink, SinkKind
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.protocol import Command, Event
from deskraft.statemachine.state import State

# The delay after a failed outbox command before the next command for the same sink.
FAILED_COMMAND_SECONDS = 0.5
# The leader opens these sinks itself if cluster.yml configures them.
OPENED_BY_THE_LEADER: tuple[SinkKind, ...] = ("mail", "broker", "push", *SECURITY_KINDS)
REPORTS = "reports"  # A pseudo sink id for the monthly report command, which belongs to no sink.
REPORTS_SINCE = 2  # The first rules version that supports monthly reports.
# New sinks of these kinds copy the feed from its beginning. Others start at its end, since old emails are useless.
FROM_BEGINNING = frozenset({"broker", *SECURITY_KINDS})
# These deliveries start only at a turn. Each costs the leader far more than a booking, and a person sees every duplicate that a
# failover causes.
PACED_BY_TURNS = frozenset({"mail", "push"})

Render = Callable[[EventPosition, Event], Mapping[str, Any]]


@dataclass(frozen=True)
class Deliver:
    """Action: make one delivery attempt, then call `Outbox.delivered`."""

    flight: Flight
    delivery: Delivery


@dataclass(frozen=True)
class Execute:
    """Action: submit a command to the log, then call `Outbox.executed`."""

    sink_id: str
    command: Command


@dataclass(frozen=True)
class Confirm:
    """Action: request a read index, then call `Outbox.confirmed`."""


@dataclass(frozen=True)
class Abandon:
    """Action: cancel all running attempts without reporting their results, because this node is no longer the leader."""


Action = Deliver | Execute | Confirm | Abandon


def opening_command(kind: SinkKind) -> OpenSink:
    """Return the command with which the leader opens a sink that cluster.yml configures."""
    return OpenSink(kind, kind, kind in FROM_BEGINNING)


class Outbox:
    """Decides which deliveries and commands are due on the leader. `wants` has an event filter for each kind of sink that this
    node can deliver to.
    """

    def __init__(
        self,
        wants: Mapping[SinkKind, Wants],
        render: Render,
        rng: random.Random,
        away_cap_seconds: float = AWAY_CAP_SECONDS,
    ) -> None:
        self.wants = wants
        self._render = render
        self._rng = rng
        self._away_cap_seconds = away_cap_seconds
        self.leading = False
        self.dispatches: dict[str, SinkScheduler] = {}
        self._through = 0  # The highest confirmed read index.
        self._confirming = False
        self._month = 0  # The month for which all due reports have been announced.
        # By sink id: the earliest time for the next command, or infinity while a command is in flight.
        self._executing: dict[str, float] = {}
        # Concurrency limits for the sink kinds that override the default.
        self.max_in_flight: dict[SinkKind, int] = {}
        # Priority predicates for the sink kinds that deliver some events first.
        self.is_urgent: dict[SinkKind, IsUrgent] = {}

    def turn(self, leads: bool, state: State, now_ms: int, now: float) -> list[Action]:
        """Return the actions that are due.

        `leads` means that this node is the leader and has applied an entry of its own term. `now` is in seconds.
        """
        if not leads or not state.bootstrapped:
            return self._step_down()
        self.leading = True
        actions: list[Action] = []
        last = state.feed.last
        if state.outbox.sinks and last is not None and last[0] > self._through and not self._confirming:
            self._confirming = True
            actions.append(Confirm())
        for kind in OPENED_BY_THE_LEADER:
            if kind in self.wants and kind not in state.outbox.sinks and self._may_execute(kind, now):
                actions.append(self._execute(kind, opening_command(kind)))
        actions += self._reports(state, month_at(now_ms), now)
        for sink_id in self.dispatches.keys() - state.outbox.sinks.keys():
            del self.dispatches[sink_id]
        for sink in state.outbox.sinks.values():
            if sink.kind in self.wants:
                actions += self._deliveries(sink, state, now_ms, now)
                actions += self._settlement(sink, state, now_ms, now)
        return actions

    def refill(self, sink_id: str, state: State, now_ms: int, now: float) -> list[Deliver]:
        """Return the deliveries that may start between two turns, because one of the sink's attempts has ended."""
        sink = state.outbox.sinks.get(sink_id)
        if sink is None or not self.leading:
            return []
        if sink.kind not in self.wants or sink.kind in PACED_BY_TURNS:
            return []
        return self._deliveries(sink, state, now_ms, now)

    def _reports(self, state: State, month: int, now: float) -> list[Action]:
        """Return the command that announces monthly reports, if a month has ended and a subscriber's report is due."""
        if month == self._month or state.version < REPORTS_SINCE or not self._may_execute(REPORTS, now):
            return []
        if any(0 < settings.report_month < month for settings in state.notifications.settings.values()):
            return [self._execute(REPORTS, AnnounceReports(month))]
        self._month = month
        return []

    def _deliveries(self, sink: Sink, state: State, now_ms: int, now: float) -> list[Deliver]:
        dispatch = self.dispatches.get(sink.id)
        if dispatch is None:
            dispatch = self.dispatches[sink.id] = SinkScheduler(sink, self._rng, self._away_cap_seconds)
        flights = dispatch.tick(
            state,
            self._through,
            has_record if is_security_sink(sink) else self.wants[sink.kind],
            now_ms,
            now,
            self.max_in_flight.get(sink.kind),
            self.is_urgent.get(sink.kind),
        )
        actions = []
        for flight in flights:
            cloud = self._cloud(sink, flight, state)
            delivery = Delivery(sink, flight.place, flight.event, cloud, flight.attempt, now_ms, state)
            actions.append(Deliver(flight, delivery))
        return actions

    def _settlement(self, sink: Sink, state: State, now_ms: int, now: float) -> list[Execute]:
        if not self._may_execute(sink.id, now):
            return []
        settlement = self.dispatches[sink.id].settlement(state, now_ms)
        return [] if settlement is None else [self._execute(sink.id, settlement)]

    def _cloud(self, sink: Sink, flight: Flight, state: State) -> Mapping[str, Any]:
        cloud = self._render(flight.place, flight.event)
        return security_event(cloud, flight.place, state) if is_security_sink(sink) else cloud

    def _step_down(self) -> list[Action]:
        if not self.leading:
            return []
        self.leading = False
        self.dispatches.clear()
        self._executing.clear()
        self._through = 0
        self._month = 0
        self._confirming = False
        return [Abandon()]

    def _may_execute(self, sink_id: str, now: float) -> bool:
        return self._executing.get(sink_id, float("-inf")) <= now

    def _execute(self, sink_id: str, command: Command) -> Execute:
        self._executing[sink_id] = float("inf")
        return Execute(sink_id, command)

    # --- results of actions ---------------------------------------------------------------------------------

    def delivered(self, flight: Flight, result: Result, now: float) -> None:
        """Record the result of a delivery attempt."""
        dispatch = self.dispatches.get(flight.sink_id)
        if dispatch is not None:
            dispatch.ended(flight, result, now)

    def executed(self, sink_id: str, good: bool, now: float) -> None:
        """Record that a sink's command has finished; `good` says whether it succeeded."""
        if sink_id in self._executing:
            self._executing[sink_id] = now if good else now + FAILED_COMMAND_SECONDS
        dispatch = self.dispatches.get(sink_id)
        if dispatch is not None:
            dispatch.settled()

    def confirmed(self, index: int | None) -> None:
        """Record the result of a `Confirm` action: the read index, or None if leadership could not be confirmed."""
        if self._confirming:
            self._confirming = False
            if index is not None:
                self._through = max(self._through, index)
