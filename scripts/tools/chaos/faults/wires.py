"""Network faults: partitions, delays and resets (`scripts.tools.chaos.proxy_network`)."""

import asyncio
import time

from deskraft.proxied_wire import Impairment
from scripts.tools.chaos.faults.nemesis import ABUSES, InjectedFault, Nemesis
from scripts.tools.cluster.cluster import NodeProcess

RECONNECTED_SECONDS = 5.0  # Time allowed for a node to catch up after the last reset of its links.


async def isolate(nemesis: Nemesis, seconds: float) -> None:
    """Partition one member from all other members. Clients can still reach it."""
    node = nemesis.victim()
    wires = nemesis.network.among(lambda one, other: node.id in (one, other))
    with nemesis.injecting("isolate", node.id), nemesis.network.held(wires):
        await asyncio.sleep(seconds)


async def halves(nemesis: Nemesis, seconds: float) -> None:
    """Partition a minority of the members from the majority."""
    names = [node.id for node in nemesis.cluster]
    nemesis.rng.shuffle(names)
    minority = set(names[: (len(names) - 1) // 2])
    wires = nemesis.network.among(lambda one, other: (one in minority) != (other in minority))
    with nemesis.injecting("halves", *sorted(minority)), nemesis.network.held(wires):
        await asyncio.sleep(seconds)


async def bridge(nemesis: Nemesis, seconds: float) -> None:
    """Partition the cluster into two sides, with one member that can still reach both."""
    names = [node.id for node in nemesis.cluster]
    nemesis.rng.shuffle(names)
    middle, rest = names[0], names[1:]
    one_side = set(rest[: len(rest) // 2])
    wires = nemesis.network.among(
        lambda one, other: middle not in (one, other) and (one in one_side) != (other in one_side)
    )
    with nemesis.injecting("bridge", *rest, down=len(names) > 3), nemesis.network.held(wires):
        await asyncio.sleep(seconds)


async def one_way(nemesis: Nemesis, seconds: float) -> None:
    """Block one member's links to its peers in one direction only, either inbound or outbound."""
    node = nemesis.victim()
    deaf = nemesis.rng.random() < 0.5
    wires = nemesis.network.among(lambda one, other: (other if deaf else one) == node.id)
    with nemesis.injecting("one-way", node.id), nemesis.network.held(wires):
        await asyncio.sleep(seconds)


async def delay(nemesis: Nemesis, seconds: float) -> None:
    """Add 20 to 150 ms of delay to all peer and client links of one member."""
    node = nemesis.victim()
    wires = nemesis.network.among(lambda one, other: node.id in (one, other)) + nemesis.network.before_api(
        node.id
    )
    with (
        nemesis.injecting("delay", node.id, down=False),
        nemesis.network.under(Impairment(delay_seconds=nemesis.rng.uniform(0.02, 0.15)), wires),
    ):
        await asyncio.sleep(seconds)


async def throttle(nemesis: Nemesis, seconds: float) -> None:
    """Limit one member's peer links to between 30 and 300 KB per second."""
    node = nemesis.victim()
    wires = nemesis.network.among(lambda one, other: node.id in (one, other))
    with (
        nemesis.injecting("throttle", node.id, down=False),
        nemesis.network.under(Impairment(bytes_per_second=nemesis.rng.uniform(30e3, 300e3)), wires),
    ):
        await asyncio.sleep(seconds)


async def loss(nemesis: Nemesis, seconds: float) -> None:
    """Drop 2 to 20 % of the packets on one member's peer and client links."""
    node = nemesis.victim()
    wires = nemesis.network.among(lambda one, other: node.id in (one, other)) + nemesis.network.before_api(
        node.id
    )
    with (
        nemesis.injecting("loss", node.id),
        nemesis.network.under(Impairment(loss=nemesis.rng.uniform(0.02, 0.2)), wires),
    ):
        await asyncio.sleep(seconds)


async def break_connections(nemesis: Nemesis, seconds: float) -> None:
    """Repeatedly reset one member's peer connections, so that in-flight messages are lost or sent twice."""
    node = nemesis.victim()
    wires = nemesis.network.among(lambda one, other: node.id in (one, other))
    until = time.monotonic() + seconds
    with nemesis.injecting("reconnect", node.id, down=False) as injected:
        while time.monotonic() < until:
            for wire in wires:
                wire.break_connections()
            await asyncio.sleep(nemesis.rng.uniform(0.05, 0.5))
        await _wait_until_caught_up(nemesis, node, injected)


async def _wait_until_caught_up(nemesis: Nemesis, node: NodeProcess, injected: InjectedFault) -> None:
    """Wait until the node is ready. Raise TimeoutError if that takes too long, unless another fault may be the cause."""
    began = time.monotonic()
    try:
        await nemesis.cluster.wait_until_ready([node], RECONNECTED_SECONDS)
    except RuntimeError:
        pass  # The node has exited. The run reports that, unless another fault has stopped the node.
    except TimeoutError:
        others = [fault for fault in nemesis.faults if fault is not injected and fault.kind not in ABUSES]
        if all(0 < fault.ended < began for fault in others):
            raise


async def drop_clients(nemesis: Nemesis, seconds: float) -> None:
    """Repeatedly reset the client connections of one member, interrupting their requests."""
    node = nemesis.victim()
    until = time.monotonic() + seconds
    with nemesis.injecting("drop-clients", node.id):
        while time.monotonic() < until:
            for wire in nemesis.network.before_api(node.id):
                wire.break_connections()
            await asyncio.sleep(nemesis.rng.uniform(0.05, 0.3))
