"""Adds histograms, debug logging and trace spans to the consensus core, without changing its behaviour.

Timings are taken for each log entry, not for each command.
"""

import logging
from collections import deque
from time import monotonic, thread_time
from typing import Any

from deskraft.node.raft.core import Core
from deskraft.node.raft.proposer import MAX_ENTRIES_IN_FLIGHT
from deskraft.node.runtime.histogram import Histogram
from deskraft.node.runtime.logs import request_id_of
from deskraft.statemachine.state import Applied
lazy from deskraft.node.runtime.tracing import Tracing

log = logging.getLogger("deskraft.commands")


class Measurements:
    """The histograms and counters of one process. `api.cluster.metrics` documents each of them."""

    def __init__(self) -> None:
        self.queue = Histogram()
        self.entry = Histogram()
        self.sync = Histogram()
        self.apply = Histogram()
        self.read_index = Histogram()
        self.batch = Histogram((1, 2, 4, 8, 16, 32, 64, 128, 512, 2048))
        self.outbox_lag = Histogram((0.1, 0.25, 1.0, 2.5, 10.0, 60.0, 300.0, 3600.0))
        self.busy_commands = 0
        self.overloaded_commands = 0
        self.tracing: Tracing | None = None


class MeasuredCore(Core):
    """A `Core` that records metrics, debug logs and trace spans. `terms` are the keyword arguments of `Core`."""

    def __init__(self, measurements: Measurements, **terms: Any) -> None:
        super().__init__(cpu_seconds=thread_time, **terms)
        self._measurements = measurements
        # (log index, time of proposal) of the entries in flight.
        self._proposed: deque[tuple[int, float]] = deque(maxlen=MAX_ENTRIES_IN_FLIGHT)
        self._replays_through = self.journal.commit_index

    def _take_batch(self) -> list[bytes]:
        batch = super()._take_batch()
        if batch:
            self._measurements.queue.observe(self.queue.waited_seconds)
            self._proposed.append((self.journal.last_index + 1, monotonic()))
        return batch

    def _apply(self, index: int, payload: bytes) -> Applied:
        measurements, began = self._measurements, monotonic()
        applied = super()._apply(index, payload)
        ended = monotonic()
        measurements.apply.observe(ended - began)
        measurements.batch.observe(len(applied.results))
        if index > self._replays_through:
            measurements.busy_commands += sum(result[3].code == "busy" for result in applied.results)
        while self._proposed and self._proposed[0][0] <= index:
            proposed_index, proposed_at = self._proposed.popleft()
            if proposed_index == index and self.guard.leading:
                began = proposed_at
                measurements.entry.observe(ended - began)
        if (measurements.tracing or log.isEnabledFor(logging.DEBUG)) and index > self._replays_through:
            self._report(index, applied, ended - began)
        return applied

    def _report(self, index: int, applied: Applied, seconds: float) -> None:
        role, tracing = self.role, self._measurements.tracing
        for _, _, key, outcome in applied.results:
            request_id = request_id_of(key)
            log.debug(
                "event=command id=%s index=%d outcome=%s role=%s", request_id, index, outcome.code, role
            )
            if tracing is not None:
                tracing.command(request_id, seconds, index, outcome.code, role)
