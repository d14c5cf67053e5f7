"""The hand-over rule for low bandwidth: a leader whose entries are stuck on its own line hands over."""

import math
from collections.abc import Callable

from deskraft.node.health.far_leader import FAR_SECONDS
from deskraft.node.health.own_line import OwnLine
from deskraft.node.health.successors import (
    AGAIN_SECONDS,
    SAME_SITE_SECONDS,
    Reports,
    distance_seconds,
    hand_over,
    has_spare_voter,
    peer_distances,
    would_serve,
)
from deskraft.node.raft.core import Core

# A leader's line counts as thin on a follower once a long message has held up its heartbeats for this long.
HELD_UP_SECONDS = 1.0


class ThinLine:
    """Tracks which lines are thin: this node's, and those of former leaders. `note` writes to the log."""

    def __init__(self, line: OwnLine, note: Callable[[str], None]) -> None:
        self._line = line
        self._note = note
        self._thin_until: dict[str, float] = {}  # By former leader: until when its line counts as thin.
        self._tried_at = -math.inf

    def check(self, core: Core, reports: Reports, now: float) -> None:
        """Watch the leader's line on a follower. On the leader, start a transfer if one is due."""
        self._watch_leader(core, now)
        if not core.own_term_applied() or now < self._tried_at + AGAIN_SECONDS:
            return
        if not self._line.is_stuck(0.0) or not has_spare_voter(core, reports):
            return
        # A successor that is farther away would hand leadership back.
        limit_seconds = max(FAR_SECONDS, distance_seconds(core, core.node_id, reports) + SAME_SITE_SECONDS)
        for peer_id, seconds in peer_distances(core, reports).items():
            may_help = seconds <= limit_seconds and self._line.is_stuck(seconds)
            is_suitable = would_serve(core, peer_id, reports) and not self.is_thin(peer_id, now)
            if may_help and is_suitable and hand_over(core, peer_id, reports, now):
                self._tried_at = now
                self._note(
                    f"this node's line is slow, so it hands leadership over to {peer_id}: "
                    "large writes have held up all others for over five seconds"
                )
                return

    def is_thin(self, peer_id: str, now: float) -> bool:
        """Return whether the peer recently led on a thin line, so that leadership should not return to it."""
        return now < self._thin_until.get(peer_id, now)

    def _watch_leader(self, core: Core, now: float) -> None:
        leader_id = core.leader_id
        if leader_id is None or core.guard.leading or not core.elections.hears_leader(now):
            return
        if now - core.heartbeat_arrived_at.get(leader_id, now) > HELD_UP_SECONDS:
            self._thin_until[leader_id] = now + AGAIN_SECONDS
