"""Network faults. The `faults` module lists all fault kinds, and `network` implements message delivery."""

import random
from functools import partial

from scripts.tools.simulator.nemesis.plan import Fault
from scripts.tools.simulator.network import GARBLINGS
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.nemesis.faults import Strike
lazy from scripts.tools.simulator.world import World

# The probability that a connection breaks when its partition starts, and again when it ends.
BROKEN_SHARE = 0.5
TORN_SHARE = 0.7
SLOWEST_BYTES_PER_SECOND = 3_000  # Less bandwidth than heartbeats and a light load need.
FASTEST_SLOW_BYTES_PER_SECOND = 300_000


def cut_paths(world: World, pairs: list[tuple[str, str]], duration: float, rng: random.Random) -> None:
    """Block the given routes for `duration`. Each connection may break when the partition starts or ends, or may survive it."""

    def break_some() -> None:
        for pair in pairs:
            if rng.random() < BROKEN_SHARE:
                world.network.break_at_random(*pair)

    for pair in pairs:
        link = world.network.links[pair]
        link.cut_until = max(link.cut_until, world.now + duration)
    break_some()
    world.at(duration, break_some)


def isolate(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Partition the victim from all other members, in both directions."""
    cut_paths(world, [pair for pair in world.network.links if victim.node_id in pair], fault.duration, rng)


def _cut(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    other = next(node.node_id for node in world.faults.all_of(fault, victim) if node is not victim)
    cut_paths(world, [(victim.node_id, other), (other, victim.node_id)], fault.duration, rng)


def _halves(world: World, fault: Fault, _victim: SimNode, rng: random.Random) -> None:
    half = set(fault.group)
    pairs = [(a, b) for a, b in world.network.links if (a in half) != (b in half)]
    cut_paths(world, pairs, fault.duration, rng)


def _bridge(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    half = set(fault.group)
    pairs = [
        (a, b) for a, b in world.network.links if victim.node_id not in (a, b) and (a in half) != (b in half)
    ]
    cut_paths(world, pairs, fault.duration, rng)


def _one_way(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    cut_paths(world, [pair for pair in world.network.links if pair[0] == victim.node_id], fault.duration, rng)


def _freeze(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Delay all of the victim's outgoing messages until the fault ends, without losing any."""
    for pair, link in world.network.links.items():
        if pair[0] == victim.node_id:
            link.frozen_until = max(link.frozen_until, world.now + fault.duration)


def _slow_link(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Throttle the bandwidth to and from the victim. A sender closes a connection whose backlog grows too large."""
    ratio = FASTEST_SLOW_BYTES_PER_SECOND / SLOWEST_BYTES_PER_SECOND
    for pair, link in world.network.links.items():
        if victim.node_id in pair:
            link.slow_until = world.now + fault.duration
            link.bytes_per_second = SLOWEST_BYTES_PER_SECOND * ratio**fault.amount


def _torn_frame(world: World, _fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Close some of the victim's outgoing connections in the middle of their next frame."""
    for pair, link in world.network.links.items():
        if pair[0] == victim.node_id and rng.random() < TORN_SHARE:
            link.tear = True


def _garbled(world: World, _fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Corrupt, duplicate, drop or reorder the next frame on some of the victim's outgoing connections, without closing them."""
    for pair, link in world.network.links.items():
        if pair[0] == victim.node_id and rng.random() < TORN_SHARE:
            link.garble = rng.choice(GARBLINGS)


def _reconnect(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Repeatedly make senders reconnect while their in-flight messages still arrive, so that receivers get duplicates."""

    def break_one(pair: tuple[str, str]) -> None:
        world.network.break_link(*pair, drained=True)

    pairs = [pair for pair in world.network.links if victim.node_id in pair]
    for _ in range(1 + int(fault.amount * 5)):
        for pair in pairs:
            world.at(rng.uniform(0.0, fault.duration), partial(break_one, pair))


NETWORK_FAULTS: dict[str, Strike] = {
    "cut": _cut,
    "isolate": isolate,
    "halves": _halves,
    "bridge": _bridge,
    "one_way": _one_way,
    "freeze": _freeze,
    "slow_link": _slow_link,
    "torn_frame": _torn_frame,
    "garbled": _garbled,
    "reconnect": _reconnect,
}
