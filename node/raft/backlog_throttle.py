"""Limits the rate of a lagging follower's backlog, so that its catch-up does not slow other members.

The backlog consists of committed entries, so only the follower's own clients wait for it. The limit applies
only while the commit index advances. If the commit index stalls, either there are no writes or the quorum
needs this follower; in both cases the backlog is sent at full speed. Entries committed during the catch-up
are allowed in addition to the rate, so the follower catches up under any load.

A catch-up should take CATCH_UP_SECONDS in total. Time spent on a snapshot, or lost by a slow follower, raises
the rate for the rest.

Kafka throttles out-of-sync replicas for the same reason (KIP-73).
"""

from deskraft.node.raft.log import COMMAND, INDEX, MESSAGE_BYTES, Entry, RaftLog

BACKLOG_BYTES_PER_SECOND = 12 << 20  # The maximum catch-up rate: 100 MiB in 8 s.
MIN_BYTES_PER_SECOND = 3 << 19
# Target duration of a catch-up, within the minimum and maximum rates. A node has 30 s to start and catch up.
CATCH_UP_SECONDS = 12.0
LATE_SECONDS = 4.0  # Time allowed for the rest of the log when a catch-up is near or past its deadline.
# The token bucket stores this many seconds of unused rate, and at least enough for one message.
BURST_SECONDS = 0.1
STALLED_SECONDS = 0.25  # The throttle is lifted when nothing has been committed for this long.
# Added to each entry's size when throttling, because a follower's cost for a small entry is mostly fixed.
ENTRY_OVERHEAD_BYTES = 2 << 10
# The per-entry overhead is reduced so that it never raises a log's charged size above this, or a catch-up
# would exceed 30 s.
MAX_CHARGED_BYTES = 100 << 20
TAIL_ENTRIES = 32  # A follower that is at most this many entries behind is not throttled.


class BacklogThrottle:
    """The leader's token bucket for one follower. `now` is monotonic seconds."""

    __slots__ = (
        "_commit_index",
        "_committed_at",
        "_credit_bytes",
        "_due_at",
        "_rate",
        "_refilled_at",
        "_sent_bytes",
        "next_index",
    )

    def __init__(self) -> None:
        self.next_index = 0  # The next backlog entry to send; 0 if the follower has no backlog.
        self._due_at = 0.0
        self._rate = 0.0  # Bytes per second. Never decreases during a catch-up, even if the log is trimmed.
        # Log bytes, with overhead, sent since the catch-up began or a snapshot was sent.
        self._sent_bytes = 0
        self._commit_index = 0
        self._committed_at = float("-inf")
        self._refilled_at = float("-inf")
        self._credit_bytes = 0.0  # An entry may be sent while the credit is positive, and may overdraw it.

    def restart_from(self, next_index: int, now: float) -> None:
        """Start or continue a catch-up at `next_index`. A catch-up in progress keeps its deadline."""
        if not self.next_index:
            self._due_at = now + CATCH_UP_SECONDS
            self._rate = MIN_BYTES_PER_SECOND
        self.next_index = next_index
        self._sent_bytes = 0

    def admitted(self, entries: list[Entry], log: RaftLog, commit_index: int, now: float) -> int:
        """Return how many of `entries` may be sent now, and count them as sent."""
        first_index = entries[0][INDEX]
        reaches_commit_index = entries[-1][INDEX] >= commit_index
        if reaches_commit_index and first_index + TAIL_ENTRIES > commit_index:
            self.next_index = 0
            return len(entries)
        if not self.next_index:
            self.restart_from(first_index, now)
        self.next_index = first_index

        # Raise the rate so that the rest of the log arrives in time.
        overhead = min(ENTRY_OVERHEAD_BYTES, max(0, MAX_CHARGED_BYTES - log.size_bytes) // len(log))
        left_bytes = log.size_bytes + len(log) * overhead - self._sent_bytes
        needed_rate = left_bytes / max(self._due_at - now, LATE_SECONDS)
        self._rate = min(max(self._rate, needed_rate), BACKLOG_BYTES_PER_SECOND)

        # Refill the bucket for the time that has passed, and for the entries committed meanwhile.
        earned = (now - self._refilled_at) * self._rate
        burst_bytes = max(MESSAGE_BYTES, self._rate * BURST_SECONDS)
        self._credit_bytes = max(self._credit_bytes, min(self._credit_bytes + earned, burst_bytes))
        self._refilled_at = now
        if commit_index != self._commit_index:
            if now - self._committed_at < STALLED_SECONDS:
                committed = range(max(self._commit_index, log.first_index) + 1, commit_index + 1)
                self._credit_bytes += sum(len(log.entry_at(index)[COMMAND]) + overhead for index in committed)
            self._commit_index = commit_index
            self._committed_at = now

        is_stalled = now - self._committed_at >= STALLED_SECONDS
        count = 0
        while count < len(entries) and (is_stalled or self._credit_bytes > 0):
            size_bytes = len(entries[count][COMMAND]) + overhead
            self._sent_bytes += size_bytes
            if not is_stalled:
                self._credit_bytes -= size_bytes
            count += 1
        if count == len(entries) and reaches_commit_index:
            self.next_index = 0
        return count
