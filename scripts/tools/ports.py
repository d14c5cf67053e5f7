"""Free loopback ports for tests and tools.

Binding port 0 and closing the socket is not enough: the kernel may return that port again, or give it to another process.
"""

from __future__ import annotations

import functools
import itertools
import random
import socket
from collections.abc import Iterator

FIRST_PORT, LAST_PORT = 10_000, 32_000  # below the ports that the kernel gives to outgoing connections
PORTS_OF_A_PROCESS = 500  # more than quick tests leave in TIME_WAIT


@functools.cache
def _own_ports() -> Iterator[int]:
    """Ports for this process alone, again and again.

    Whoever holds the first port of a range owns the range, so that tests in other processes never take the port of a member that is down.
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
        claim.detach()  # held until the process ends
        return itertools.cycle(range(first + 1, first + PORTS_OF_A_PROCESS))
    raise RuntimeError(f"all ports from {FIRST_PORT} to {LAST_PORT} are taken")


def free_ports(count: int) -> list[int]:
    """Distinct loopback ports that nobody uses now."""
    found: list[int] = []
    while len(found) < count:
        port = next(_own_ports())
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        found.append(port)
    return found


def free_port() -> int:
    """One of `free_ports`."""
    return free_ports(1)[0]
