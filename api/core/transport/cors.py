"""The cluster members' origins, which determine the pages that may call this node and the nodes that its page may call.

The origins come from the replicated membership, so adding a member needs no restart. They are refreshed at most once a second,
or sooner for an unknown origin, which may belong to a new member.
"""

import time
from functools import lru_cache

from deskraft.api.core.problems import ApiError
from deskraft.name_resolution import is_ip
from deskraft.node.config.cluster_file import Config
from deskraft.node.replica import Replica

REFRESH_EVERY_SECONDS = 1.0
# Minimum interval between refreshes caused by unknown origins. It bounds the work that untrusted clients cause.
MIN_REFRESH_SECONDS = 0.05

_LOOPBACK_NAMES = {"127.0.0.1": "localhost", "[::1]": "localhost"}
_is_address = lru_cache(maxsize=16)(is_ip)


class Origins:
    """The allowed origins, derived from the latest membership that this node has applied."""

    def __init__(self, replica: Replica, config: Config) -> None:
        self._replica = replica
        public_origin = config.web.public_origin
        self.know_names = public_origin != ""  # Without `public_url`, any host name is accepted.
        urls = (public_origin, *(node.url for node in config.nodes.values()))
        self._public = frozenset(url for url in urls if url)
        self._schemes = schemes_of(config)
        self._record: tuple[str, ...] = ()
        self._origins: frozenset[str] = frozenset()
        self._checked_at = float("-inf")

    def current(self) -> frozenset[str]:
        """Return all allowed origins, at most REFRESH_EVERY_SECONDS out of date."""
        self._refresh(REFRESH_EVERY_SECONDS)
        return self._origins

    def allows(self, origin: str) -> bool:
        """Return whether a page from `origin` may read this node's responses."""
        if origin in self.current():
            return True
        self._refresh(MIN_REFRESH_SECONDS)
        return origin in self._origins

    def refuse_wrong_host(self, called: str) -> None:
        """Raise `ApiError("wrong-host")` unless the requested host is an IP address, localhost or one of the cluster's names.

        `called` is the origin that the client requested. The check defeats DNS rebinding, in which an attacker's host name
        resolves to this node. Without `public_url` every name is accepted, because a proxy may have any name.
        """
        if not self.know_names:
            return
        host = called.partition("://")[2]
        name = host.rpartition(":")[0] if host.rpartition(":")[2].isdigit() else host
        always_allowed = name == "localhost" or _is_address(name.strip("[]"))
        if not always_allowed and not self.allows(f"http://{host}") and not self.allows(f"https://{host}"):
            raise ApiError("wrong-host")

    def _refresh(self, age_seconds: float) -> None:
        now = time.monotonic()
        if now - self._checked_at < age_seconds:
            return
        self._checked_at = now
        record = tuple(member.api for member in self._replica.status().members)
        if record != self._record:
            self._record = record
            self._origins = self._public | {
                f"{scheme}://{host}" for api in record for host in _hosts_of(api) for scheme in self._schemes
            }


def schemes_of(config: Config) -> tuple[str, ...]:
    """Return the URL schemes under which members serve, the safer one first.

    Plain HTTP is included only if the configuration allows it, because a joining node sends the secret member
    token to these URLs.
    """
    if config.tls is None:
        return ("http",)
    return ("https",) if config.tls.mode == "require" else ("https", "http")


def _hosts_of(api: str) -> list[str]:
    """Return the `host:port` forms of a member's API address. A loopback address also gets the form with `localhost`."""
    host, _, port = api.rpartition(":")
    return [api, f"{_LOOPBACK_NAMES[host]}:{port}"] if host in _LOOPBACK_NAMES else [api]
