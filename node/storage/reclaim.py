"""Frees the blocks of deleted files gradually, on threads.

A file system that discards freed blocks holds up other writes meanwhile: the journal waited 5 to 20 ms for the removal of a 14 MB snapshot.
RocksDB truncates in steps for the same reason (`bytes_max_delete_chunk`).

The name goes at once. Only a descriptor keeps the blocks, so nothing is left behind when the process dies. A file is truncated only when nobody
can see it again: its removal is durable, and it has no other name and no other reader.
"""

from __future__ import annotations

import fcntl
import logging
import os
import shutil
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

MIN_FILE_BYTES = 1 << 20
STEP_BYTES = 512 << 10
PAUSE_SECONDS = 0.01  # at most 50 MiB a second
MAX_FILES = 16  # held at a time; further ones are freed at once
MIN_FREE_BYTES = 4 << 30  # with less, space matters more than latency

log = logging.getLogger("deskraft.member")


class Reclaimer:
    """For one directory. Any thread may use it."""

    def __init__(self, sync_directory: Callable[[], None]) -> None:
        self._sync_directory = sync_directory
        self._slots = threading.Semaphore(MAX_FILES)
        self._one_at_a_time = threading.Lock()
        self._closed = threading.Event()

    @contextmanager
    def deleting(self, path: Path) -> Iterator[None]:
        """Wrap the call that unlinks or replaces a file. Raises what `sync_directory` does."""
        with ExitStack() as held:
            descriptor = self._hold(path, held)
            yield
            if descriptor is not None:
                self._sync_directory()
                arguments = descriptor, held.pop_all()
                threading.Thread(target=self._free, args=arguments, name="reclaim", daemon=True).start()

    def close(self) -> None:
        """Have the rest freed at once. Does not wait."""
        self._closed.set()

    def _hold(self, path: Path, held: ExitStack) -> int | None:
        if path.suffix == ".part":
            return None  # an unfinished snapshot is removed on the event loop, which must wait for no sync
        try:
            size_bytes = path.stat().st_size
            if (
                size_bytes < MIN_FILE_BYTES
                or shutil.disk_usage(path).free < max(MIN_FREE_BYTES, MAX_FILES * size_bytes)
                or not self._slots.acquire(blocking=False)
            ):
                return None
            held.callback(self._slots.release)
            descriptor = os.open(path, os.O_WRONLY | os.O_CLOEXEC)
        except OSError:
            return None  # usually there is no such file; the wrapped call reports what matters
        held.callback(os.close, descriptor)
        return descriptor

    def _free(self, descriptor: int, held: ExitStack) -> None:
        try:
            with held, self._one_at_a_time:
                status = os.fstat(descriptor)
                if status.st_nlink:
                    return
                # Linux grants a write lease only to the sole user of a file. Breaking one sends a signal: SIGURG does no harm.
                fcntl.fcntl(descriptor, fcntl.F_SETSIG, signal.SIGURG)
                fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_WRLCK)
                fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_UNLCK)
                for size_bytes in reversed(range(0, status.st_size, STEP_BYTES)):
                    if self._closed.wait(PAUSE_SECONDS):
                        return
                    os.ftruncate(descriptor, size_bytes)
        except OSError as error:
            log.debug("a deleted file is freed in one step: %s", error)
