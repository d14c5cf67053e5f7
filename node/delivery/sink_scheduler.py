"""Schedules one sink on the leader: which deliveries to attempt and what progress to record. No I/O; see `node/delivery/outbox.py`.

Durable progress is in the replicated state: the cursor, pending retries and dead letters
(`statemachine/delivery/sinks/rules.py`). The scheduler holds only the progress since the last settlement (the command that
records progress), and is bounded: at most MAX_AHEAD events read ahead of the cursor, and at most MAX_WIDTH attempts in flight.

**Order.** Events with the same subject are delivered in order: an event does not start while an earlier one is in flight, has
an unsettled failure, or awaits a retry. A dead letter unblocks later events of its subject only once it is recorded in the log;
otherwise a new leader could still deliver it after them.

**An unavailable sink** (`Retry.away`) is retried with exponential backoff, one event at a time. These attempts do not count
against the event, and only the start of the outage is recorded, so a sink can be down for days without adding log entries. A
sink that is reachable but fails gets fewer concurrent attempts, and its events are scheduled for retry individually.

**Retry times** are in log time, which stands still after a majority's clocks ran ahead and were corrected. So a retry is also
due once this leader has waited out its delay on the monotonic clock, or when the webhook's URL changes.

**Urgent events**, such as a code that its recipient is waiting for, start before all others, even earlier events of the same subject.

**Lazy cursor.** The cursor moves past events that the sink filters out with the next delivery, or after LAZY_EVENTS of them.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass
from math import inf

from deskraft.node.delivery.cloudevents import to_public_event
from deskraft.node.delivery.retry_share import KINDS_WITH_SHARES, RetryShare
from deskraft.node.delivery.transports import Delivered, PermanentFailure, Rejected, Result, Retry
from deskraft.node.delivery.urgent_lane import UrgentLane
from deskraft.statemachine import gates
from deskraft.statemachine.delivery.sinks.model import HoldBack, MoveToDeadLetter, Settle, Sink
from deskraft.statemachine.delivery.sinks.undelivered import PendingRetry
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.limits import MAX_HELD_EVENTS, MAX_SETTLED_ROWS, MAX_WHY_CHARS
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

# The maximum number of deliverable events read ahead of the cursor; reading pauses until the sink accepts some.
MAX_AHEAD = 256
MAX_EXAMINED = 2_000  # The maximum number of events examined in one turn.
MAX_WIDTH = 8  # The maximum number of concurrent attempts per sink.
MAX_ATTEMPTS = 12  # After this many failed attempts, which take about a day, an event becomes a dead letter.
RETRY_BASE_MS, RETRY_GROWTH, RETRY_CAP_MS = 5_000, 3, 6 * 3600 * 1000
AWAY_BASE_SECONDS, AWAY_CAP_SECONDS = 1.0, 60.0
# The range of the random factor on every backoff, so that sinks that failed together do not retry together.
JITTER = (0.8, 1.2)
LAZY_EVENTS = 2_000
OVER_SHARE = "not retried: too many events of this account failed, and others were waiting"

Wants = Callable[[Sink, EventPosition, Event, State], bool]
IsUrgent = Callable[[State, Event], bool]


@dataclass(frozen=True)
class Flight:
    """One attempt to deliver an event to a sink."""

    sink_id: str
    place: EventPosition
    event: Event
    subject: str
    attempt: int
    revision: str  # The sink's revision when the attempt started.


class SinkScheduler:
    """Schedules the deliveries of one sink. It is created when the node becomes leader, and discarded when the node loses leadership."""

    def __init__(self, sink: Sink, rng: random.Random, away_cap_seconds: float = AWAY_CAP_SECONDS) -> None:
        self.sink_id = sink.id
        self._rng = rng
        self._away_cap_seconds = away_cap_seconds
        self._sequence = sink.turn
        self._revision = sink.revision
        self._url = _url_of(sink)
        self._sent_to_old_url: set[EventPosition] = set()  # The attempts in flight when the URL changed.
        self._erasures = -1  # The feed's count of account erasures when events were last examined.
        self._examined = sink.cursor
        self._passed = 0  # The number of filtered-out events since the cursor last moved.
        # The deliverable events after the cursor, in order, each with its subject.
        self._ahead: dict[EventPosition, tuple[Event, str]] = {}
        self._flying: dict[EventPosition, Flight] = {}
        # The results of attempts that are not yet recorded in the log.
        self._results: dict[EventPosition, tuple[Flight, Result]] = {}
        # The positions in `_results` that the last settlement included.
        self._included: tuple[EventPosition, ...] = ()
        self._settling = False
        self._width = 1
        self._away = 0  # The number of consecutive times that the sink was unavailable.
        self._quiet_until = float("-inf")
        self._trouble = sink.why if sink.troubled_ms else ""
        self._gone = ""
        self._held_known: tuple[int, int] = (-1, -1)
        self._held_order: list[tuple[EventPosition, str]] = []
        # The monotonic time at which each pending retry is due, by its position and attempts so far.
        self._due_at: dict[tuple[EventPosition, int], float] = {}
        self._share = RetryShare()
        self._urgent = UrgentLane()

    @property
    def kept(self) -> int:
        """The number of events and results held in memory, which stays bounded however slow the sink is."""
        return len(self._ahead) + len(self._results)

    # --- choosing deliveries --------------------------------------------------------------------------------

    def tick(
        self,
        state: State,
        through: int,
        wants: Wants,
        now_ms: int,
        now: float,
        max_in_flight: int | None = None,
        is_urgent: IsUrgent | None = None,
    ) -> list[Flight]:
        """Return the deliveries to start now. Events of entries after `through`, the confirmed read index, are not considered yet."""
        sink = state.outbox.sinks[self.sink_id]
        # Erasing an account removes the user from events, which changes their subjects, so examine the feed again.
        if state.feed.erasures != self._erasures:
            self._erasures = state.feed.erasures
            self._ahead.clear()
            self._urgent = UrgentLane()
            self._examined, self._passed, self._held_known = sink.cursor, 0, (-1, -1)
        self._catch_up(sink, state.outbox.held[sink.id], now_ms, now)
        if sink.state != "active":
            return []
        self._examine(state, sink, through, wants)
        if _is_full(state, sink):
            self._share.look_ahead(
                state.feed, sink.cursor, through, lambda position, event: wants(sink, position, event, state)
            )
        if is_urgent is not None:
            self._urgent.look_ahead(
                state.feed,
                sink.cursor,
                through,
                lambda position, event: is_urgent(state, event) and wants(sink, position, event, state),
            )
        starting: list[Flight] = []
        if max_in_flight is not None:
            self._width = min(self._width, max_in_flight)
        if self._gone or now < self._quiet_until or len(self._flying) >= self._width:
            return starting
        busy = {flight.subject for flight in self._flying.values()}
        capacity = self._width - len(self._flying)
        self._choose_urgent(busy, starting, capacity)
        self._choose_held(state.outbox.held[sink.id], busy, now_ms, now, starting, capacity)
        for place, (event, subject) in self._ahead.items():
            if len(starting) >= capacity:
                break
            finished = self._results.get(place)
            if subject in busy or (finished is not None and isinstance(finished[1], Delivered)):
                continue
            # Block later events of this subject, after a failure until it is settled. Earlier events are not blocked.
            busy.add(subject)
            if finished is None and place not in self._flying:
                starting.append(Flight(self.sink_id, place, event, subject, 1, self._revision))
        self._flying.update({flight.place: flight for flight in starting})
        return starting

    def _choose_urgent(self, busy: set[str], starting: list[Flight], capacity: int) -> None:
        for place, event in self._urgent.events.items():
            if len(starting) >= capacity:
                return
            if place not in self._results and (subject := to_public_event(event).subject) not in busy:
                busy.add(subject)
                starting.append(Flight(self.sink_id, place, event, subject, 1, self._revision))

    def _choose_held(
        self,
        held: dict[EventPosition, PendingRetry],
        busy: set[str],
        now_ms: int,
        now: float,
        starting: list[Flight],
        capacity: int,
    ) -> None:
        """Add the first pending retry of each subject to `starting` if it is due, and mark its subject as `busy` to block later events."""
        for place, subject in self._held_order:
            finished = self._results.get(place)
            if subject in busy or (finished is not None and isinstance(finished[1], Delivered)):
                continue
            busy.add(subject)
            row = held[place]
            due = row.due_ms <= now_ms or self._due_at.get((place, row.attempts), inf) <= now
            if due and finished is None and place not in self._flying and len(starting) < capacity:
                flight = Flight(self.sink_id, place, row.event, subject, row.attempts + 1, self._revision)
                starting.append(flight)

    def _catch_up(self, sink: Sink, held: dict[EventPosition, PendingRetry], now_ms: int, now: float) -> None:
        """Drop the in-memory progress that the replicated state now includes."""
        # The sink was disabled or resumed, possibly both within one turn.
        if sink.revision != self._revision:
            self._revision, self._gone = sink.revision, ""
        if sink.turn != self._sequence:
            # A settlement was applied: this leader's or another's. In the second case this leader's will never apply, and its
            # events are retried.
            for place in self._included:
                self._results.pop(place, None)
            self._included = ()
            self._sequence = sink.turn
        if self._held_known != (sink.turn, len(held)):
            self._held_known = (sink.turn, len(held))
            self._held_order = [(place, to_public_event(held[place].event).subject) for place in sorted(held)]
            delays = {(place, row.attempts): (row.due_ms - now_ms) / 1000 for place, row in held.items()}
            self._due_at = {retry: self._due_at.get(retry, now + delay) for retry, delay in delays.items()}
        if _url_of(sink) != self._url:
            self._url, self._sent_to_old_url = _url_of(sink), set(self._flying)
            self._due_at = dict.fromkeys(self._due_at, now)
            self._away, self._quiet_until = 0, -inf
        passed = [place for place in self._ahead if place <= sink.cursor]
        for place in passed:
            del self._ahead[place]
        if passed or self._examined < sink.cursor:
            self._passed = 0
        self._examined = max(self._examined, sink.cursor)
        for place in [
            position for position in self._results if position <= sink.cursor and position not in held
        ]:
            del self._results[place]  # The event was removed, or evicted from the feed.

    def _examine(self, state: State, sink: Sink, through: int, wants: Wants) -> None:
        if len(self._ahead) >= MAX_AHEAD:
            return
        for index, position, event in state.feed.after(self._examined, MAX_EXAMINED):
            if index > through or len(self._ahead) >= MAX_AHEAD:
                return
            place = (index, position)
            self._examined = place
            if wants(sink, place, event, state):
                self._ahead[place] = (event, to_public_event(event).subject)
            else:
                self._passed += 1

    # --- recording results ----------------------------------------------------------------------------------

    def ended(self, flight: Flight, result: Result, now: float) -> None:
        """Record the result of an attempt, and adjust the sink's backoff and concurrency."""
        if self._flying.pop(flight.place, None) is not flight:
            return
        if flight.place in self._sent_to_old_url:
            self._sent_to_old_url.remove(flight.place)
            if not isinstance(result, Delivered):
                return  # The event is still due, so the new URL gets it at once.
        if isinstance(result, Retry) and result.away and result.counts:
            # No backoff starts, or this event's retry would be due again before another event had its turn.
            self._trouble = _line(result.why) or "away"
            self._results[flight.place] = (flight, result)
        elif isinstance(result, Retry) and result.away:
            if now >= self._quiet_until:  # Otherwise a concurrent attempt has already started the backoff.
                pause = min(self._away_cap_seconds, AWAY_BASE_SECONDS * 2.0 ** min(self._away, 16))
                self._quiet_until = now + pause * self._rng.uniform(*JITTER)
                self._away += 1
            if result.after_ms:
                self._quiet_until = max(self._quiet_until, now + result.after_ms / 1000)
            self._trouble = _line(result.why) or "away"
            self._width = 1
        elif isinstance(result, PermanentFailure):
            if flight.revision == self._revision:  # Ignore a failure from before the sink was last changed.
                self._gone = _line(result.why) or "gone"
        else:
            self._away = 0
            self._trouble = ""
            succeeded = isinstance(result, Delivered)
            self._width = min(MAX_WIDTH, self._width * 2) if succeeded else max(1, self._width // 2)
            self._results[flight.place] = (flight, result)

    def settlement(self, state: State, now_ms: int) -> Settle | None:
        """Return the command that records the progress so far, or None if none is needed. Call `settled` when the command has finished."""
        if self._settling:
            return None
        sink = state.outbox.sinks[self.sink_id]
        builder = _SettlementBuilder(self._rng, now_ms, MAX_HELD_EVENTS - len(state.outbox.held[sink.id]))
        included = self._settle_held(state.outbox.held[sink.id], builder)
        cursor = self._settle_ahead(sink, builder, included)
        active = sink.state == "active"
        if active and not self._trouble and not builder.rows and _is_full(state, sink):
            for row in self._share.excess(state.outbox.held[sink.id], cursor)[:MAX_SETTLED_ROWS]:
                if row.place not in self._flying:
                    builder.buried.append(MoveToDeadLetter(row.place, row.attempts, OVER_SHARE))
        trouble = self._trouble if active else ""
        if not (
            builder.rows
            or builder.delivered
            or (active and bool(trouble) != bool(sink.troubled_ms))
            or (active and self._gone)
            or (cursor > sink.cursor and self._passed >= LAZY_EVENTS)
        ):
            return None
        self._settling = True
        self._included = tuple(included)
        return Settle(
            sink.id,
            sink.turn,
            cursor,
            builder.delivered,
            tuple(builder.taken),
            tuple(builder.held),
            tuple(builder.buried),
            trouble,
            self._gone if active else "",
        )

    def settled(self) -> None:
        """Allow the next settlement, whether or not the last one succeeded; its effect is read from the state."""
        self._settling = False

    def _settle_held(
        self, held: dict[EventPosition, PendingRetry], sheet: _SettlementBuilder
    ) -> list[EventPosition]:
        """Add the results of pending retries to the settlement, and return their positions.

        The replicated state decides what is a pending retry, because an event may have become one while its attempt was in flight.
        """
        included = []
        for place in [position for position in self._results if position in held][:MAX_SETTLED_ROWS]:
            flight, result = self._results[place]
            if held[place].attempts + 1 != flight.attempt:
                # The result is stale: the event was settled differently or replayed in the meantime.
                del self._results[place]
                continue
            included.append(place)
            if isinstance(result, Delivered):
                sheet.taken.append(place)
                sheet.capacity += 1
            else:
                sheet.fail(flight, result, was_held=True)
        return included

    def _settle_ahead(
        self, sink: Sink, sheet: _SettlementBuilder, included: list[EventPosition]
    ) -> EventPosition:
        """Add the finished events before the first unfinished one to the settlement, and return the new cursor."""
        leaving = {*sheet.taken, *(bury.place for bury in sheet.buried)}
        waiting = {subject for place, subject in self._held_order if place not in leaving}
        cursor = sink.cursor
        for place, (_, subject) in self._ahead.items():
            finished = self._results.get(place)
            if sheet.rows >= MAX_SETTLED_ROWS:
                return cursor
            if finished is None:
                if place in self._flying or subject not in waiting or sheet.capacity <= 0:
                    return cursor
                sheet.capacity -= 1
                sheet.held.append(HoldBack(place, attempts=0, due_ms=sheet.now_ms, why=""))
            else:
                flight, result = finished
                if isinstance(result, Delivered):
                    sheet.delivered += 1
                elif sheet.fail(flight, result, was_held=False):
                    waiting.add(subject)
                else:
                    return cursor
                included.append(place)
            cursor = place
        return max(cursor, self._examined)


class _SettlementBuilder:
    """Collects the rows of a `Settle` command."""

    def __init__(self, rng: random.Random, now_ms: int, capacity: int) -> None:
        self._rng = rng
        self.now_ms = now_ms
        self.capacity = capacity
        self.delivered = 0
        self.taken: list[EventPosition] = []
        self.held: list[HoldBack] = []
        self.buried: list[MoveToDeadLetter] = []

    @property
    def rows(self) -> int:
        return len(self.taken) + len(self.held) + len(self.buried)

    def fail(self, flight: Flight, result: Result, *, was_held: bool) -> bool:
        """Schedule a failed event for retry, or make it a dead letter. Return False if it needs a retry and the retry table is full."""
        assert isinstance(result, Retry | Rejected)
        why = _line(result.why)
        if isinstance(result, Rejected) or flight.attempt >= MAX_ATTEMPTS:
            self.buried.append(MoveToDeadLetter(flight.place, flight.attempt, why))
            self.capacity += was_held
            return True
        if not was_held and self.capacity <= 0:
            return False
        self.capacity -= not was_held
        pause_ms = min(RETRY_CAP_MS, RETRY_BASE_MS * RETRY_GROWTH ** (flight.attempt - 1))
        pause_ms = max(int(pause_ms * self._rng.uniform(*JITTER)), result.after_ms or 0)
        self.held.append(HoldBack(flight.place, flight.attempt, self.now_ms + pause_ms, why))
        return True


def _url_of(sink: Sink) -> tuple[str, bytes] | None:
    return None if sink.webhook is None else (sink.webhook.url, sink.webhook.sealed_url)


def _is_full(state: State, sink: Sink) -> bool:
    """Return whether the sink's retry table is full and per-account shares apply to it.

    Shares need `gates.OUTBOX_SHARES`: under older rules, one account's dead letters could evict those of others.
    """
    return (
        state.version >= gates.OUTBOX_SHARES
        and sink.kind in KINDS_WITH_SHARES
        and len(state.outbox.held[sink.id]) >= MAX_HELD_EVENTS
    )


def _line(text: str) -> str:
    return " ".join(text.split())[:MAX_WHY_CHARS]
