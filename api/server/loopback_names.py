"""Detects a node that listens only on loopback because its own host name resolves there.

Debian and cloud-init map a host's name to 127.0.1.1 in /etc/hosts. The node never widens its listener by itself, because that
could open its ports on a public interface.
"""

import asyncio
import logging
from collections.abc import Iterable
from urllib.parse import urlsplit

from deskraft.api.core.routing.services import CoreServices
from deskraft.api.core.transport.client_address import is_loopback
from deskraft.name_resolution import Query, Resolver, ip_of, is_ip
from deskraft.node.config.cluster_file import NodeAddress, joined
from deskraft.wire.cluster import LoopbackNameView

LOOK_UP_SECONDS = 3.0  # A name without an answer in this time counts as having no address.

log = logging.getLogger("deskraft.node")


async def report_loopback_name(services: CoreServices) -> None:
    """Check a node that has just started. Log the finding, and keep it for the diagnosis."""
    peers = [member.raft for member in services.replica.status().members if member.id != services.node_id]
    loopback = await find_loopback_name(services.config.nodes[services.node_id], peers)
    services.loopback_name = loopback
    if loopback is not None:
        log.warning("event=own-name-on-loopback: %s. %s", loopback.problem(), loopback.remedy())


async def find_loopback_name(address: NodeAddress, peers: Iterable[str]) -> LoopbackNameView | None:
    """Return the finding, or None if there is none or all nodes share this machine. `peers` are `host:port` or URLs."""
    listeners = {"raft": address.listens_raft, "api": address.listens_api}
    loopback_ips = {kind: await _loopback_ip(host) for kind, (host, _) in listeners.items()}
    affected = [kind for kind in listeners if loopback_ips[kind]]
    if not affected:
        return None
    answers = await asyncio.gather(*(_ips_of(_host_of(peer)) for peer in peers))
    peer_ips = [ip for ips in answers for ip in ips]
    if peer_ips and all(map(is_loopback, peer_ips)):
        return None
    binds = {"raft": address.bind_raft, "api": address.bind_api}
    for kind in affected:
        _, port = listeners[kind]
        binds[kind] = (_wildcard_for(peer_ips), port)
    entries = ", ".join(f'{kind}: "{joined(*bind)}"' for kind, bind in binds.items() if bind)
    name, _ = listeners[affected[0]]
    return LoopbackNameView(name, loopback_ips[affected[0]], "raft" in affected, f"bind: {{{entries}}}")


async def _loopback_ip(host: str) -> str:
    """Return a name's address if it has only loopback addresses, otherwise "". An IP address or `localhost` is deliberate."""
    if is_ip(host) or host.rpartition(".")[2] == "localhost":
        return ""
    ips = await _ips_of(host)
    return ips[0] if ips and all(map(is_loopback, ips)) else ""


async def _ips_of(host: str) -> list[str]:
    try:
        async with asyncio.timeout(LOOK_UP_SECONDS):
            infos = await Resolver().look_up(Query(host, None))
    except OSError, UnicodeError:
        return []
    return [ip_of(address) for *_, address in infos]


def _host_of(peer: str) -> str:
    return urlsplit(peer if "//" in peer else f"//{peer}").hostname or ""


def _wildcard_for(peer_ips: list[str]) -> str:
    is_ipv6_only = bool(peer_ips) and all(":" in ip for ip in peer_ips)
    return "::" if is_ipv6_only else "0.0.0.0"  # noqa: S104 - only suggested to the operator
