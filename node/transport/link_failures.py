"""The latest reasons why this node has no link with a peer, for `deskraft cluster status` and the doctor."""

import time
from collections.abc import Collection

from deskraft.wire.cluster import LinkFailureView


class LinkFailures:
    """The last failure of each kind, in each direction. Only configured or authenticated peers are recorded."""

    def __init__(self) -> None:
        # The reason and the time, by (node id, peer id, kind).
        self._failures: dict[tuple[str, str, str], tuple[str, float]] = {}

    def record(self, node_id: str, peer_id: str, kind: str, reason: str) -> None:
        """Record that `node_id` could not connect to `peer_id`, or was refused by it."""
        self._failures[node_id, peer_id, kind] = reason, time.monotonic()

    def discard(self, peer_id: str) -> None:
        """Discard the failures with one peer."""
        self._failures = {key: failure for key, failure in self._failures.items() if peer_id not in key[:2]}

    def clear(self) -> None:
        """Discard all failures."""
        self._failures.clear()

    def with_peers(self, peer_ids: Collection[str]) -> list[LinkFailureView]:
        """Return the failures with these peers."""
        now = time.monotonic()
        return [
            LinkFailureView(node_id, peer_id, kind, reason, int(now - failed_at))
            for (node_id, peer_id, kind), (reason, failed_at) in sorted(self._failures.items())
            if node_id in peer_ids or peer_id in peer_ids
        ]
