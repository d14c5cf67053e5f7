"""Resolution of the client's address behind trusted proxies.

Any client can send `Forwarded` (RFC 7239) or `X-Forwarded-For`, so these headers are used only on connections from the
`trusted_proxies` in cluster.yml. They are read from the right: the first untrusted hop is the client. If both headers are
present, one of them was not set by the proxy, so both are ignored.
"""

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from itertools import islice
from typing import NamedTuple

from aiohttp import HttpVersion11, web

from deskraft.node.config.web import Network, WebConfig

IPV4_NETWORK, IPV6_NETWORK = 24, 56
IPV4_CLIENT, IPV6_CLIENT = 32, 64
MAX_HOPS = 32  # Proxy hops examined per request. No real proxy chain is longer.
MAX_ELEMENT_CHARACTERS = 512  # Maximum length of one hop's element in the `Forwarded` header.
MAX_CACHED_ADDRESSES = 1_024

_FORWARDED = "Forwarded"
_X_FOR, _X_PROTO, _X_HOST = "X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host"
_PROXY_HINTS = (_X_PROTO, _X_HOST, "X-Real-IP")
_PAIR = re.compile(r"""\s*([A-Za-z]+)=(?:"((?:[^"\\]|\\.)*)"|([^",;\s]*))\s*""")
_NODE = re.compile(r"[0-9A-Za-z:._%-]{1,100}")
_HOST = re.compile(r"(?:[A-Za-z0-9.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\])(?::[0-9]{1,5})?")

Address = IPv4Address | IPv6Address


class Client(NamedTuple):
    """A request's client: its IP address (None if unknown), and the origin that it requested, such as `https://desks.example.org`."""

    address: str | None
    origin: str


class _Hop(NamedTuple):
    address: str
    scheme: str
    host: str


def client_of(request: web.BaseRequest, config: WebConfig) -> Client:
    """Return the request's client, resolved through any trusted proxies."""
    scheme, host = request.scheme, request.host
    address = request.remote
    if not _is_trusted(address, config.trusted_proxies):
        return Client(address, f"{scheme}://{host}")
    for hop in islice(_hops(request), MAX_HOPS):
        address = hop.address
        scheme, host = hop.scheme or scheme, hop.host or host
        if not _is_trusted(address, config.trusted_proxies):
            break
    return Client(address, config.public_origin or f"{scheme}://{host}")


def _hops(request: web.BaseRequest) -> Iterator[_Hop]:
    """Return the forwarded hops, nearest first. Return no hops if both `Forwarded` and `X-Forwarded-For` are present."""
    standard = request.headers.getall(_FORWARDED, [])
    x_forwarded = request.headers.getall(_X_FOR, [])
    if bool(standard) == bool(x_forwarded):
        return iter(())
    return _standard_hops(",".join(standard)) if standard else _usual_hops(request, ",".join(x_forwarded))


def _standard_hops(text: str) -> Iterator[_Hop]:
    for element in _elements_from_right(text):
        # Limit the length, because the regular expression takes quadratic time and the input is untrusted.
        matches = _PAIR.findall(element) if len(element) <= MAX_ELEMENT_CHARACTERS else []
        pairs = {name.lower(): quoted or plain for name, quoted, plain in matches}
        yield _Hop(_node(pairs.get("for", "")), _scheme(pairs.get("proto", "")), _host(pairs.get("host", "")))


def _elements_from_right(text: str) -> Iterator[str]:
    """Split at unquoted commas from the right, so that a client's unclosed quote affects only its own element."""
    chunks: list[str] = []  # The chunks of the current element, in reverse order.
    quotes = 0
    for chunk in reversed(text.split(",")):
        chunks.append(chunk)
        quotes += chunk.count('"')
        if quotes % 2 == 0:
            yield ",".join(reversed(chunks))
            chunks, quotes = [], 0
    if chunks:
        yield ",".join(reversed(chunks))


