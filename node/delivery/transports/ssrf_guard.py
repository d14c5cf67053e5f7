"""SSRF protection for webhooks: checks the address in the URL and the addresses that its host resolves to.

A coworking administrator supplies a URL, and a node inside the operator's network requests it. Without restrictions, this could
make the node call its own machine, its neighbours or a cloud metadata service: server-side request forgery (OWASP SSRF
prevention; Standard Webhooks 1.0, "Server side request forgery"). Requests therefore go only to public internet addresses, and
to hosts that the operator allows in cluster.yml (`outbox.webhook_allow`).

Invariants:
- The address that is checked is the address that is connected to. Checking a name is not enough, because it may resolve
  differently a moment later (DNS rebinding). The connector calls `AllowedHosts.strict_socket` with the exact socket address
  that it connects to next.
- An IPv4 address is public unless it is in a special-purpose registry (RFC 6890). An IPv6 address is rejected unless it is
  global unicast (2000::/3, RFC 4291), which excludes loopback, unique-local, link-local, multicast, IPv4-mapped and NAT64
  addresses by construction. Within that range, reserved addresses and those that embed an IPv4 address (6to4, Teredo) are
  rejected too.
- A URL is parsed once, with the HTTP client's own parser, so the check and the client cannot disagree about its host.
"""

import errno
import ipaddress
import re
import socket
from collections.abc import Iterable
from dataclasses import dataclass

from aiohttp.abc import AbstractResolver
from yarl import URL

MAX_URL_CHARACTERS = 1024
MAX_HOST_CHARACTERS = 253  # The maximum length of a DNS name (RFC 1035).
HTTP_PORTS = {"http": 80, "https": 443}

# Only visible ASCII: no spaces, control characters or anything else that a parser would normalise.
_URL_CHARACTERS = re.compile(r"[!-~]+")
# Characters that RFC 3986 does not allow in a URL. Parsers differ in how they treat a backslash.
_NEVER_IN_URL = re.compile(r'[\\"<>^`{|}]')
_LABEL = r"[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?"  # One DNS label, of at most 63 characters (RFC 1035).
_NAME = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
# Matches hosts whose last label is a number. WHATWG URL parses them as IPv4, and `inet_aton` accepts 127.1 and 0x7f000001.
_NUMERIC = re.compile(r"(?:.*\.)?(?:[0-9]+|0x[0-9a-f]*)")

_AUTHORITY = re.compile(r"(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::[0-9]{1,5})?")

Address = ipaddress.IPv4Address | ipaddress.IPv6Address
Network = ipaddress.IPv4Network | ipaddress.IPv6Network
AddressInfo = tuple[int, int, int, str, tuple[str, int] | tuple[str, int, int, int]]

_REFUSED_V4 = tuple(
    (ipaddress.IPv4Network(network), what)
    for network, what in (
        ("0.0.0.0/8", "unspecified"),
        ("10.0.0.0/8", "private"),
        ("100.64.0.0/10", "shared by a carrier's NAT"),
        ("127.0.0.0/8", "loopback"),
        ("169.254.0.0/16", "link-local"),
        ("172.16.0.0/12", "private"),
        ("192.0.0.0/24", "reserved"),
        ("192.0.2.0/24", "for documents"),
        ("192.88.99.0/24", "a 6to4 relay"),
        ("192.168.0.0/16", "private"),
        ("198.18.0.0/15", "for benchmarks"),
        ("198.51.100.0/24", "for documents"),
        ("203.0.113.0/24", "for documents"),
        ("224.0.0.0/4", "multicast"),
        ("240.0.0.0/4", "reserved"),
    )
)
_GLOBAL_UNICAST = ipaddress.IPv6Network("2000::/3")
# Used only to name the reason for a rejection; all these networks are outside 2000::/3.
_NOT_GLOBAL_UNICAST = tuple(
    (ipaddress.IPv6Network(network), what)
    for network, what in (
        ("::/128", "unspecified"),
        ("::1/128", "loopback"),
        ("::ffff:0:0/96", "IPv4-mapped"),
        ("64:ff9b::/96", "NAT64"),
        ("64:ff9b:1::/48", "NAT64"),
        ("fc00::/7", "unique-local"),
        ("fe80::/10", "link-local"),
        ("ff00::/8", "multicast"),
    )
)
_REFUSED_V6 = tuple(
    (ipaddress.IPv6Network(network), what)
    for network, what in (
        ("2001::/32", "Teredo"),
        ("2001::/23", "reserved"),
        ("2001:db8::/32", "for documents"),
        ("2002::/16", "6to4"),
        ("3fff::/20", "for documents"),
    )
)


class BadUrlError(ValueError):
    """The URL is not allowed for a webhook; the message explains why to the user."""


class RefusedAddressError(OSError):
    """A connection to an address that webhooks may not reach was blocked. It is an OSError, like other connection failures."""


@dataclass(frozen=True)
class Target:
    """A syntactically validated webhook URL, parsed for the HTTP client."""

    url: URL
    host: str  # In lower case and IDNA form, without brackets or a trailing dot.
    port: int


