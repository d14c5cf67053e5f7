"""Heartbeats of a cluster at rest that cost no turn.

When nothing has been written for a while, three of four idle ticks of the leader only send a *keepalive*: an AppendEntries without entries, of
sequence 0. A follower that would write the very same bytes agrees on term, log and commit index, so it resets its election timer and does nothing
else. Any other follower handles the message as usual. To consensus this is a repeated heartbeat whose answer is lost.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from deskraft.node.raft import messages as m

if TYPE_CHECKING:
    from deskraft.node.pipeline import Pipeline

REST_AFTER_SECONDS = 2.0  # without a new entry
# After a turn: the next tick or keepalive is a turn again. Answers then come twice in the time after which a leader steps down.
SKIP_SECONDS = 0.35


class Keepalive:
    """Of one member. `now` is monotonic seconds."""

    def __init__(self, pipeline: Pipeline) -> None:
        self._pipeline = pipeline
        self._position = (0, 0)  # term and last index
        self._rests_from = self._skips_until = 0.0
        self.payload = b""

    def turned_idle(self, now: float) -> None:
        """A turn has left the member idle."""
        core = self._pipeline.core
        term, index = position = (core.journal.term, core.applied_index)
        if position != self._position:
            self._position, self._rests_from, self.payload = position, now + REST_AFTER_SECONDS, b""
        elif not self.payload and now >= self._rests_from:
            message = m.AppendEntries(term, 0, index, index, core.journal.last_term, [])
            self.payload = m.encode(message, core.state.version)
        core.set_resting(bool(self.payload))
        waits = core.reads.is_under_way or core.leader_reads.is_under_way
        self._skips_until = now + SKIP_SECONDS if self.payload and not waits else 0.0

    def turned_busy(self) -> None:
        """A turn has left work."""
        self._pipeline.core.set_resting(False)
        self._skips_until = 0.0

    def is_due(self, now: float) -> bool:
        """At a tick: whether this member leads, and sends `payload` to its followers in place of a turn."""
        return now < self._skips_until and self._pipeline.core.guard.leading and self._pipeline.skip_turn(now)

    def heard(self, peer_id: str, now: float) -> bool:
        """A peer has sent `payload`; whether it is dealt with."""
        core = self._pipeline.core
        if now < self._skips_until and core.leader_id == peer_id and self._pipeline.skip_turn(now):
            core.elections.leader_heard(now)
            core.elections.tick(now)  # else the next turn assumes a pause, and puts off an election
            return True
        return False
