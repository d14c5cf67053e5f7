"""Rate limit for the backlog of a lagging follower, so that catching up does not slow the requests that the others serve.

The backlog is what is already committed: only the follower's own clients wait for it. The limit holds only while the commit index moves. When
it stands still, either nobody writes or the quorum needs this follower; in both cases it gets its backlog as fast as it takes it. What is
committed meanwhile is granted on top of the rate, so the follower catches up under any load.
Kafka throttles out-of-sync replicas for the same reason (KIP-73).
"""

from __future__ import annotations

from deskraft.node.raft.log import MESSAGE_BYTES, Entry, RaftLog

BACKLOG_BYTES_PER_SECOND = 6 << 20  # 100 MiB in 17 s; about 20,000 bookings a second
MIN_BYTES_PER_SECOND = 3 << 19
WHOLE_LOG_SECONDS = 12.0  # between those two rates; a member has 30 s to catch up
STALLED_SECONDS = 0.25  # without a commit: no limit
# Charged on top of an entry's size: for a small entry, most of a follower's work does not depend on it.
ENTRY_OVERHEAD_BYTES = 2 << 10
MAX_CHARGED_BYTES = 100 << 20  # the overhead makes no log count for more, or it would miss those 30 s
TAIL_ENTRIES = 32  # a follower that lacks no more is not throttled


class BacklogThrottle:
    """The leader's token bucket for one follower. `now` is monotonic seconds."""

    __slots__ = ("_commit_index", "_committed_at", "_credit_bytes", "_refilled_at")

    def __init__(self) -> None:
        self._commit_index = 0
        self._committed_at = self._refilled_at = float("-inf")
        self._credit_bytes = 0.0  # an entry may leave while it is positive, and overdraws it

    def admitted(self, entries: list[Entry], log: RaftLog, commit_index: int, now: float) -> int:
        """How many of these entries may be sent now; they are counted as sent."""
        if entries[-1][1] >= commit_index and entries[0][1] + TAIL_ENTRIES > commit_index:
            return len(entries)
        overhead = min(ENTRY_OVERHEAD_BYTES, max(0, MAX_CHARGED_BYTES - log.size_bytes) // len(log))
        log_bytes = log.size_bytes + len(log) * overhead
        rate = min(max(log_bytes / WHOLE_LOG_SECONDS, MIN_BYTES_PER_SECOND), BACKLOG_BYTES_PER_SECOND)
        earned = (now - self._refilled_at) * rate
        self._credit_bytes = max(self._credit_bytes, min(self._credit_bytes + earned, MESSAGE_BYTES))
        self._refilled_at = now
        if commit_index != self._commit_index:
            if now - self._committed_at < STALLED_SECONDS:
                committed = range(max(self._commit_index, log.first_index) + 1, commit_index + 1)
                self._credit_bytes += sum(len(log.entry_at(index)[0]) + overhead for index in committed)
            self._commit_index, self._committed_at = commit_index, now
        if now - self._committed_at >= STALLED_SECONDS:
            return len(entries)
        count = 0
        while count < len(entries) and self._credit_bytes > 0:
            self._credit_bytes -= len(entries[count][0]) + overhead
            count += 1
        return count
