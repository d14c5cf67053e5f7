"""The hand-over rule for a slow disk: the leader hands over to a voter whose disk is clearly faster."""

import math
from collections.abc import Callable

from deskraft.node.health.lasting import Lasting
from deskraft.node.health.links import round_trip_seconds
from deskraft.node.health.recent_syncs import RecentSyncs
from deskraft.node.health.successors import (
    AGAIN_SECONDS,
    FASTER_FACTOR,
    SAME_SITE_SECONDS,
    Reports,
    hand_over,
    seconds_as_leader,
)
from deskraft.node.health.thin_line import ThinLine
from deskraft.node.raft.core import Core
from deskraft.wire.verdict import SLOW_SYNC_SECONDS

FASTER_CHECKS = 10  # The successor must have been faster for this many checks, so that a burst moves nothing.
# A hand-over must save a write this many times the delay that the successor's longer links add.
GAIN_FACTOR = 3


class SlowDisk:
    """Tracks which peers sync faster than this node. `note` writes a line to the log."""

    def __init__(self, syncs: RecentSyncs, thin_line: ThinLine, note: Callable[[str], None]) -> None:
        self._syncs = syncs
        self._thin_line = thin_line
        self._note = note
        self._faster = Lasting(FASTER_CHECKS)
        self._tried_at = -math.inf

    def check(self, core: Core, reports: Reports, now: float) -> None:
        """Compare the disks, and start a transfer if one is due."""
        # The median stays high for a while after the disk has recovered.
        own_seconds = min(self._syncs.usual_seconds or 0.0, self._syncs.latest_seconds)
        is_slow = core.own_term_applied() and own_seconds > SLOW_SYNC_SECONDS
        candidates = _faster_than(own_seconds, reports) if is_slow else {}
        faster = {
            peer_id: seconds
            for peer_id, seconds in candidates.items()
            if _is_near_enough(core, peer_id, reports) and not self._thin_line.is_thin(peer_id, now)
        }
        self._faster.record(faster)
        if now < self._tried_at + AGAIN_SECONDS:
            return
        for peer_id in sorted(faster, key=faster.__getitem__):
            is_suitable = peer_id in self._faster and reports[peer_id].serves
            if is_suitable and hand_over(core, peer_id, reports, now):
                self._tried_at = now
                self._note(
                    f"this node's disk is slow, so it hands leadership over to {peer_id}: "
                    f"a sync takes {own_seconds * 1000:.0f} ms here, "
                    f"and {faster[peer_id] * 1000:.0f} ms there"
                )
                return


def _faster_than(own_seconds: float, reports: Reports) -> dict[str, float]:
    """Return the sync durations of the nodes whose disks are clearly faster."""
    return {
        node_id: report.sync_seconds
        for node_id, report in reports.items()
        if report.sync_seconds is not None and report.sync_seconds * FASTER_FACTOR <= own_seconds
    }


def _is_near_enough(core: Core, peer_id: str, reports: Reports) -> bool:
    """Return whether the peer's faster disk clearly outweighs its longer links.

    A request to this node loses the most, because it would first travel to the peer.
    """
    own_read_seconds, own_write_seconds = seconds_as_leader(core, core.node_id, reports)
    read_seconds, write_seconds = seconds_as_leader(core, peer_id, reports)
    added_seconds = round_trip_seconds(reports, core.node_id, peer_id) + read_seconds - own_read_seconds
    saved_seconds = own_write_seconds - write_seconds
    return added_seconds <= max(SAME_SITE_SECONDS, saved_seconds / GAIN_FACTOR)
