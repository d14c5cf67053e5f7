"""Network faults: partitions, delays and resets (`scripts.tools.chaos.proxy_network`)."""

from __future__ import annotations

import asyncio
import time

from scripts.tools.chaos.faults.fault_context import ABUSES, Field, Struck
from scripts.tools.chaos.proxy_network import Weather
from scripts.tools.cluster.cluster import NodeProcess

RECONNECTED_SECONDS = 5.0  # Time allowed for a node to catch up after the last reset of its links.


async def isolate(at: Field, seconds: float) -> None:
    """Partition one member from all other members. Clients can still reach it."""
    node = at.victim()
    wires = at.network.among(lambda one, other: node.id in (one, other))
    with at.striking("isolate", node.id), at.network.held(wires):
        await asyncio.sleep(seconds)


async def halves(at: Field, seconds: float) -> None:
    """Partition a minority of the members from the majority."""
    names = [node.id for node in at.cluster]
    at.rng.shuffle(names)
    minority = set(names[: (len(names) - 1) // 2])
    wires = at.network.among(lambda one, other: (one in minority) != (other in minority))
    with at.striking("halves", *sorted(minority)), at.network.held(wires):
        await asyncio.sleep(seconds)


async def bridge(at: Field, seconds: float) -> None:
    """Partition the cluster into two sides, with one member that can still reach both."""
    names = [node.id for node in at.cluster]
    at.rng.shuffle(names)
    middle, rest = names[0], names[1:]
    one_side = set(rest[: len(rest) // 2])
    wires = at.network.among(
        lambda one, other: middle not in (one, other) and (one in one_side) != (other in one_side)
    )
    with at.striking("bridge", *rest, down=len(names) > 3), at.network.held(wires):
        await asyncio.sleep(seconds)


async def one_way(at: Field, seconds: float) -> None:
    """Block one member's links to its peers in one direction only, either inbound or outbound."""
    node = at.victim()
    deaf = at.rng.random() < 0.5
    wires = at.network.among(lambda one, other: (other if deaf else one) == node.id)
    with at.striking("one-way", node.id), at.network.held(wires):
        await asyncio.sleep(seconds)


async def delay(at: Field, seconds: float) -> None:
    """Add 20 to 150 ms of delay to all peer and client links of one member."""
    node = at.victim()
    wires = at.network.among(lambda one, other: node.id in (one, other)) + at.network.before_api(node.id)
    with (
        at.striking("delay", node.id, down=False),
        at.network.under(Weather(delay_seconds=at.rng.uniform(0.02, 0.15)), wires),
    ):
        await asyncio.sleep(seconds)


async def throttle(at: Field, seconds: float) -> None:
    """Limit one member's peer links to between 30 and 300 KB per second."""
    node = at.victim()
    wires = at.network.among(lambda one, other: node.id in (one, other))
    with (
        at.striking("throttle", node.id, down=False),
        at.network.under(Weather(bytes_per_second=at.rng.uniform(30e3, 300e3)), wires),
    ):
        await asyncio.sleep(seconds)


async def loss(at: Field, seconds: float) -> None:
    """Drop 2 to 20 % of the packets on one member's peer and client links."""
    node = at.victim()
    wires = at.network.among(lambda one, other: node.id in (one, other)) + at.network.before_api(node.id)
    with (
        at.striking("loss", node.id),
        at.network.under(Weather(loss=at.rng.uniform(0.02, 0.2)), wires),
    ):
        await asyncio.sleep(seconds)


async def break_connections(at: Field, seconds: float) -> None:
    """Repeatedly reset one member's peer connections, so that in-flight messages are lost or sent twice."""
    node = at.victim()
    wires = at.network.among(lambda one, other: node.id in (one, other))
    until = time.monotonic() + seconds
    with at.striking("reconnect", node.id, down=False) as struck:
        while time.monotonic() < until:
            for wire in wires:
                wire.break_connections()
            await asyncio.sleep(at.rng.uniform(0.05, 0.5))
        await _wait_until_caught_up(at, node, struck)


async def _wait_until_caught_up(at: Field, node: NodeProcess, struck: Struck) -> None:
    """Wait until the node is ready. Raise TimeoutError if that takes too long, unless another fault may be the cause."""
    began = time.monotonic()
    try:
        await at.cluster.wait_until_ready([node], RECONNECTED_SECONDS)
    except RuntimeError:
        pass  # The node has exited. The run reports that, unless another fault has stopped the node.
    except TimeoutError:
        others = [fault for fault in at.struck if fault is not struck and fault.kind not in ABUSES]
        if all(0 < fault.ended < began for fault in others):
            raise


async def drop_clients(at: Field, seconds: float) -> None:
    """Repeatedly reset the client connections of one member, interrupting their requests."""
    node = at.victim()
    until = time.monotonic() + seconds
    with at.striking("drop-clients", node.id):
        while time.monotonic() < until:
            for wire in at.network.before_api(node.id):
                wire.break_connections()
            await asyncio.sleep(at.rng.uniform(0.05, 0.3))
