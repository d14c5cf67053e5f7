"""This node's certificates as its verdict reports them."""

import time

from deskraft.api.core.local_time import instant_of_ms
from deskraft.node.transport.certificates import WARN_SECONDS, Certificates
from deskraft.wire.cluster import ExpiryView


def own_expiries(certificates: Certificates, node_id: str) -> list[ExpiryView]:
    """Return the certificates that have expired, or expire within WARN_SECONDS."""
    now = time.time()
    return [
        ExpiryView(node_id, setting, instant_of_ms(int(ends_at * 1000)), has_expired=ends_at <= now)
        for setting, ends_at in certificates.ends().items()
        if ends_at - now < WARN_SECONDS
    ]
