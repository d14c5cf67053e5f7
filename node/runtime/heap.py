"""Gives freed memory back to the system.

glibc keeps what a program has freed: the holes in its heap, and up to 64 MiB at the end of each thread's arena. So a member would stay as large
as it was during its longest backlog. Other C libraries lack these calls, and nothing is done there.
"""

from __future__ import annotations

import asyncio
import resource
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING

from deskraft.node.runtime.timers import until_next

if TYPE_CHECKING:
    from ctypes import CDLL

CHECK_SECONDS = 2.0
TRIM_EVERY_CHECKS = 8
# Growth since the last trim that triggers the next one early, as after a password's hash or a backlog.
GROWN_BYTES = 8 << 20
KEPT_BYTES = 4 << 20  # at the end of the heap, for the next requests
_M_ARENA_MAX = -8  # malloc.h


@cache
def _glibc() -> CDLL | None:
    try:
        from ctypes import CDLL, c_size_t  # some builds of Python lack it

        libc = CDLL(None)
        libc.malloc_trim.argtypes = [c_size_t]
    except (ImportError, OSError, AttributeError):
        return None
    return libc


def trim_heap() -> None:
    """Give back what is free now."""
    if libc := _glibc():
        libc.malloc_trim(KEPT_BYTES)


def _touched_bytes() -> int:
    """Memory that the process has ever begun to use, by its page faults."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_minflt * resource.getpagesize()


@contextmanager
def trimmed_heap(every_seconds: float = CHECK_SECONDS) -> Iterator[None]:
    """Trim regularly, and soon after growth, on the running loop. To be entered before threads are started."""
    if libc := _glibc():
        # Only the first arena can be trimmed at its end. Threads that share the interpreter lock gain little from more.
        libc.mallopt(_M_ARENA_MAX, 1)
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def check(skipped: int, touched_bytes: int) -> None:
        nonlocal timer
        if skipped >= TRIM_EVERY_CHECKS or _touched_bytes() - touched_bytes >= GROWN_BYTES:
            trim_heap()
            skipped, touched_bytes = 0, _touched_bytes()
        timer = loop.call_later(until_next(every_seconds), check, skipped + 1, touched_bytes)

    timer = loop.call_later(every_seconds, check, 1, _touched_bytes())
    try:
        yield
    finally:
        timer.cancel()
