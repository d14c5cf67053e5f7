"""Frees the blocks of deleted files gradually, on background threads.

A file system that discards freed blocks delays other writes meanwhile: deleting a 14 MB snapshot stalled the
journal for 5 to 20 ms. RocksDB truncates in steps for the same reason (`bytes_max_delete_chunk`).

The file is unlinked immediately. Only an open descriptor keeps its blocks allocated, so nothing leaks if the
process dies. A file is truncated only when it can never be read again: its removal is durable, and it has no
other link and no other reader.
"""

import logging
import os
import shutil
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from deskraft.operating_system import require_sole_user

MIN_FILE_BYTES = 1 << 20
STEP_BYTES = 512 << 10
PAUSE_SECONDS = 0.01  # Pause between two truncation steps, which limits freeing to 50 MiB per second.
# Deleted files that may be waiting to be freed gradually. Further files are freed immediately.
MAX_FILES = 16
MIN_FREE_BYTES = 4 << 30  # With less free disk space than this, deleted files are freed immediately.

log = logging.getLogger("deskraft.member")


class Reclaimer:
    """Gradually frees the blocks of large files that are deleted from one directory. Thread-safe."""

    def __init__(self, sync_directory: Callable[[], None]) -> None:
        self._sync_directory = sync_directory
        self._slots = threading.Semaphore(MAX_FILES)
        self._one_at_a_time = threading.Lock()
        self._closed = threading.Event()

    @contextmanager
    def deleting(self, path: Path) -> Iterator[None]:
        """Wrap a call that unlinks or replaces `path`, and free the old file in the background.

        Propagates errors of `sync_directory`.
        """
        with ExitStack() as cleanup:
            descriptor = self._hold(path, cleanup)
            yield
            if descriptor is not None:
                self._sync_directory()
                arguments = descriptor, cleanup.pop_all()
                threading.Thread(target=self._free, args=arguments, name="reclaim", daemon=True).start()

    def close(self) -> None:
        """Make the background threads free all remaining files in one step. Does not wait for them."""
        self._closed.set()

    def _hold(self, path: Path, held: ExitStack) -> int | None:
        if path.suffix == ".part":
            # Unfinished snapshots are deleted on the event loop, which must not block on a directory sync.
            return None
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
            return None  # Usually the file does not exist. The wrapped call reports any real error.
        held.callback(os.close, descriptor)
        return descriptor

    def _free(self, descriptor: int, held: ExitStack) -> None:
        try:
            with held, self._one_at_a_time:
                status = os.fstat(descriptor)
                if status.st_nlink:
                    return
                require_sole_user(descriptor)
                for size_bytes in reversed(range(0, status.st_size, STEP_BYTES)):
                    if self._closed.wait(PAUSE_SECONDS):
                        return
                    os.ftruncate(descriptor, size_bytes)
        except OSError as error:
            log.debug("a deleted file is freed in one step: %s", error)
