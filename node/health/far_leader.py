"""The hand-over rule for high latency: a leader that is far from a majority hands over to a nearer voter."""

import math
from collections import deque
from collections.abc import Callable

from deskraft.node.health.lasting import Lasting
from deskraft.node.health.own_line import OwnLine
from deskraft.node.health.successors import (
    AGAIN_SECONDS,
    FASTER_FACTOR,
    Reports,
    distance_seconds,
    hand_over,
    peer_distances,
    would_serve,
)
from deskraft.node.raft.core import Core

# A leader that is farther than this from a majority hands over to a voter that is FASTER_FACTOR times as near
# to one.
FAR_SECONDS = 0.2
# A far leader hands over once its round trips in the last FAR_WINDOW_CHECKS add up to this. So the farther,
# the sooner.
FAR_SUM_SECONDS = 3.0
FAR_WINDOW_CHECKS = 20
FOLLOWER_CHECKS = 10  # A node that was far as a follower for this many checks need not wait AGAIN_SECONDS.
# A leader that is farther than this may make its followers unready: their read probe has a second for two
# round trips.
UNREADY_SECONDS = 0.45
RETRY_SECONDS = 20.0  # A far leader whose hand-over has failed tries again after this long.


class FarLeader:
    """Tracks this node's round trip to a majority. `note` writes a line to the log."""

    def __init__(self, line: OwnLine, note: Callable[[str], None]) -> None:
        self._line = line
        self._note = note
        self._far_seconds: deque[float] = deque(maxlen=FAR_WINDOW_CHECKS)  # 0 if no peer was nearer.
        self._far_as_follower = Lasting(FOLLOWER_CHECKS)
        self._tried_at = -math.inf
        self._tried_term = 0

    def check(self, core: Core, reports: Reports, now: float) -> None:
        """Record the distance, and start a transfer if one is due."""
        own_seconds = distance_seconds(core, core.node_id, reports)
        is_far = own_seconds > FAR_SECONDS and not self._line.backlog_explains(own_seconds)
        distances = peer_distances(core, reports) if is_far else {}
        nearer = [peer_id for peer_id, seconds in distances.items() if seconds * FASTER_FACTOR <= own_seconds]
        # A single check is never enough.
        self._far_seconds.append(min(own_seconds, FAR_SUM_SECONDS / 2) if nearer else 0.0)
        self._far_as_follower.record([core.node_id] if is_far and not core.guard.leading else [])
        if core.node_id in self._far_as_follower and not core.guard.leading:
            self._tried_at = -math.inf  # A leader's load is not the cause, so no hand-over is in vain.
        if not (self._is_due(core.guard.term, now) and core.own_term_applied()):
            return
        for peer_id in nearer:
            is_ready = reports[peer_id].serves or own_seconds > UNREADY_SECONDS
            if is_ready and would_serve(core, peer_id, reports) and hand_over(core, peer_id, reports, now):
                self._tried_at = now
                self._tried_term = core.guard.term
                self._note(
                    f"this node's line is slow, so it hands leadership over to {peer_id}: a round trip to a "
                    f"majority takes {own_seconds * 1000:.0f} ms here, "
                    f"and {distances[peer_id] * 1000:.0f} ms there"
                )
                return

    def _is_due(self, term: int, now: float) -> bool:
        has_failed = term == self._tried_term
        pause_seconds = RETRY_SECONDS if has_failed else AGAIN_SECONDS
        return sum(self._far_seconds) >= FAR_SUM_SECONDS and now >= self._tried_at + pause_seconds