def _usual_hops(request: web.BaseRequest, text: str) -> Iterator[_Hop]:
    """Yield the hops of `X-Forwarded-For`, nearest first, all with the same forwarded scheme and host.

    The last value of the scheme and host headers is used: the nearest proxy wrote it, whereas the client may have written the first.
    """
    scheme = _scheme(request.headers.get(_X_PROTO, "").rpartition(",")[2].strip())
    host = _host(request.headers.get(_X_HOST, "").rpartition(",")[2].strip())
    for element in reversed(text.split(",")):
        yield _Hop(_node(element.strip()), scheme, host)


def _node(text: str) -> str:
    """Strip the port from an address such as `192.0.2.1:4711` or `[2001:db8::1]:4711`.

    The result is logged, so text with spaces or other unsafe characters becomes "unknown".
    """
    if text.startswith("["):
        text = text[1:].partition("]")[0]
    elif text.count(":") == 1:
        text = text.partition(":")[0]
    return text if _NODE.fullmatch(text) else "unknown"


def _scheme(text: str) -> str:
    return text.lower() if text.lower() in ("http", "https") else ""


def _host(text: str) -> str:
    return text.lower() if _HOST.fullmatch(text) else ""


@lru_cache(MAX_CACHED_ADDRESSES)
def _parsed(address: str | None) -> Address | None:
    try:
        parsed: Address = ip_address((address or "").partition("%")[0])
    except ValueError:
        return None
    if isinstance(parsed, IPv6Address) and parsed.ipv4_mapped is not None:
        return parsed.ipv4_mapped
    return parsed


def _is_trusted(address: str | None, networks: Sequence[Network]) -> bool:
    if not networks or (parsed := _parsed(address)) is None:
        return False
    return any(parsed in network for network in networks)


def is_loopback(address: str) -> bool:
    """Return whether the address is a loopback address."""
    parsed = _parsed(address)
    return parsed is not None and parsed.is_loopback


def is_from_this_machine(request: web.BaseRequest) -> bool:
    """Return whether the request comes from a loopback address and was not forwarded by a proxy."""
    is_forwarded = any(name in request.headers for name in (_FORWARDED, _X_FOR, "Via"))
    return not is_forwarded and is_loopback(request.remote or "")


def is_from_local_browser(request: web.BaseRequest, config: WebConfig) -> bool:
    """Return whether a client on this machine addressed the node itself, with no sign of a proxy.

    The `Host` check also excludes another site whose name resolves to a loopback address. nginx adds no headers by default,
    but it then forwards with HTTP/1.0.
    """
    if config.public_url or config.trusted_proxies or not is_from_this_machine(request):
        return False
    if request.version < HttpVersion11 or any(name in request.headers for name in _PROXY_HINTS):
        return False
    address, port = request.get_extra_info("sockname", ("", 0))[:2]
    hosts = ("localhost", address, f"[{address}]")
    return any(request.host == (host if port in (80, 443) else f"{host}:{port}") for host in hosts)


def may_hold_any_connections(config: WebConfig, address: str) -> bool:
    """Return whether the address is exempt from the per-address connection limit.

    Loopback addresses and trusted proxies are exempt, because many clients may share them.
    """
    return is_loopback(address) or _is_trusted(address, config.trusted_proxies)


def network_of(address: str | None) -> str:
    """Return the address's network (/24 for IPv4, /56 for IPv6), or "unknown" if the address is missing or invalid."""
    return _prefix_of(address, IPV4_NETWORK, IPV6_NETWORK)


def address_of(address: str | None) -> str:
    """Return the prefix that identifies one client: the IPv4 address, or the IPv6 /64, which a single machine can own."""
    return _prefix_of(address, IPV4_CLIENT, IPV6_CLIENT)


@lru_cache(MAX_CACHED_ADDRESSES)
def _prefix_of(address: str | None, ipv4_bits: int, ipv6_bits: int) -> str:
    parsed = _parsed(address)
    if parsed is None:
        return "unknown"
    bits = ipv4_bits if isinstance(parsed, IPv4Address) else ipv6_bits
    return str(ip_network(f"{parsed}/{bits}", strict=False))
