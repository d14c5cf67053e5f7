"""Shared helpers for the tests of webhooks and broker."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

SOON_SECONDS = 30.0
POLL_SECONDS = 0.1


async def until(
    reached: Callable[[], Coroutine[Any, Any, bool]], what: str, seconds: float = SOON_SECONDS
) -> None:
    """Poll until `reached` returns true. Raise AssertionError after `seconds`."""
    try:
        async with asyncio.timeout(seconds):
            while not await reached():  # noqa: ASYNC110 - The condition changes in other processes, so it must be polled.
                await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise AssertionError(f"not within {seconds:g} s: {what}") from None
