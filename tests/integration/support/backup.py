"""Shared helpers for the tests of backup."""

from __future__ import annotations

import os
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

from deskraft.client._async_client import Client
from scripts.tools.cluster.cluster import (
    ADMIN_PASSWORD,
    ProcessCluster,
    ended,
)

COMMAND_SECONDS = 60
BACKUP_SECONDS = 40.0


async def deskraft(cluster: ProcessCluster, *words: str, home: Path) -> tuple[int, str]:
    """Run a `deskraft` command and return its exit status and combined output."""
    environment = {
        **os.environ,
        "DESKRAFT_SERVER": ",".join(cluster.urls),
        "DESKRAFT_PASSWORD": ADMIN_PASSWORD,
        "XDG_CONFIG_HOME": str(home),
        "HOME": str(home),
    }
    return await ended([sys.executable, "-m", "deskraft.console", *words], environment, COMMAND_SECONDS)


async def booked(cluster: ProcessCluster) -> dict[str, str]:
    """Register a new user, make three bookings and cancel one. Return the status of each booking by id."""
    start = (datetime.now(UTC) + timedelta(days=3)).replace(hour=9, minute=0, second=0, microsecond=0)
    async with Client(cluster.urls) as client:
        await client.register("ada-lovelace", "a long pass phrase")
        await client.login("ada-lovelace", "a long pass phrase")
        made = [await client.book("hq", f"A{number}", start) for number in (1, 2, 3)]
        await client.cancel(made[0].id)
        return {booking.id: booking.status async for booking in client.history()}
