"""Transfers leadership away from a slow disk.

Every write waits for the leader's sync, but only for the fastest followers. Reads wait for no sync, so a more distant
leader only slows them. The transfer is the one that an operator can request. Elections are not affected, so a slow node still
leads when it is needed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from deskraft.node.health.lasting import Lasting
from deskraft.node.health.links import round_trip_seconds, sync_seconds
from deskraft.node.health.recent_syncs import RecentSyncs
from deskraft.node.raft.core import Core
from deskraft.node.raft.membership_changes import CAUGHT_UP_ENTRIES
from deskraft.node.raft.messages import HealthReport
from deskraft.wire.verdict import SLOW_SYNC_SECONDS

FASTER_FACTOR = 3  # A slow leader hands over only to a voter whose syncs are this many times as fast.
FASTER_CHECKS = 10  # The successor must have been faster for this many checks, so that a burst moves nothing.
# A hand-over must save a write this many times the delay that the successor's longer links add.
GAIN_FACTOR = 3
# Links that add less than this to a request do not stand in the way of a hand-over.
SAME_SITE_SECONDS = 0.005
# Minimum interval between a node's hand-overs for a slow disk. A disk may be slow only under a leader's load.
AGAIN_SECONDS = 600.0


class SlowLeader:
    """Decides when this node hands over, and to which voter. `note` writes a line to the log."""

    def __init__(self, syncs: RecentSyncs, note: Callable[[str], None]) -> None:
        self._syncs = syncs
        self._note = note
        self._faster = Lasting(FASTER_CHECKS)
        self._allowed_at = float("-inf")

    def check(self, core: Core, reports: Mapping[str, HealthReport], now: float) -> None:
        """Compare the disks, and start a transfer if one is due. `reports` are those of the reachable nodes."""
        # The median stays high for a while after the disk has recovered.
        own_seconds = min(self._syncs.usual_seconds or 0.0, self._syncs.latest_seconds)
        is_slow = core.own_term_applied() and own_seconds > SLOW_SYNC_SECONDS
        candidates = _faster_than(own_seconds, reports) if is_slow else {}
        faster = {
            peer_id: seconds
            for peer_id, seconds in candidates.items()
            if _is_near_enough(core, peer_id, reports)
        }
        self._faster.record(faster)
        if now < self._allowed_at:
            return
        for peer_id in sorted(faster, key=faster.__getitem__):
            is_suitable = peer_id in self._faster and _can_lead(core, peer_id, reports)
            if is_suitable and core.changes.hand_over(now, peer_id):
                self._allowed_at = now + AGAIN_SECONDS
                self._note(
                    f"this node's disk is slow, so it hands leadership over to {peer_id}: "
                    f"a sync takes {own_seconds * 1000:.0f} ms here, and {faster[peer_id] * 1000:.0f} ms there"
                )
                return


def _faster_than(own_seconds: float, reports: Mapping[str, HealthReport]) -> dict[str, float]:
    """Return the sync durations of the nodes whose disks are clearly faster."""
    return {
        node_id: report.sync_seconds
        for node_id, report in reports.items()
        if report.sync_seconds is not None and report.sync_seconds * FASTER_FACTOR <= own_seconds
    }


def _is_near_enough(core: Core, peer_id: str, reports: Mapping[str, HealthReport]) -> bool:
    """Return whether the peer's faster disk clearly outweighs its longer links.

    A request to this node loses the most, because it would first travel to the peer.
    """
    own_read_seconds, own_write_seconds = _seconds_as_leader(core, core.node_id, reports)
    read_seconds, write_seconds = _seconds_as_leader(core, peer_id, reports)
    added_seconds = round_trip_seconds(reports, core.node_id, peer_id) + read_seconds - own_read_seconds
    saved_seconds = own_write_seconds - write_seconds
    return added_seconds <= max(SAME_SITE_SECONDS, saved_seconds / GAIN_FACTOR)


def _seconds_as_leader(
    core: Core, leader_id: str, reports: Mapping[str, HealthReport]
) -> tuple[float, float]:
    """Estimate how long a leader would take to confirm a read with a majority, and to commit a write."""
    configuration = core.journal.membership.configuration
    reads = [0.0]
    writes = [0.0]
    for voter_id in configuration.voters:
        if voter_id != leader_id and (voter_id == core.node_id or core.reachable(voter_id)):
            link_seconds = round_trip_seconds(reports, leader_id, voter_id)
            reads.append(link_seconds)
            writes.append(link_seconds + sync_seconds(reports, voter_id))
    read_seconds = max(sorted(reads)[: configuration.majority])
    write_seconds = max(sorted(writes)[: configuration.majority])
    return read_seconds, sync_seconds(reports, leader_id) + write_seconds


def _can_lead(core: Core, peer_id: str, reports: Mapping[str, HealthReport]) -> bool:
    """Return whether the peer has caught up, and has working links to every node that this leader reaches.

    The transfer itself refuses a learner, and a voter whose clock is wrong.
    """
    others = {core.node_id, *filter(core.reachable, core.others)} - {peer_id}
    return (
        reports[peer_id].serves
        and core.guard.match_index(peer_id) >= core.guard.commit_index - CAUGHT_UP_ENTRIES
        and others.issubset(reports[peer_id].hears)
        and all(peer_id in reports[other].hears for other in others & reports.keys())
    )
