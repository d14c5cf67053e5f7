"""The leader's outbox: delivers events to every sink. Decisions only; `node/delivery/runner.py` executes them.

**Nothing early, nothing that did not happen.** Only events of applied entries are delivered, and only up to a *read index* that a majority
has confirmed for this leader (`Confirm`): so what is delivered is committed, durable on this node as well (the read index passes the gate
of `node/pipeline.py`), and a partitioned leader delivers nothing.

**Nothing lost.** Durable progress is in the replicated state; each sink's `SinkScheduler` (`node/delivery/sink_scheduler.py`) holds later
progress and drops it on loss of leadership. The next leader resumes from the cursors and may redeliver the last few events.

**Nobody waits for it.** Deliveries take no lock and no command of anybody; a settlement is one command like those of clients, at most one
for each sink at a time. A sink that fails, hangs or is away costs its own attempts and nothing else.

The owner calls `turn` regularly and performs the actions that it returns; how they ended comes back through `delivered`, `executed` and
`confirmed`. The simulation drives this same class (`scripts/tools/simulator/outbox.py`).
"""

from __future__ import annotations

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
from deskraft.node.delivery.sink_scheduler import AWAY_CAP_SECONDS, Flight, IsUrgent, SinkScheduler
from deskraft.node.delivery.transports import Delivery, Result
from deskraft.statemachine.delivery.notifications.model import AnnounceReports
from deskraft.statemachine.delivery.sinks.model import OpenSink, Sink, SinkKind
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.protocol import Command, Event
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE

# Before a command of the outbox that did not succeed is followed by another one of its sink.
FAILED_COMMAND_SECONDS = 0.5
OPENED_BY_THE_LEADER: tuple[SinkKind, ...] = ("mail", "broker", "push", *SECURITY_KINDS)  # by cluster.yml
REPORTS = "reports"  # instead of a sink, for the command that is about none
REPORTS_SINCE = 2  # the version
FROM_BEGINNING = frozenset({"broker", *SECURITY_KINDS})  # these are copies; old mails are of no use

Wants = Callable[[Sink, EventPosition, Event, State], bool]
Render = Callable[[EventPosition, Event], Mapping[str, Any]]


@dataclass(frozen=True)
class Deliver:
    """Action: make one attempt, and call `delivered`."""

    flight: Flight
    delivery: Delivery


@dataclass(frozen=True)
class Execute:
    """Action: have a command carried out, and call `executed`."""

    sink_id: str
    command: Command


@dataclass(frozen=True)
class Confirm:
    """Action: ask for a read index, and call `confirmed`."""


@dataclass(frozen=True)
class Abandon:
    """Action: this node leads no more: end all attempts; nobody wants to know how."""


Action = Deliver | Execute | Confirm | Abandon


class Outbox:
    """See the module. `wants` are the kinds of sinks that this node can deliver to."""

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
        self._through = 0  # the highest read index confirmed
        self._confirming = False
        self._month = 0  # for which no reports remain to be sent
        # by sink: until when no other command is made; infinity: one is under way
        self._executing: dict[str, float] = {}
        self.max_in_flight: dict[SinkKind, int] = {}  # for the kinds that have a limit of their own
        self.is_urgent: dict[SinkKind, IsUrgent] = {}  # for the kinds of which some events go first

    def turn(self, leads: bool, state: State, now_ms: int, now: float) -> list[Action]:
        """Return the actions that are due. `leads`: this node leads and has applied an entry of its own term; `now` in seconds."""
        if not leads or not state.bootstrapped:
            return self._step_down()
        self.leading = True
        actions: list[Action] = []
        last = state.feed.last
        if state.outbox.sinks and last is not None and last[0] > self._through and not self._confirming:
            self._confirming = True
            actions.append(Confirm())
        for kind in OPENED_BY_THE_LEADER:
            is_known = state.version >= SINCE.get(kind, 1)
            if (
                kind in self.wants
                and kind not in state.outbox.sinks
                and is_known
                and self._may_execute(kind, now)
            ):
                actions.append(self._execute(kind, OpenSink(kind, kind, kind in FROM_BEGINNING)))
        actions += self._reports(state, month_at(now_ms), now)
        for sink_id in [each for each in self.dispatches if each not in state.outbox.sinks]:
            del self.dispatches[sink_id]
        for sink in state.outbox.sinks.values():
            wants = self.wants.get(sink.kind)
            if wants is not None:
                actions += self._work(
                    sink, has_record if is_security_sink(sink) else wants, state, now_ms, now
                )
        return actions

    def _reports(self, state: State, month: int, now: float) -> list[Action]:
        """Trigger the reports for a month that has ended since the last tick."""
        if month == self._month or state.version < REPORTS_SINCE or not self._may_execute(REPORTS, now):
            return []
        if any(0 < each.report_month < month for each in state.notifications.settings.values()):
            return [self._execute(REPORTS, AnnounceReports(month))]
        self._month = month
        return []

    def _work(self, sink: Sink, wants: Wants, state: State, now_ms: int, now: float) -> list[Action]:
        dispatch = self.dispatches.get(sink.id)
        if dispatch is None:
            dispatch = self.dispatches[sink.id] = SinkScheduler(sink, self._rng, self._away_cap_seconds)
        actions: list[Action] = [
            Deliver(
                flight,
                Delivery(
                    sink,
                    flight.place,
                    flight.event,
                    self._cloud(sink, flight, state),
                    flight.attempt,
                    now_ms,
                    state,
                ),
            )
            for flight in dispatch.tick(
                state,
                self._through,
                wants,
                now_ms,
                now,
                self.max_in_flight.get(sink.kind),
                self.is_urgent.get(sink.kind),
            )
        ]
        if self._may_execute(sink.id, now):
            settlement = dispatch.settlement(state, now_ms)
            if settlement is not None:
                actions.append(self._execute(sink.id, settlement))
        return actions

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

    # --- how actions ended ----------------------------------------------------------------------------------

    def delivered(self, flight: Flight, result: Result, now: float) -> None:
        """An attempt has ended."""
        dispatch = self.dispatches.get(flight.sink_id)
        if dispatch is not None:
            dispatch.ended(flight, result, now)

    def executed(self, sink_id: str, good: bool, now: float) -> None:
        """A command has ended; `good`: it was carried out."""
        if sink_id in self._executing:
            self._executing[sink_id] = now if good else now + FAILED_COMMAND_SECONDS
        dispatch = self.dispatches.get(sink_id)
        if dispatch is not None:
            dispatch.settled()

    def confirmed(self, index: int | None) -> None:
        """A read index, or None: nobody confirmed that this node leads."""
        if self._confirming:
            self._confirming = False
            if index is not None:
                self._through = max(self._through, index)
