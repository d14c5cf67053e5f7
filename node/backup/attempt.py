"""Runs the blocking calls of one backup attempt, and stops waiting for a storage that hangs.

A call on a hung network file system cannot be interrupted. The attempt then ends without it, and its clean-up
runs when the call returns, so an attempt never holds more than one thread.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from deskraft.daemon_threads import on_daemon_thread
from deskraft.node.errors import StorageError

# A backup attempt fails after this long without progress. Some mounts upload a whole backup in one call.
STALL_SECONDS = 900.0
CHECK_SECONDS = 1.0
CLEAN_UP_SECONDS = 0.25  # How long a stopping node waits to close, and then to delete, an unfinished backup.


class SupersededError(Exception):
    """The schedule no longer names the attempt's folder."""


class StalledError(StorageError):
    """A call on the backup folder has not returned."""

    def __init__(self, folder: str) -> None:
        super().__init__(f"{folder} does not respond: no progress for {STALL_SECONDS / 60:g} minutes")


class Attempt:
    """One attempt to list, write or prune the backups in `folder`. `suffix` marks its temporary file."""

    def __init__(self, folder: str, suffix: str, is_wanted: Callable[[], bool]) -> None:
        self.folder = folder
        self.suffix = suffix
        self._is_wanted = is_wanted
        self._last_call: asyncio.Future[Any] | None = None
        # Checks are counted instead of seconds, so a pause of this process does not look like a stall.
        self._idle_checks = 0

    @property
    def is_blocked(self) -> bool:
        """Whether a call or a clean-up of this attempt has yet to return."""
        return self._last_call is not None and not self._last_call.done()

    def note_progress(self) -> None:
        """Give the running call another STALL_SECONDS. Any thread may call this."""
        self._idle_checks = 0

    async def call[T](self, task: Callable[[], T], *, has_timeouts: bool = False) -> T:
        """Run `task` on a thread, and return its result. Raise SupersededError or StalledError without it.

        A task that `has_timeouts` detects a silent storage by itself, and may take any time.
        """
        self._last_call = future = on_daemon_thread(task)
        # Retrieve the error of an abandoned call, which asyncio would otherwise log as unhandled.
        future.add_done_callback(asyncio.Future.exception)
        self.note_progress()
        while True:
            await asyncio.wait([future], timeout=CHECK_SECONDS)
            if future.done():
                return future.result()
            if not self._is_wanted():
                raise SupersededError
            self._idle_checks += 1
            if self._idle_checks * CHECK_SECONDS >= STALL_SECONDS and not has_timeouts:
                raise StalledError(self.folder)

    async def clean_up(self, task: Callable[[], None]) -> None:
        """Run a blocking call of a `finally` block. A stopping node waits for at most CLEAN_UP_SECONDS."""
        current = asyncio.current_task()
        assert current is not None
        if current.cancelling():
            with suppress(OSError):  # An error, including the timeout, must not replace the cancellation.
                await asyncio.wait_for(on_daemon_thread(task), CLEAN_UP_SECONDS)
        elif self._last_call is not None and self.is_blocked:
            self._last_call = asyncio.create_task(_run_after(self._last_call, task))
        else:
            await self.call(task)


async def _run_after(earlier: asyncio.Future[Any], task: Callable[[], None]) -> None:
    await asyncio.wait([earlier])
    with suppress(OSError):  # The attempt has already been reported as failed.
        await on_daemon_thread(task)
