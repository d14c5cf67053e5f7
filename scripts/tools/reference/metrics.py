"""Generates the metrics reference from the `HELP` and `TYPE` lines of a node that runs in this process."""

import asyncio
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

import aiohttp

from scripts.tools.reference.source import table
from scripts.tools.release.session import running_node


async def _scrape(folder: Path) -> str:
    async with running_node(folder) as (url, _), aiohttp.ClientSession(raise_for_status=True) as client:
        response = await client.get(f"{url}/metrics")
        return await response.text()


def metrics() -> Iterator[str]:
    """Yield the Markdown blocks of metrics.md, the metrics reference."""
    with tempfile.TemporaryDirectory() as folder:
        text = asyncio.run(_scrape(Path(folder)))
    yield "# Metrics"
    yield "`GET /metrics`, in the Prometheus text format. Counters start at 0 with the process. Names may change in any release."
    found = re.findall(r"^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)$", text, re.MULTILINE)
    yield table(
        ("Name", "Type", "Meaning"), [(f"`{name}`", kind, meaning) for name, meaning, kind in sorted(found)]
    )