@dataclass(frozen=True)
class AllowedHosts:
    """The operator's allowlist of host names, addresses and networks, each for all ports or for one port.

    An allowed name may resolve to any address. An allowed address or network may be reached by any name; like every address, it
    is checked on connect.
    """

    names: frozenset[tuple[str, int | None]]
    networks: tuple[tuple[Network, int | None], ...]

    @classmethod
    def of(cls, texts: Iterable[str]) -> AllowedHosts:
        """Parse allowlist entries: `host`, `host:port`, an address, `address:port`, `[IPv6 address]:port` or a network. Raises ValueError."""
        names, networks = set(), []
        for text in texts:
            host, port = _entry(text)
            if isinstance(host, str):
                names.add((host, port))
            else:
                networks.append((host, port))
        return cls(frozenset(names), tuple(networks))

    def has_name(self, host: str, port: int) -> bool:
        """Return whether the host name is allowed on this port, whatever addresses it resolves to."""
        return (host, None) in self.names or (host, port) in self.names

    def refusal(self, address: Address, port: int) -> str | None:
        """Return why the address is blocked, such as "private", or None if it is public or in an allowed network."""
        reason = refusal_of(address)
        allowed = any(
            address in network and allowed_port in (None, port) for network, allowed_port in self.networks
        )
        return None if allowed else reason

    def strict_socket(self, info: AddressInfo) -> socket.socket:
        """Check the address in `info` and return a socket for the connector to connect to it. Raise RefusedAddressError if it is blocked."""
        family, kind, protocol, _, (text, port, *_) = info
        address = address_of(text)
        reason = "not an IP address" if address is None else self.refusal(address, port)
        if reason is not None:
            raise RefusedAddressError(errno.EACCES, f"the address {text} is {reason}")
        return socket.socket(family, kind, protocol)


def _entry(text: str) -> tuple[str | Network, int | None]:
    if "/" in text:
        return ipaddress.ip_network(text), None
    bare = _plain_host(_unbracketed(text))
    if bare is not None:
        return _named(bare), None
    name, _, port = text.rpartition(":")
    host = _plain_host(_unbracketed(name))
    if host is None or not re.fullmatch(r"[0-9]{1,5}", port) or not 1 <= int(port) <= 65535:
        raise ValueError(f"{text!r} is neither a host nor host:port")
    return _named(host), int(port)


def _named(host: str) -> str | Network:
    return host if address_of(host) is None else ipaddress.ip_network(host)


def _unbracketed(text: str) -> str:
    return text[1:-1] if text.startswith("[") and text.endswith("]") else text


def _plain_host(text: str) -> str | None:
    """Return a host name or IP address in its canonical form for comparison, or None if it is neither."""
    address = address_of(text)
    if address is not None:
        return str(address)
    name = text.lower().removesuffix(".")
    valid = len(name) <= MAX_HOST_CHARACTERS and _NAME.fullmatch(name) and not _NUMERIC.fullmatch(name)
    return name if valid else None


def address_of(host: str) -> Address | None:
    """Parse the host as an IP address, or return None if it is not one."""
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def refusal_of(address: Address) -> str | None:
    """Return why the address is not public, such as "loopback", or None if it is a public internet address."""
    if isinstance(address, ipaddress.IPv4Address):
        return next((reason for network, reason in _REFUSED_V4 if address in network), None)
    if address not in _GLOBAL_UNICAST:
        return next((reason for network, reason in _NOT_GLOBAL_UNICAST if address in network), "reserved")
    return next((reason for network, reason in _REFUSED_V6 if address in network), None)


def target_of(text: str) -> Target:
    """Parse a webhook URL strictly, raising BadUrlError if it is invalid. The host's address is not checked here."""
    if len(text) > MAX_URL_CHARACTERS:
        raise BadUrlError(f"longer than {MAX_URL_CHARACTERS} characters")
    if not _URL_CHARACTERS.fullmatch(text) or _NEVER_IN_URL.search(text):
        raise BadUrlError("has characters that do not belong in a URL; names in other scripts go in as xn--…")
    scheme, separator, rest = text.partition("://")
    authority = re.split("[/?#]", rest, maxsplit=1)[0]
    if scheme.lower() not in HTTP_PORTS or not separator or not authority:
        raise BadUrlError("neither http:// nor https:// with a host")
    if "@" in authority:
        raise BadUrlError(
            "must not contain a user name or password; receivers authenticate events by their signature"
        )
    if "#" in text:
        raise BadUrlError("has a fragment, which is never sent")
    if not _AUTHORITY.fullmatch(authority):
        raise BadUrlError("its host is neither a name nor a plain address")
    try:
        url = URL(text)
        host, port = url.raw_host, url.port
    except ValueError:
        raise BadUrlError("not a URL") from None
    plain = None if host is None else _plain_host(host)
    if plain is None:
        raise BadUrlError("its host is neither a name nor a plain address")
    if port is None or not 1 <= port <= 65535:
        raise BadUrlError("has an invalid port")
    return Target(url, plain, port)


def refuse_literal(target: Target, allowed: AllowedHosts) -> None:
    """Raise BadUrlError if the URL's host is an IP address literal that is blocked."""
    address = address_of(target.host)
    reason = None if address is None else allowed.refusal(address, target.port)
    if reason is not None:
        raise BadUrlError(refusal_text(target.host, reason))


async def refuse_entry(target: Target, allowed: AllowedHosts, resolver: AbstractResolver) -> None:
    """Validate a newly entered URL early: raise BadUrlError if all addresses that it currently resolves to are blocked.

    This is only a convenience; `AllowedHosts.strict_socket` enforces the rule. A name that does not resolve is accepted, since
    it may resolve later.
    """
    refuse_literal(target, allowed)
    if address_of(target.host) is not None or allowed.has_name(target.host, target.port):
        return
    try:
        results = await resolver.resolve(target.host, target.port, socket.AF_UNSPEC)
    except OSError:
        return
    addresses = [address for result in results if (address := address_of(result["host"])) is not None]
    refusals = [what for address in addresses if (what := allowed.refusal(address, target.port)) is not None]
    if refusals and len(refusals) == len(addresses):
        raise BadUrlError(refusal_text(target.host, refusals[0]))


def refusal_text(host: str, what: str) -> str:
    """Return the error message about a blocked address, for the administrator and the log."""
    return f"the address of {host} is {what}; only the operator can allow it, in outbox.webhook_allow of cluster.yml"
