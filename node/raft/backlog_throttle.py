"""Rate limit for the backlog of a lagging follower, so that catching up does not slow the requests that the others serve.

The backlog is what is already committed: only the follower's own clients wait for it. The limit holds only while the commit index moves. When
it stands still, either nobody writes or the quorum needs this follower; in both cases it gets its backlog as fast as it takes it. What is
committed meanwhile is granted on top of the rate, so the follower catches up under any load.

One catch-up has CATCH_UP_SECONDS in all. Time that went into a snapshot, or that a slow follower lost, raises the rate for the rest.
Kafka throttles out-of-sync replicas for the same reason (KIP-73).
"""

from __future__ import annotations

from deskraft.node.raft.log import MESSAGE_BYTES, Entry, RaftLog

BACKLOG_BYTES_PER_SECOND = 12 << 20  # the highest rate: 100 MiB in 8 s
MIN_BYTES_PER_SECOND = 3 << 19
CATCH_UP_SECONDS = 12.0  # between those two rates; a member has 30 s to start and catch up
LATE_SECONDS = 4.0  # for the rest of the log, when less time is left
BURST_SECONDS = 0.1  # of unused rate that is kept, and at least one message's worth
STALLED_SECONDS = 0.25  # without a commit: no limit
# Charged on top of an entry's size: for a small entry, most of a follower's work does not depend on it.
ENTRY_OVERHEAD_BYTES = 2 << 10
MAX_CHARGED_BYTES = 100 << 20  # the overhead makes no log count for more, or it would miss those 30 s
TAIL_ENTRIES = 32  # a follower that lacks no more is not throttled


class BacklogThrottle:
    """The leader's token bucket for one follower. `now` is monotonic seconds."""

    __slots__ = (
        "_commit_index", "_committed_at", "_credit_bytes", "_due_at", "_rate", "_refilled_at", "_sent_bytes", "next_index",
    )  # fmt: skip

    def __init__(self) -> None:
        self.next_index = 0  # where the follower's backlog continues; 0: it has none
        self._due_at = 0.0
        self._rate = 0.0  # bytes a second; never falls during a catch-up, although the log may be trimmed
        self._sent_bytes = 0  # of the log since the catch-up began or a snapshot was sent, with overhead
        self._commit_index = 0
        self._committed_at = self._refilled_at = float("-inf")
        self._credit_bytes = 0.0  # an entry may leave while it is positive, and overdraws it

    def restart_from(self, next_index: int, now: float) -> None:
        """The follower lacks the log from that entry on. A catch-up that is under way keeps its deadline."""
        if not self.next_index:
            self._due_at, self._rate = now + CATCH_UP_SECONDS, MIN_BYTES_PER_SECOND
        self.next_index, self._sent_bytes = next_index, 0

    def admitted(self, entries: list[Entry], log: RaftLog, commit_index: int, now: float) -> int:
        """How many of these entries may be sent now; they are counted as sent."""
        if entries[-1][1] >= commit_index and entries[0][1] + TAIL_ENTRIES > commit_index:
            self.next_index = 0
            return len(entries)
        if not self.next_index:
            self.restart_from(entries[0][1], now)
        self.next_index = entries[0][1]
        overhead = min(ENTRY_OVERHEAD_BYTES, max(0, MAX_CHARGED_BYTES - log.size_bytes) // len(log))
        left_bytes = log.size_bytes + len(log) * overhead - self._sent_bytes
        needed_rate = left_bytes / max(self._due_at - now, LATE_SECONDS)
        rate = self._rate = min(max(self._rate, needed_rate), BACKLOG_BYTES_PER_SECOND)
        earned = (now - self._refilled_at) * rate
        burst_bytes = max(MESSAGE_BYTES, rate * BURST_SECONDS)
        self._credit_bytes = max(self._credit_bytes, min(self._credit_bytes + earned, burst_bytes))
        self._refilled_at = now
        if commit_index != self._commit_index:
            if now - self._committed_at < STALLED_SECONDS:
                committed = range(max(self._commit_index, log.first_index) + 1, commit_index + 1)
                self._credit_bytes += sum(len(log.entry_at(index)[0]) + overhead for index in committed)
            self._commit_index, self._committed_at = commit_index, now
        is_stalled = now - self._committed_at >= STALLED_SECONDS
        count = 0
        while count < len(entries) and (is_stalled or self._credit_bytes > 0):
            size_bytes = len(entries[count][0]) + overhead
            self._sent_bytes += size_bytes
            if not is_stalled:
                self._credit_bytes -= size_bytes
            count += 1
        if count == len(entries) and entries[-1][1] >= commit_index:
            self.next_index = 0
        return count
