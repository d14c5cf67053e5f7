"""Finds out from the nodes' link failures which node is refused, by which peers, and why."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple

from deskraft.wire.cluster import LinkFailureView

# A running node retries a failed link every two seconds, so an older failure of its links is over.
CURRENT_SECONDS = 5
NO_CONNECTION = "no-connection"
# A tunnel or a proxy in front of a stopped node fails in these ways too. The most telling kind comes last.
_UNCERTAIN_KINDS = ("closed", "no-tls")


class Refusal(NamedTuple):
    """The peers `by` refuse the node `node_id` for one reason."""

    node_id: str
    by: list[str]
    kind: str
    reason: str


def refusals_of(failures: Iterable[LinkFailureView], running: Collection[str]) -> list[Refusal]:
    """Return the current refusals of the `running` nodes, and the last ones of the other nodes.

    Two nodes often refuse each other. The more telling reason is kept, and then the one against the node with more refusals.
    """
    latest_last = sorted(failures, key=lambda failure: (_certainty(failure), -failure.seconds_ago))
    by_ends = {
        (failure.node_id, failure.peer_id): failure
        for failure in latest_last
        if _is_refusal(failure, running)
    }
    counts = Counter(node_id for pair in set(map(frozenset, by_ends)) for node_id in pair)

    def weight(failure: LinkFailureView) -> tuple[int, int]:
        return _certainty(failure), counts[failure.node_id]

    refusers = defaultdict(list)
    for (node_id, peer_id), failure in sorted(by_ends.items()):
        if weight(failure) >= weight(by_ends.get((peer_id, node_id), failure)):
            refusers[node_id, failure.kind, failure.reason].append(peer_id)
    return [Refusal(node_id, by, kind, reason) for (node_id, kind, reason), by in refusers.items()]


def _is_refusal(failure: LinkFailureView, running: Collection[str]) -> bool:
    if failure.kind == NO_CONNECTION:
        return False
    if failure.node_id not in running:
        return failure.kind not in _UNCERTAIN_KINDS
    if failure.kind in _UNCERTAIN_KINDS and failure.peer_id not in running:
        return False
    return failure.seconds_ago < CURRENT_SECONDS


def _certainty(failure: LinkFailureView) -> int:
    return _UNCERTAIN_KINDS.index(failure.kind) if failure.kind in _UNCERTAIN_KINDS else len(_UNCERTAIN_KINDS)
