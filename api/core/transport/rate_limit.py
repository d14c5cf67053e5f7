"""`rate_limit` of cluster.yml: a token bucket for each client address (a /64 of IPv6), on this node alone."""

from __future__ import annotations

from collections import OrderedDict

from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.client_address import address_of
from deskraft.node.config.web import RateLimit

MAX_ADDRESSES = 50_000  # the one that was silent for longest is forgotten


class RateLimiter:
    """See the module."""

    def __init__(self) -> None:
        self._buckets: OrderedDict[str, tuple[float, float]] = OrderedDict()  # tokens left, and when

    def admit(self, limit: RateLimit, address: str | None, now: float) -> None:
        """Take a token. Raises `ApiError("overloaded")` when there is none; the next one comes within a second."""
        client = address_of(address)
        tokens, at = self._buckets.pop(client, (limit.burst, now))
        tokens = min(limit.burst, tokens + (now - at) * limit.per_second)
        self._buckets[client] = (tokens - 1 if tokens >= 1 else tokens, now)
        if len(self._buckets) > MAX_ADDRESSES:
            self._buckets.popitem(last=False)
        if tokens < 1:
            raise ApiError(
                "overloaded", f"The limit is {limit.per_second} requests a second from one address."
            )
