"""The `rate_limit` setting of cluster.yml: a node-local token bucket for each client address (a /64 for IPv6)."""

from collections import OrderedDict

from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.client_address import address_of
from deskraft.node.config.web import RateLimit

# Client addresses that the rate limiter tracks. The least recently seen address is evicted.
MAX_ADDRESSES = 50_000


class RateLimiter:
    """A node-local token bucket for each client address."""

    def __init__(self) -> None:
        # Per client: the tokens left, and the time of the last update.
        self._buckets: OrderedDict[str, tuple[float, float]] = OrderedDict()

    def admit(self, limit: RateLimit, address: str | None, now: float) -> None:
        """Take a token from the client's bucket. Raises `ApiError("overloaded")` if it is empty; a token is added within a second."""
        client = address_of(address)
        tokens, updated_at = self._buckets.pop(client, (limit.burst, now))
        tokens = min(limit.burst, tokens + (now - updated_at) * limit.per_second)
        self._buckets[client] = (tokens - 1 if tokens >= 1 else tokens, now)
        if len(self._buckets) > MAX_ADDRESSES:
            self._buckets.popitem(last=False)
        if tokens < 1:
            raise ApiError(
                "overloaded", f"The limit is {limit.per_second} requests a second from one address."
            )
