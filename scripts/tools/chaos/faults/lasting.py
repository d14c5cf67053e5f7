"""The faults of one node or one link that can last, under which `scripts.tools.chaos.may_fail` checks the verdict."""

import asyncio

from deskraft.proxied_wire import ProxiedWire
from scripts.tools.chaos.faults import FAULTS, FaultKind, Nemesis
from scripts.tools.chaos.faults.disks import NEARLY_BYTES, SYNCS, WRITES, fill_but
from scripts.tools.chaos.faults.testbed import FOR_EVER, missing_disks, missing_tracing, traced


async def cut_link(nemesis: Nemesis, seconds: float) -> None:
    """Block the link between a node and one follower."""
    node = nemesis.victim()
    other = next(other for other in nemesis.cluster if other.id not in (node.id, nemesis.leader))
    with (
        nemesis.injecting("cut-link", node.id),
        nemesis.network.held(nemesis.network.between(node.id, other.id)),
    ):
        await asyncio.sleep(seconds)


async def forget_links(nemesis: Nemesis, seconds: float) -> None:
    """Let a firewall forget the open connections to a node."""
    node = nemesis.victim()
    with nemesis.injecting("forgotten-links", node.id):
        for wire in nemesis.network.among(lambda _, receiver: receiver == node.id):
            assert isinstance(wire, ProxiedWire)
            wire.forget_connections()
        await asyncio.sleep(seconds)


async def low_disk(nemesis: Nemesis, seconds: float) -> None:
    """Push a node's free disk space below its reserve."""
    node = nemesis.victim()
    with nemesis.injecting("disk-low", node.id):
        fill_but(nemesis.testbed.disks[node.id], NEARLY_BYTES)
        await asyncio.sleep(seconds)


def _broken_disk(name: str, injection: str) -> FaultKind:
    """Return a variant of a disk fault that does not repair the disk when the node stops."""

    async def inject(nemesis: Nemesis, seconds: float) -> None:
        node = nemesis.victim()
        with nemesis.injecting(name, node.id):
            async with traced(node.pid, f"{WRITES},{SYNCS}", injection):
                await asyncio.sleep(seconds)

    return FaultKind(inject, FAULTS[name].event, missing=missing_tracing)


_OF_RANDOM_RUNS = (
    "kill", "pause", "dead-name", "stalled-log", "isolate", "bridge", "one-way", "delay", "loss", "throttle", "reconnect",
    "drop-clients", "skew", "disk-slow", "connections", "no-descriptors",
)  # fmt: skip
LASTING = {name: FAULTS[name] for name in _OF_RANDOM_RUNS} | {
    "cut-link": FaultKind(cut_link, "{} cannot reach one follower"),
    "forgotten-links": FaultKind(forget_links, "a firewall forgets the connections to {}", network="proxies"),
    "disk-low": FaultKind(low_disk, "the disk of {} is nearly full", missing=missing_disks),
    "disk-error": _broken_disk("disk-error", "error=EIO"),
    "disk-hang": _broken_disk("disk-hang", FOR_EVER),
}
