"""What the hand-over rules share: estimates of how each voter would do as leader, and the transfer itself."""

from collections.abc import Mapping

from deskraft.node.health.links import round_trip_seconds, sync_seconds
from deskraft.node.health.recent_syncs import USABLE_SYNC_SECONDS
from deskraft.node.raft.core import Core
from deskraft.node.raft.membership_changes import CAUGHT_UP_ENTRIES
from deskraft.node.raft.messages import HealthReport

FASTER_FACTOR = 3  # A successor's syncs or round trips must be this many times as fast as the leader's.
# Links that add less than this to a request do not stand in the way of a hand-over.
SAME_SITE_SECONDS = 0.005
# Minimum interval between a node's hand-overs for the same reason. A disk or line may be slow only under a
# leader's load.
AGAIN_SECONDS = 600.0

Reports = Mapping[str, HealthReport]  # By node id.


def seconds_as_leader(core: Core, leader_id: str, reports: Reports) -> tuple[float, float]:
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


def distance_seconds(core: Core, node_id: str, reports: Reports) -> float:
    """Return the node's round trip to a majority."""
    read_seconds, _ = seconds_as_leader(core, node_id, reports)
    return read_seconds


def peer_distances(core: Core, reports: Reports) -> dict[str, float]:
    """Return each peer's round trip to a majority, best successor first.

    The peers that serve come first, ordered by the duration of a write.
    """

    def rank(peer_id: str) -> tuple[bool, float]:
        _, write_seconds = seconds_as_leader(core, peer_id, reports)
        return not reports[peer_id].serves, write_seconds

    peer_ids = sorted((node_id for node_id in reports if node_id != core.node_id), key=rank)
    return {peer_id: distance_seconds(core, peer_id, reports) for peer_id in peer_ids}


def has_spare_voter(core: Core, reports: Reports) -> bool:
    """Return whether more than a majority are reachable and sync quickly.

    Commits then need no single follower.
    """
    configuration = core.journal.membership.configuration
    voter_ids = reports.keys() & configuration.voters
    usable = [voter_id for voter_id in voter_ids if sync_seconds(reports, voter_id) < USABLE_SYNC_SECONDS]
    return len(usable) > configuration.majority


def would_serve(core: Core, peer_id: str, reports: Reports) -> bool:
    """Return whether the peer's disk and state machine keep up.

    The report's `serves` does not show that, because a leader with a very slow line makes every follower's
    requests fail.
    """
    has_applied = core.peer_applied.get(peer_id, 0) >= core.guard.commit_index - CAUGHT_UP_ENTRIES
    return has_applied and sync_seconds(reports, peer_id) < USABLE_SYNC_SECONDS


def hand_over(core: Core, peer_id: str, reports: Reports, now: float) -> bool:
    """Start a transfer if the peer has caught up, and has working links to the leader's reachable peers.

    Return whether it has started. The transfer itself refuses a learner, and a voter whose clock is wrong.
    """
    if core.disagreement:
        return False  # A replaced node copies the leader's rows, so the operator chooses the leader.
    others = {core.node_id, *filter(core.reachable, core.others)} - {peer_id}
    return (
        core.guard.match_index(peer_id) >= core.guard.commit_index - CAUGHT_UP_ENTRIES
        and others.issubset(reports[peer_id].hears)
        and all(peer_id in reports[other].hears for other in others & reports.keys())
        and core.changes.hand_over(now, peer_id)
    )
