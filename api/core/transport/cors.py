"""The members' origins: which pages may call this node, and which nodes its page may call.

They come from the replicated membership, so adding a member needs no restart. They are refreshed at most once
a second, and promptly for an unknown origin, which may be a new member's.
"""

from __future__ import annotations

import time
from functools import lru_cache
from ipaddress import ip_address

from deskraft.api.core.problems import ApiError
from deskraft.node.config.cluster_file import Config
from deskraft.node.replica import Replica

REFRESH_EVERY_SECONDS = 1.0
MIN_REFRESH_SECONDS = 0.05  # for an unknown origin; bounds the work that untrusted clients cause

_LOOPBACK_NAMES = {"127.0.0.1": "localhost", "[::1]": "localhost"}


class Origins:
    """The origins as of the newest record that this node has applied."""

    def __init__(self, replica: Replica, config: Config) -> None:
        self._replica = replica
        public_url = config.web.public_url
        self.know_names = public_url != ""  # else any name is right
        urls = (public_url, *(node.url for node in config.nodes.values()))
        self._public = frozenset(url for url in urls if url)
        self._schemes = _schemes(config)
        self._record: tuple[str, ...] = ()
        self._origins: frozenset[str] = frozenset()
        self._checked_at = float("-inf")

    def current(self) -> frozenset[str]:
        """All of them, not older than REFRESH_EVERY_SECONDS."""
        self._refresh(REFRESH_EVERY_SECONDS)
        return self._origins

    def allows(self, origin: str) -> bool:
        """Whether a page from there may read this node's answers."""
        if origin in self.current():
            return True
        self._refresh(MIN_REFRESH_SECONDS)
        return origin in self._origins

    def refuse_wrong_host(self, called: str) -> None:
        """Raise `ApiError("wrong-host")` unless its clients may call this node so: by an address, or a name that it knows.

        `called`: the origin to which the client believes to talk.

        With `public_url` the names are known, and a page that has had its own name point here (DNS rebinding) gets nothing.
        Without it every name is taken, for a proxy may have any.
        """
        if not self.know_names:
            return
        host = called.partition("://")[2]
        name = host.rpartition(":")[0] if host.rpartition(":")[2].isdigit() else host
        known = name == "localhost" or _is_address(name.strip("[]"))
        if not known and not self.allows(f"http://{host}") and not self.allows(f"https://{host}"):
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


@lru_cache(maxsize=16)
def _is_address(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


def _schemes(config: Config) -> tuple[str, ...]:
    """By which members' pages are reached."""
    if config.tls is None:
        return ("http",)
    return ("https",) if config.tls.mode == "require" else ("http", "https")


def _hosts_of(api: str) -> list[str]:
    """How one member is called, with its port; a loopback address is also reached by its name."""
    host, _, port = api.rpartition(":")
    return [api, f"{_LOOPBACK_NAMES[host]}:{port}"] if host in _LOOPBACK_NAMES else [api]
