"""Fair queueing for the archive's threads: each caller has one task there at a time, and the rest of theirs wait behind it."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TypeVar

from deskraft.node.errors import UnavailableError

MAX_READS = 256  # under way; beyond it only callers without any are let in, up to twice as many

CALLER = ContextVar("caller", default="")  # the user for whom this task reads

T = TypeVar("T")


@dataclass(slots=True)
class _Line:
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    length: int = 0


class FairQueue:
    """See the module."""

    def __init__(self) -> None:
        self._lines: dict[str, _Line] = {}
        self._reads = 0

    async def take(self, read: Callable[[], Awaitable[T]]) -> T:
        """Read when it is the turn of CALLER. Raises UnavailableError when too many wait."""
        caller = CALLER.get()
        line = self._lines.get(caller) or _Line()
        if self._reads >= (MAX_READS if line.length else 2 * MAX_READS):
            raise UnavailableError("this node has too many archive reads in progress")
        self._lines[caller] = line
        line.length += 1
        self._reads += 1
        try:
            async with line.lock:
                return await read()
        finally:
            self._reads -= 1
            line.length -= 1
            if not line.length:
                del self._lines[caller]
