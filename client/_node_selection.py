"""Chooses the node for the next request. Does no I/O and reads no clock: the caller passes the time.

**Health.** The client stays with a healthy node. A failed node is skipped with exponential backoff, and is tried only when no
other node responds. Otherwise a frozen process, which accepts connections but never replies, would add its timeout to every
call during an election.

**Distance.** A node's distance is the minimum of its recent round trips. Nodes within `NEAR_MS` or `NEAR_SHARE` of the nearest
count as near. The client picks one of them at random, which spreads clients over the cluster. It moves to a nearer node only
after `ROUNDS_TO_MOVE` consecutive rounds of measurements.

**Discovery.** Configured servers are never dropped. A discovered address may be unreachable or, in another network, belong to
an unrelated host. Such an address is tried last, and gets no token until it has reported the expected member id
(`Transport.visit`). An address that is *remembered* from an earlier run must also report the cluster's name, and until then
not even its member list is believed.
"""

import math
import re
from collections import deque
from collections.abc import Mapping, Sequence
from random import Random
lazy import ipaddress
lazy from urllib.parse import urlsplit

lazy from yarl import URL

REFUSED_PENALTY_SECONDS = 0.25
SILENT_PENALTY_SECONDS = 2.0
MAX_PENALTY_SECONDS = 8.0
MAX_SERVERS = 16
SAMPLES_KEPT = 4
NEAR_MS = 5.0  # A latency difference this small is negligible in a budget of 200 ms.
NEAR_SHARE = 0.3
ROUNDS_TO_MOVE = 2

# Matches a host name as `urlsplit` returns it: in lower case, and IPv6 without brackets.
_HOST = re.compile(r"[a-z0-9._-]+|[0-9a-f:.]+(%[a-z0-9]+)?")


class ServerListError(ValueError):
    """The server list is invalid. The error message is a single line."""


def parse_servers(text: str) -> list[str]:
    """Parse "URL[,URL…]" into base URLs. A bare host:port uses HTTP; a bare port reuses the previous scheme, host and path.

    For example, `http://127.0.0.1:8001,8002,8003` is three servers. Raises `ServerListError`.
    """
    servers: list[str] = []
    for part in (chunk.strip() for chunk in text.split(",")):
        if not part:
            continue
        if part.isdigit() and servers:
            previous = urlsplit(servers[-1])
            host = f"[{previous.hostname}]" if ":" in (previous.hostname or "") else previous.hostname
            part = f"{previous.scheme}://{host}:{part}{previous.path}"
        elif "://" not in part:
            part = f"http://{part}"
        server = _checked(_with_ascii_host(part)).rstrip("/")
        if server not in servers:
            servers.append(server)
    if not servers:
        raise ServerListError("no server given")
    if len(servers) > MAX_SERVERS:
        raise ServerListError(f"{len(servers)} servers given; at most {MAX_SERVERS}")
    return servers


def _with_ascii_host(url: str) -> str:
    """Convert a host such as `столы.рф` as the nodes convert their own URLs."""
    try:
        return url if urlsplit(url).netloc.isascii() else str(URL(url))
    except ValueError:
        return url  # `_checked` refuses it.


def _checked(url: str) -> str:
    try:
        parts = urlsplit(url)
        parts.port  # noqa: B018 - reading it is what checks it
    except ValueError as error:
        raise ServerListError(f"bad server {url!r}: {error}") from None
    if (
        parts.scheme not in ("http", "https")
        or not _HOST.fullmatch(parts.hostname or "")
        or parts.query
        or parts.fragment
    ):
        raise ServerListError(f"bad server {url!r}: http://HOST:PORT expected")
    if parts.username is not None:
        raise ServerListError("bad server: the URL must not contain credentials")
    return url


