"""Fair queueing for the archive's reader threads: each caller runs one read at a time, and their further reads wait."""

import asyncio
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from dataclasses import dataclass, field

from deskraft.node.errors import UnavailableError

# Limit on reads in progress. Above it, only callers with no read in progress are admitted, up to twice the limit.
MAX_READS = 256

CALLER = ContextVar("caller", default="")  # The user on whose behalf the current task reads.


@dataclass(slots=True)
class _Line:
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    length: int = 0


class FairQueue:
    """Serializes each caller's archive reads, so that one caller cannot starve the others."""

    def __init__(self) -> None:
        self._lines: dict[str, _Line] = {}
        self._reads = 0

    async def take[T](self, read: Callable[[], Awaitable[T]]) -> T:
        """Run `read` after the current CALLER's earlier reads. Raise UnavailableError if too many reads are in progress."""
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
