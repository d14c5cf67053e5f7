"""Faults that exhaust a member's file descriptors.

In `connections`, idle clients must not use up the descriptors that the journal and peer connections need, so the API's
connection limit is below the process's limit. In `no_descriptors`, the running process's limit is lowered to about the
descriptors that it already has, so it can hardly open or accept anything. The member then continues with its open files, or
stops as for a disk failure if its journal needs a new file.
"""

import asyncio
import contextlib
import os
import re
import resource
import time
from pathlib import Path

from scripts.tools.chaos.faults.fail_stops import bring_back
from scripts.tools.chaos.faults.nemesis import Nemesis, ensure_running
from scripts.tools.chaos.faults.testbed import MAX_FILES, FaultSetupError

NO_FILES = re.compile(r"the disk failed: Too many open files")
CONNECTING_AT_ONCE = 64
LEFT_FILES = 3


async def connections(nemesis: Nemesis, seconds: float) -> None:
    """Hold as many idle connections as the member's whole descriptor limit. The member must reject some and keep running."""
    node = nemesis.victim()
    host, _, port = node.api.rpartition(":")
    held: list[asyncio.StreamWriter] = []
    gate = asyncio.Semaphore(CONNECTING_AT_ONCE)

    async def connect() -> None:
        async with gate:
            # Refused connections are expected once the limit is reached.
            with contextlib.suppress(OSError, TimeoutError):
                async with asyncio.timeout(seconds):
                    held.append((await asyncio.open_connection(host, int(port)))[1])

    with nemesis.injecting("connections", node.id):
        try:
            until = time.monotonic() + seconds
            await asyncio.gather(*(connect() for _ in range(MAX_FILES)))
            await asyncio.sleep(max(0.5, until - time.monotonic()))
        finally:
            for writer in held:
                writer.transport.abort()
        if not node.alive:
            nemesis.verdict.behaviour.append(
                f"connections: {node.id} ended with status {node.exit_status}: {node.tail(8)}"
            )
        await ensure_running(nemesis, [node])
    if not held:
        raise FaultSetupError(f"no connection to {node.id} was opened")


async def no_descriptors(nemesis: Nemesis, seconds: float) -> None:
    """Lower a member's descriptor limit to about its current use, and break its connections so that it needs new descriptors."""
    node = nemesis.victim()
    wires = nemesis.network.among(lambda one, other: node.id in (one, other))
    with nemesis.injecting("no-descriptors", node.id):
        soft, hard = resource.prlimit(node.pid, resource.RLIMIT_NOFILE)
        highest = max(int(name) for name in os.listdir(Path("/proc") / str(node.pid) / "fd"))
        resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (min(highest + 1 + LEFT_FILES, hard), hard))
        try:
            until = time.monotonic() + seconds
            while node.alive and time.monotonic() < until:
                if nemesis.rng.random() < 0.3:
                    for wire in [*wires, *nemesis.network.before_api(node.id)]:
                        wire.break_connections()
                await asyncio.sleep(0.2)
        finally:
            with contextlib.suppress(ProcessLookupError):  # The member has already exited.
                resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (soft, hard))
            await bring_back(nemesis, node, "no-descriptors", NO_FILES)