class _Server:
    __slots__ = ("aside_until", "cluster", "failures", "given", "member", "met", "samples_ms", "url")

    def __init__(self, url: str, *, given: bool) -> None:
        self.url = url
        self.given = given
        self.met = given
        self.member = ""  # The member id expected at this URL, as reported by the cluster.
        self.cluster = ""  # The cluster name expected at this URL, if the server is remembered.
        self.failures = 0
        self.aside_until = 0.0
        self.samples_ms: deque[float] = deque(maxlen=SAMPLES_KEPT)

    @property
    def distance_ms(self) -> float:
        """The minimum of the recent round-trip times. Taking the minimum excludes queueing delay, as in BBR."""
        return min(self.samples_ms, default=math.inf)


class NodeSelection:
    """The known servers and their health. Times are seconds of one monotonic clock."""

    def __init__(self, given: Sequence[str], random: Random) -> None:
        self._random = random
        self._given = list(given)
        self._servers = {url: _Server(url, given=True) for url in given}
        self._preferred = random.choice(self._given)  # A random choice spreads clients over all nodes.
        self._settled = False
        self._far_rounds = 0
        self._displaced = False

    @property
    def urls(self) -> tuple[str, ...]:
        """The URLs of all servers: configured servers first, then discovered ones."""
        return tuple(self._servers)

    @property
    def preferred(self) -> str:
        """The URL of the server that is tried first."""
        return self._preferred

    @property
    def undecided(self) -> bool:
        """Whether latency should be measured soon: it never was, the last round favoured another node, or a failover occurred."""
        return not self._settled or self._displaced or self._far_rounds > 0

    def healthy(self, now: float) -> list[str]:
        """Return the servers that are not in backoff: the preferred server first, then by latency, and unverified servers last."""
        return [url for url in self._in_order() if self._servers[url].aside_until <= now]

    def put_aside(self, now: float) -> list[str]:
        """Return the servers that are in backoff, ordered by when their backoff ends."""
        aside = [server for server in self._servers.values() if server.aside_until > now]
        return [server.url for server in sorted(aside, key=lambda server: server.aside_until)]

    def answered(self, url: str) -> None:
        """Record a server's response: clear its backoff, and prefer it if the preferred server has failed."""
        if server := self._servers.get(url):
            server.failures = 0
            server.aside_until = 0.0
            if self._servers[self._preferred].failures:
                self._preferred = url
                self._displaced = True

    def failed(self, url: str, now: float, penalty_seconds: float) -> None:
        """Record a connection failure or timeout, and put the server in exponential backoff."""
        if server := self._servers.get(url):
            seconds = min(penalty_seconds * 2**server.failures, MAX_PENALTY_SECONDS)
            server.aside_until = now + seconds
            server.failures = min(server.failures + 1, 16)

    def busy(self, url: str) -> None:
        """Record that a live server cannot serve requests now: prefer the next server, without a backoff."""
        if url == self._preferred:
            order = self._in_order()
            self._preferred = order[1 % len(order)]
            self._displaced = True

    def pass_on(self, url: str, now: float) -> None:
        """Prefer the healthy server that follows `url` in a fixed order, so that a search reaches the distant servers too."""
        ring = sorted(self.healthy(now))
        following = [other for other in ring if other > url]
        if following:
            self._preferred = following[0]
        elif ring:
            self._preferred = ring[0]

    def leave(self, url: str, now: float) -> None:
        """Move on from a server that may be cut off, without a backoff, until latency brings the client back."""
        self.pass_on(url, now)
        self._displaced = True

    # --- Latency ---------------------------------------------------------------------------------------

    def measured(self, url: str, milliseconds: float) -> None:
        """Record a server's round-trip time, and clear its backoff because it is reachable."""
        if server := self._servers.get(url):
            server.failures = 0
            server.aside_until = 0.0
            server.samples_ms.append(milliseconds)

    def round_trip_seconds(self, url: str) -> float:
        """Return a server's distance, or 0 if it has not been measured."""
        server = self._servers.get(url)
        if server is None or not server.samples_ms:
            return 0.0
        return server.distance_ms / 1000

    def settle(self) -> None:
        """Choose the preferred server after a round of latency measurements.

        The first round picks a random near server. Later the choice changes only after `ROUNDS_TO_MOVE` consecutive rounds in
        which the preferred server was not near.
        """
        candidates = [
            server
            for server in self._servers.values()
            if server.met and not server.failures and server.samples_ms
        ]
        if not candidates:
            return
        self._displaced = False
        least_ms = min(server.distance_ms for server in candidates)
        bound_ms = least_ms + max(NEAR_MS, least_ms * NEAR_SHARE)
        near = [server.url for server in candidates if server.distance_ms <= bound_ms]
        if not self._settled:
            self._settled = True
            self._preferred = self._random.choice(near)
        elif self._preferred in near:
            self._far_rounds = 0
        elif self._far_rounds + 1 < ROUNDS_TO_MOVE:
            self._far_rounds += 1
        else:
            self._far_rounds = 0
            self._preferred = self._random.choice(near)

    # --- Member discovery ------------------------------------------------------------------------------

    def learn(self, source: str, members: Mapping[str, str], *, discard: bool = True) -> None:
        """Record the URL or `host:port` of each member as reported by `source`. `discard` drops discovered
        members that have left.

        A loopback address is accepted only from a server on loopback. From a remote one it would name an
        unrelated local program.
        """
        source_url = urlsplit(source)
        member_by_url = dict.fromkeys(self._given, "")
        for member, address in members.items():
            url = self.member_url(address)
            try:
                parts = urlsplit(_checked(url))
            except ServerListError:
                continue
            if _is_loopback(parts.hostname) and not _is_loopback(source_url.hostname):
                continue
            member_by_url[url] = member
        if not discard:
            member_by_url = {url: server.member for url, server in self._servers.items()} | member_by_url
        urls = list(member_by_url)[:MAX_SERVERS]
        self._servers = {url: self._kept_or_new(url, member_by_url[url]) for url in urls}
        if self._preferred not in self._servers:
            self._preferred = urls[0]

    def remember(self, cluster: str, members: Mapping[str, str]) -> None:
        """Add the URLs, by member id, that an earlier run found in the cluster named `cluster`."""
        for member, address in members.items():
            url = self.member_url(address)
            if url not in self._servers:
                self._servers[url] = self._kept_or_new(url, member)
                self._servers[url].cluster = cluster

    def is_remembered(self, url: str) -> bool:
        """Return whether the server was added by `remember`."""
        return url in self._servers and bool(self._servers[url].cluster)

    def _kept_or_new(self, url: str, member: str) -> _Server:
        server = self._servers.get(url) or _Server(url, given=url in self._given)
        if not server.given and server.member != member:
            server.met = False  # the address now belongs to another server
        server.member = member
        return server

    def member_url(self, source_url: str) -> str:
        """Return the URL of a discovered member, with HTTPS if any configured server uses HTTPS, so tokens are never sent unencrypted."""
        scheme, _, address = source_url.rpartition("://")
        if any(url.startswith("https:") for url in self._given):
            scheme = "https"
        return f"{scheme or 'http'}://{address}"

    def is_met(self, url: str) -> bool:
        """Return whether a token may be sent to `url`: the server is configured, or has reported the expected member id."""
        server = self._servers.get(url)
        return server is not None and server.met

    def foreign_urls(self) -> list[str]:
        """Return the discovered servers that have not confirmed their member id. No token is sent to them."""
        return [url for url, server in self._servers.items() if not server.met]

    def meet(self, url: str, member: str, cluster: str = "") -> bool:
        """Record the member id and cluster name that a server reports; return whether they are the expected ones."""
        server = self._servers.get(url)
        if server is None or (not server.met and server.member != member):
            return False
        if server.cluster and server.cluster != cluster:
            return False
        server.met = True
        return True

    def _in_order(self) -> list[str]:
        urls = list(self._servers)
        start = urls.index(self._preferred)
        others = [self._servers[url] for url in urls[start + 1 :] + urls[:start]]
        others.sort(key=lambda server: (not server.met, server.distance_ms))
        return [self._preferred, *(server.url for server in others)]


def _is_loopback(host: str | None) -> bool:
    if host is None:
        return False
    if host == "localhost":
        return True
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
