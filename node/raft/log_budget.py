"""Decides when the applied log costs more than a snapshot would, in memory or in replay at a restart."""

from collections.abc import Callable

from deskraft.statemachine.state import State

# Applied entries may use at least this much memory before their size triggers a snapshot
# (`LogBudget.max_bytes`).
MIN_LOG_BUDGET_BYTES = 16 << 20
# Replay work, in entries plus commands, that never triggers a snapshot: about a second at a restart.
MIN_REPLAY_BUDGET = 10_000
ROWS_PER_COMMAND = 8  # Loading this many rows from a snapshot costs about as much as replaying one command.
# A burst of writes may exceed the replay budget by this much, so that it pays for fewer snapshots: about
# three seconds at a restart.
BURST_REPLAY_WORK = 30_000
# A burst lasts while each BURST_STEP_WORK is applied within BURST_STEP_SECONDS: about 200 bookings a second.
BURST_STEP_WORK = 500
BURST_STEP_SECONDS = 1.0
ROW_BYTES = 192  # Approximate size of a booking, an outcome or an event in a snapshot.


class LogBudget:
    """The cost of one core's applied entries. The core adds each entry to the two counters."""

    def __init__(self, state: Callable[[], State]) -> None:
        self._state = state
        self.replay_work = 0  # The entries plus commands applied; see `node.raft.core.WORK_PER_COMMAND`.
        self.bytes_since_snapshot = 0  # Size of the entries applied since the last snapshot.
        self._work_at_step = 0
        self._burst_ends_at = 0.0

    def max_bytes(self) -> int:
        """Return how much memory applied entries may use: about the size of the snapshot that replaces them.

        See Ongaro's thesis, 5.1.2.
        """
        return max(MIN_LOG_BUDGET_BYTES, self._estimated_rows() * ROW_BYTES)

    def _estimated_rows(self) -> int:
        state = self._state()
        return (
            len(state.bookings.by_id)
            + len(state.idempotency.outcomes)
            + len(state.feed)
            + len(state.accounts.users)
        )

    def replay_is_over_budget(self, covered_work: int, now: float) -> bool:
        """Return whether a restart would spend longer on replay than on loading a snapshot of this state.

        `covered_work` is the value of `replay_work` when the last snapshot began. Call this at every turn,
        with the monotonic time, because it also follows the rate of the writes.
        """
        if self.replay_work >= self._work_at_step + BURST_STEP_WORK:
            self._work_at_step = self.replay_work
            self._burst_ends_at = now + BURST_STEP_SECONDS
        work = self.replay_work - covered_work
        if now < self._burst_ends_at:
            work -= BURST_REPLAY_WORK
        return work >= MIN_REPLAY_BUDGET and work * ROWS_PER_COMMAND >= self._estimated_rows()

    def log_is_over_budget(self) -> bool:
        """Return whether the applied entries use so much memory that a snapshot is due."""
        size_bytes = self.bytes_since_snapshot
        return size_bytes >= MIN_LOG_BUDGET_BYTES and size_bytes >= self.max_bytes()

    def on_snapshot_written(self, covered_bytes: int) -> None:
        """Record that a snapshot is durable.

        `covered_bytes` is the value of `bytes_since_snapshot` when the snapshot began.
        """
        self.bytes_since_snapshot -= covered_bytes
