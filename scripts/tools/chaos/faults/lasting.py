"""The faults of one node or one link that can last, under which `scripts.tools.chaos.may_fail` checks the verdict."""

from __future__ import annotations

import asyncio

from scripts.tools.chaos.faults import FAULTS, Field, Kind
from scripts.tools.chaos.faults.disks import NEARLY_BYTES, SYNCS, WRITES, fill_but
from scripts.tools.chaos.faults.stage import FOR_EVER, missing_disks, missing_tracing, traced
from scripts.tools.chaos.proxy_network import ProxiedWire


async def cut_link(at: Field, seconds: float) -> None:
    """Block the link between a node and one follower."""
    node = at.victim()
    other = next(other for other in at.cluster if other.id not in (node.id, at.leader))
    with at.striking("cut-link", node.id), at.network.held(at.network.between(node.id, other.id)):
        await asyncio.sleep(seconds)


async def forget_links(at: Field, seconds: float) -> None:
    """Let a firewall forget the open connections to a node."""
    node = at.victim()
    with at.striking("forgotten-links", node.id):
        for wire in at.network.among(lambda _, receiver: receiver == node.id):
            assert isinstance(wire, ProxiedWire)
            wire.forget_connections()
        await asyncio.sleep(seconds)


async def low_disk(at: Field, seconds: float) -> None:
    """Push a node's free disk space below its reserve."""
    node = at.victim()
    with at.striking("disk-low", node.id):
        fill_but(at.stage.disks[node.id], NEARLY_BYTES)
        await asyncio.sleep(seconds)


def _broken_disk(name: str, injection: str) -> Kind:
    """Return a variant of a disk fault that does not repair the disk when the node stops."""

    async def strike(at: Field, seconds: float) -> None:
        node = at.victim()
        with at.striking(name, node.id):
            async with traced(node.pid, f"{WRITES},{SYNCS}", injection):
                await asyncio.sleep(seconds)

    return Kind(strike, FAULTS[name].event, missing=missing_tracing)


_OF_RANDOM_RUNS = (
    "kill", "pause", "dead-name", "stalled-log", "isolate", "bridge", "one-way", "delay", "loss", "throttle", "reconnect",
    "drop-clients", "skew", "disk-slow", "connections", "no-descriptors",
)  # fmt: skip
LASTING = {name: FAULTS[name] for name in _OF_RANDOM_RUNS} | {
    "cut-link": Kind(cut_link, "{} cannot reach one follower"),
    "forgotten-links": Kind(forget_links, "a firewall forgets the connections to {}", network="proxies"),
    "disk-low": Kind(low_disk, "the disk of {} is nearly full", missing=missing_disks),
    "disk-error": _broken_disk("disk-error", "error=EIO"),
    "disk-hang": _broken_disk("disk-hang", FOR_EVER),
}
