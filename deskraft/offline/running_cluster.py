"""Keeps `cluster restore` from rolling back a running cluster by accident."""

import asyncio
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import aiohttp
import click

from deskraft.client.cli import context, terminal
from deskraft.name_resolution import Resolver
from deskraft.node.config.cluster_file import Config

PROBE_SECONDS = 2.5


def confirm_rollback(config: Config, made_at: datetime, *, yes: bool) -> None:
    """Warn if a node runs at an address of the new cluster, and ask at a terminal. Raises `click.Abort` at a no."""
    apis = [node.api for node in config.nodes.values()]
    # A program that calls the command may already run an event loop in this thread.
    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(lambda: asyncio.run(running_at(apis))).result()
    if not running:
        return
    terminal.echo(
        f"WARNING: a node is running at {', '.join(running)}. If the restored nodes take its place, everything after "
        f"{made_at:%Y-%m-%d %H:%M:%S} UTC will be lost. To practise a restore, use --drill.",
        err=True,
    )
    if not yes and not context.wants_json() and sys.stdin.isatty():
        click.confirm("Restore the backup anyway?", abort=True, err=True)


async def running_at(apis: list[str]) -> list[str]:
    """Return the API addresses (`host:port`) at which a node responds within PROBE_SECONDS."""
    connector = aiohttp.TCPConnector(resolver=Resolver())
    timeout = aiohttp.ClientTimeout(total=PROBE_SECONDS)
    async with aiohttp.ClientSession(connector=connector, timeout=timeout) as session:
        results = await asyncio.gather(*(_is_node(session, api) for api in apis))
    return [api for api, is_node in zip(apis, results, strict=True) if is_node]


async def _is_node(session: aiohttp.ClientSession, api: str) -> bool:
    # Every node serves /livez over plain HTTP, even while it starts. So the probe needs neither the old secret nor the old CA.
    try:
        async with session.get(f"http://{api}/livez", allow_redirects=False) as response:
            return "Deskraft-Index" in response.headers
    except aiohttp.ClientError, OSError, ValueError:
        return False
