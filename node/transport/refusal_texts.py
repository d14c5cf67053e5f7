"""The reasons for refusing a peer, as both ends log them."""

from deskraft.node.raft.program import OTHER_RULES, OTHER_VERSION

OTHER_HOST = "other-host"
CLOSED = "closed"  # The listener closed the handshake without a response.
NO_TLS = "no-tls"

_REFUSALS = {
    "not-a-member": "not a node of the cluster",
    "other-disk": "the cluster has a different disk registered for it",
    "other-founding": "its cluster id differs, as after a restore, recovery or migration of only some nodes",
    CLOSED: "its secret file, cluster name, peer_tls or addresses differ",
    NO_TLS: "it does not use peer_tls, which is required",
    OTHER_HOST: "its certificate is for another host",
    OTHER_RULES: "its build applies commands by different rules. Install compatible releases on all nodes",
    OTHER_VERSION: "its release does not support the cluster's version. Install the release that the other nodes run",
}


def refusal_text(code: str) -> str:
    """Return the text for a verdict's code, or the code itself if it is from a later release."""
    return _REFUSALS.get(code, code)
