"""Finds the links between running nodes that are broken, or too slow for an election. A link is a sorted pair of node ids."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations

from deskraft.node.raft.election import RETRY_SECONDS
from deskraft.node.raft.messages import HealthReport

USABLE_ROUND_TRIP_SECONDS = max(
    RETRY_SECONDS
)  # A candidate ignores the answers to its earlier rounds of pre-votes.
SYNCS_PER_MESSAGE = 2  # Before it is sent, a message may wait for the running sync and for the next.


def silent_links(reports: Mapping[str, HealthReport]) -> set[tuple[str, ...]]:
    """Return the links on which at least one node does not receive the other's messages."""
    running = set(reports).union(*(report.hears for report in reports.values()))
    return {
        tuple(sorted((node_id, other_id)))
        for node_id, report in reports.items()
        for other_id in running - {node_id, *report.hears}
    }


def slow_links(reports: Mapping[str, HealthReport]) -> set[tuple[str, ...]]:
    """Return the links whose round trip is too long."""
    return {
        (one, other)
        for one, other in combinations(sorted(reports), 2)
        if _round_trip_seconds(reports, one, other) > USABLE_ROUND_TRIP_SECONDS
    }


def _round_trip_seconds(reports: Mapping[str, HealthReport], one: str, other: str) -> float:
    """Return the link's round trip without the time that the disks can explain, or 0 if it is unknown."""
    seconds = 0.0
    for report, peer_id in ((reports[one], other), (reports[other], one)):
        if peer_id not in report.hears or peer_id not in report.heartbeat_ages_ms:
            return 0.0
        seconds += report.heartbeat_ages_ms[peer_id] / 1000
        seconds -= SYNCS_PER_MESSAGE * (report.sync_seconds or 0.0)
    return seconds
