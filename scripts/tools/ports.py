"""Free loopback ports for tests and tools.

Binding port 0 and closing the socket is not enough: the kernel may return that port again, or give it to another process.
"""

import functools
import itertools
import random
import socket
from collections.abc import Iterator

# This range is below the kernel's ephemeral ports for outgoing connections.
FIRST_PORT, LAST_PORT = 10_000, 32_000
PORTS_OF_A_PROCESS = 500  # More ports than fast tests can leave in TIME_WAIT.
# The recorded cluster of release a7b097a has these ports of 127.0.0.1 in its data, so it cannot use others.
RECORDED_PORTS = (27701, 27702, 27703, 28701, 28702, 28703, 28704)


@functools.cache
def _own_ports() -> Iterator[int]:
    """Reserve a range of ports for this process, and return an iterator that cycles through it.

    A process owns a range by binding its first port, so tests in other processes never take the port of a stopped node.
    """
    ranges = list(range(FIRST_PORT, LAST_PORT, PORTS_OF_A_PROCESS))
    random.shuffle(ranges)
    for first in ranges:
        claim = socket.socket()
        try:
            claim.bind(("127.0.0.1", first))
        except OSError:
            claim.close()
            continue
        claim.detach()  # Keep the port bound until the process exits.
        return itertools.cycle(range(first + 1, first + PORTS_OF_A_PROCESS))
    raise RuntimeError(f"all ports from {FIRST_PORT} to {LAST_PORT} are taken")


def free_ports(count: int) -> list[int]:
    """Return `count` distinct loopback ports that are currently unused."""
    found: list[int] = []
    while len(found) < count:
        port = next(_own_ports())
        if port in RECORDED_PORTS:
            continue
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        found.append(port)
    return found


def free_port() -> int:
    """Return one unused loopback port."""
    return free_ports(1)[0]
