"""Returns freed memory to the operating system.

glibc retains freed memory: the holes in its heap, and up to 64 MiB at the end of each thread's arena. Without trimming, a
member would stay at the size of its largest backlog. With other C libraries, which lack these calls, this module does nothing.
"""

import asyncio
import resource
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
lazy from ctypes import CDLL

from deskraft.node.runtime.timers import until_next

CHECK_SECONDS = 2.0
TRIM_EVERY_CHECKS = 8
# Memory growth since the last trim that triggers an early trim, for example after hashing a password or after a backlog.
GROWN_BYTES = 8 << 20
KEPT_BYTES = 4 << 20  # Free memory that a trim leaves at the end of the heap for upcoming requests.
_M_ARENA_MAX = -8  # The `mallopt` parameter M_ARENA_MAX from malloc.h.


@cache
def _glibc() -> CDLL | None:
    try:
        from ctypes import CDLL, c_size_t  # Some builds of Python lack ctypes.

        libc = CDLL(None)
        libc.malloc_trim.argtypes = [c_size_t]
    except ImportError, OSError, AttributeError:
        return None
    return libc


def trim_heap() -> None:
    """Return the free heap memory to the operating system."""
    if libc := _glibc():
        libc.malloc_trim(KEPT_BYTES)


def _touched_bytes() -> int:
    """Return the cumulative memory that the process has touched, estimated from its minor page faults."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_minflt * resource.getpagesize()


@contextmanager
def trimmed_heap(every_seconds: float = CHECK_SECONDS) -> Iterator[None]:
    """Trim the heap periodically, and soon after it grows, using the running event loop. Enter this before starting any thread."""
    if libc := _glibc():
        # Use a single arena: only the main arena can be trimmed at its end, and threads that share the GIL gain little from more.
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
