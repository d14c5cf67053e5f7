"""Finds the installed reverse proxies, and sends requests through them."""

import asyncio

import aiohttp
import pytest

from scripts.tools.servers.installed import program
from scripts.tools.system_programs import path_of

PATIENCE_SECONDS = 60.0
SLOW_SECONDS = 4.0  # Longer than the proxies' timeout for ordinary requests.


def installed(name: str) -> str:
    """Return the program's path. Debian 12 has no package of Traefik, so its tests may be skipped even in CI."""
    path = path_of(name)
    if path is None and name == "traefik":
        pytest.skip(
            "traefik is missing. Put its binary on the PATH: https://github.com/traefik/traefik/releases"
        )
    return path or program(name)


async def status_of(people: aiohttp.ClientSession, method: str, path: str) -> int:
    """Send a request once. Fail if it takes half of the proxies' long timeout."""
    async with (
        asyncio.timeout(PATIENCE_SECONDS / 2),
        people.request(method, path, headers={"Idempotency-Key": "key"}) as answer,
    ):
        await answer.read()
        return answer.status
