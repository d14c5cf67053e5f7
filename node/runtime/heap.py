"""Gives freed memory back to the system.

glibc keeps what a program has freed: the holes in its heap, and up to 64 MiB at the end of each thread's arena. So a member would stay as large
as it was during its longest backlog. Other C libraries lack these calls, and nothing is done there.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ctypes import CDLL

TRIM_SECONDS = 15.0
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


@contextmanager
def trimmed_heap(every_seconds: float = TRIM_SECONDS) -> Iterator[None]:
    """Trim regularly on the running loop. To be entered before threads are started."""
    if libc := _glibc():
        # Only the first arena can be trimmed at its end. Threads that share the interpreter lock gain little from more.
        libc.mallopt(_M_ARENA_MAX, 1)
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def trim() -> None:
        nonlocal timer
        trim_heap()
        timer = loop.call_later(every_seconds, trim)

    timer = loop.call_later(every_seconds, trim)
    try:
        yield
    finally:
        timer.cancel()
