"""The reasons for refusing a peer, as both ends log them."""

from __future__ import annotations

from deskraft.node.raft.program import OTHER_RULES, OTHER_VERSION

OTHER_HOST = "other-host"

_REFUSALS = {
    "not-a-member": "not a node of the cluster",
    "other-disk": "the cluster has a different disk registered for it",
    "other-founding": "its cluster id differs (after deskraft migrate: see its --help)",
    OTHER_HOST: "its certificate is for another host",
    OTHER_RULES: "its build applies commands by different rules. Install compatible releases on all nodes",
    OTHER_VERSION: "its release does not support the cluster's version. Install the release that the other nodes run",
}


def refusal_text(code: str) -> str:
    """Return the text for a verdict's code, or the code itself if it is from a later release."""
    return _REFUSALS.get(code, code)
