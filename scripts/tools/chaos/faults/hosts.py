"""Faults of the services around a node: the name server and the log collector."""

import asyncio
import mmap
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from io import FileIO

import aiohttp

from scripts.tools.chaos.faults.nemesis import READY_SECONDS, Nemesis, ensure_running
from scripts.tools.chaos.workload import ATTEMPT_SECONDS
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, NodeProcess
from scripts.tools.servers.names import name_of

PILE_UP_SECONDS = (
    12.0  # Longer than a look-up takes to time out, so that abandoned look-ups could fill a pool.
)
REJOINED_SECONDS = 5.0  # Time allowed for a restarted node to become ready once it has loaded its data.
FILLER = b"\0"


async def dead_name(nemesis: Nemesis, seconds: float) -> None:
    """Kill a node and let look-ups of its name time out. The survivors must then connect to each other anew."""
    names = nemesis.testbed.names
    assert names is not None
    node = nemesis.victim()
    with nemesis.injecting("dead-name", node.id):
        address = names.remove(name_of(node.id))
        node.kill()
        try:
            await asyncio.sleep(PILE_UP_SECONDS)
            survivor = nemesis.victim()
            if nemesis.one_at_a_time:
                nemesis.say(f"dead-name: the connections of {survivor.id} to the other nodes are reset")
                for wire in nemesis.network.among(lambda *ends: survivor.id in ends):
                    wire.break_connections()
            else:
                await _restart(nemesis, survivor)
            await asyncio.sleep(max(seconds, REJOINED_SECONDS))
        finally:
            names.add(name_of(node.id), address)
            await ensure_running(nemesis, list(nemesis.cluster))


async def _restart(nemesis: Nemesis, node: NodeProcess) -> None:
    async def has_loaded() -> bool:
        return await nemesis.cluster.status(node) is not None

    with nemesis.injecting("dead-name", node.id, event="{} is killed and restarts meanwhile"):
        node.kill()
        node.start()
        await nemesis.cluster.wait_until(has_loaded, READY_SECONDS, f"{node.id} does not start")
        loaded_at = time.monotonic()
        await ensure_running(nemesis, [node])
    if (seconds := time.monotonic() - loaded_at) > REJOINED_SECONDS:
        nemesis.verdict.timing.append(
            f"{node.id} took {seconds:.1f} s to rejoin while another node's name was dead"
        )


async def stalled_log(nemesis: Nemesis, seconds: float) -> None:
    """Restart a node with its log in a pipe, and fill the pipe. The node must go on answering, and must obey SIGTERM."""
    node = nemesis.victim()
    with nemesis.injecting("stalled-log", node.id):
        try:
            await node.terminate()
            with _logging_to_pipe(node) as pipe:
                await ensure_running(nemesis, [node])
                fill(pipe)
                await _probe(nemesis, node, seconds)
                if status := await node.terminate():
                    nemesis.verdict.behaviour.append(
                        f"{node.id} exited with status {status} while its log was not read"
                    )
        finally:
            node.kill()
            await ensure_running(nemesis, [node])


def fill(pipe: FileIO) -> None:
    """Fill a non-blocking pipe, so that not even a short line fits.

    Pages come first, because thousands of small writes would stall the loop that carries every link. The
    last page is then full, so the single bytes are few.
    """
    for size in (mmap.PAGESIZE, 1):
        while pipe.write(FILLER * size):
            pass


@contextmanager
def _logging_to_pipe(node: NodeProcess) -> Iterator[FileIO]:
    """Redirect the output of the node's next starts into a named pipe, and yield the pipe. Its lines join the node's log at the end."""
    path, under = node.log.with_suffix(".pipe"), node.under
    os.mkfifo(path)
    node.under = ("sh", "-c", 'exec "$@" > "$0" 2>&1', str(path), *under)
    with FileIO(os.open(path, os.O_RDWR | os.O_NONBLOCK), "r+") as pipe:
        try:
            yield pipe
        finally:
            node.under = under
            path.unlink()
            with node.log.open("ab") as log:
                log.write((pipe.read() or b"").replace(FILLER, b""))


async def _probe(nemesis: Nemesis, node: NodeProcess, seconds: float) -> None:
    """Log in, which the node logs, and ask again after `seconds`. Both requests must be answered in time."""
    session = nemesis.cluster.session
    timeout = aiohttp.ClientTimeout(total=ATTEMPT_SECONDS)
    body = {"login": ADMIN_LOGIN, "password": ADMIN_PASSWORD}
    try:
        async with session.post(f"{node.url}/api/v1/auth/login", json=body, timeout=timeout) as response:
            response.raise_for_status()
        await asyncio.sleep(seconds)
        async with session.get(f"{node.url}/readyz", timeout=timeout) as response:
            response.raise_for_status()
    except (aiohttp.ClientError, TimeoutError) as error:
        nemesis.verdict.behaviour.append(f"{node.id} did not answer while its log was not read: {error!r}")
