"""Benchmark `proxies`: plain HTTP reads without retries, through each shipped proxy configuration, while a follower hangs."""

from argparse import Namespace
from functools import partial
from pathlib import Path

import aiohttp

from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.office import outage
from scripts.tools.benchmarks.processes import Nodes
from scripts.tools.ports import free_port
from scripts.tools.servers.proxies import FILES, certificates, configuration, path_of, proxy


async def _read(session: aiohttp.ClientSession, name: str) -> None:
    async with session.get("/api/v1/spaces/hq") as response:
        await response.read()
        if response.status != 200:
            raise RuntimeError(f"a read through {name} got {response.status}")


async def run(folder: Path, _: Namespace) -> dict[str, float]:
    """Put the proxies in front of one cluster, one after another. Every read must succeed."""
    figures = {}
    tls = certificates(folder)
    with Nodes(folder, cases.SPACES, edit=lambda document: document.update(tls)) as nodes:
        apis = [f"{host}:{port}" for host, port in nodes.addresses]
        for name in FILES:
            if path_of(name) is None:
                log_progress(f"proxy {name}: left out, it is not installed")
                continue
            log_progress(f"a follower hangs behind {name}")
            port = free_port()
            async with proxy(name, configuration(name, port, folder, apis), port, folder) as session:
                calls = [partial(_read, session, name)] * outage.CALLERS
                durations = await outage.durations_during_hang(nodes, await outage.follower_of(nodes), calls)
            held = sum(seconds > outage.HELD_SECONDS for seconds in durations)
            figures[f"proxies.{name}.slowest"] = max(durations)
            figures[f"proxies.{name}.held"] = 100 * held / len(durations)
    return figures
