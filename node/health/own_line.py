"""Tells from a leader's log whether its own line holds up its entries.

No report carries bandwidth, and heartbeats queue behind entries. So a thin line shows only as long entries that stay
uncommitted, and a long round trip says nothing about the line while the leader's own entries fill it.
"""

from collections import deque
from itertools import groupby, islice
from typing import NamedTuple

from deskraft.node.raft.core import Core

SUPPORTED_BYTES_PER_SECOND = 250_000  # The thinnest supported link carries 2 Mbit/s.
LONG_BACKLOG_BYTES = 32 << 10  # A smaller backlog that is not committed does not point to a thin line.
BACKLOG_CHECKS = 3  # The measured round trips may still show a backlog for this many checks.
# A leader is stuck if this many of the last STUCK_WINDOW_CHECKS found its commits stalled. That takes over five seconds.
STUCK_CHECKS = 5
STUCK_WINDOW_CHECKS = 10
# Packet loss slows TCP in proportion to the round trip. So a stall is excused if it lasts one check for each such part of it.
EXCUSED_ROUND_TRIP_SECONDS = 0.045


class _Sample(NamedTuple):
    commit_index: int
    backlog_bytes: int  # The size of the entries that are on the leader's disk, but not committed.
    stalled_checks: int  # For how many checks a long backlog has waited without any commit.


class OwnLine:
    """The progress of a leader's commits, with one sample for each recent check."""

    def __init__(self) -> None:
        self._samples: deque[_Sample] = deque(maxlen=STUCK_WINDOW_CHECKS)  # The newest comes first.

    def record(self, core: Core, *, has_spare_voter: bool) -> None:
        """Record one check. Without a spare voter no stall counts, because one slow follower explains it."""
        if not core.guard.leading:
            self._samples.clear()
            return
        commit_index = core.guard.commit_index
        backlog = range(commit_index + 1, min(core.durable_index, core.journal.last_index) + 1)
        backlog_bytes = sum(len(core.journal.entry_at(index)[0]) for index in backlog)
        stalled_checks = 0
        if self._samples and has_spare_voter:
            previous = self._samples[0]
            if previous.commit_index == commit_index and previous.backlog_bytes >= LONG_BACKLOG_BYTES:
                stalled_checks = previous.stalled_checks + 1
        self._samples.appendleft(_Sample(commit_index, backlog_bytes, stalled_checks))

    def is_stuck(self, round_trip_seconds: float) -> bool:
        """Return whether commits have stalled for longer than they would on a supported link with this round trip."""
        loss_checks = round_trip_seconds // EXCUSED_ROUND_TRIP_SECONDS
        unexcused_checks = 0
        for _, run in groupby(self._samples, key=lambda sample: sample.stalled_checks > 0):
            last = next(run)
            sending_checks = last.backlog_bytes // SUPPORTED_BYTES_PER_SECOND  # Checks are a second apart.
            if last.stalled_checks > loss_checks + sending_checks:
                unexcused_checks += last.stalled_checks
        return unexcused_checks >= STUCK_CHECKS

    def backlog_explains(self, round_trip_seconds: float) -> bool:
        """Return whether the recent backlog would cause most of this round trip even on a supported link."""
        recent = islice(self._samples, BACKLOG_CHECKS)
        backlog_bytes = max((sample.backlog_bytes for sample in recent), default=0)
        return backlog_bytes / SUPPORTED_BYTES_PER_SECOND > round_trip_seconds / 2
