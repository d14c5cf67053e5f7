"""Waits for the file of a scheduled backup."""

import asyncio
from pathlib import Path

BACKUP_SECONDS = 600.0
POLL_SECONDS = 0.02


async def appears(folder: Path, pattern: str) -> None:
    """Wait until a file in `folder` matches `pattern`. Raises TimeoutError."""
    for _ in range(int(BACKUP_SECONDS / POLL_SECONDS)):
        if await asyncio.to_thread(lambda: any(folder.glob(pattern))):
            return
        await asyncio.sleep(POLL_SECONDS)
    raise TimeoutError(f"no backup within {BACKUP_SECONDS:g} s")
