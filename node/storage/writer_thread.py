"""The journal thread: executes the work from `node.storage.group_commit` and reports back on the event loop.

The thread only writes and syncs; the payloads are encoded on the event loop.
"""

import asyncio
import queue
import threading
import time
from collections.abc import Callable

from deskraft.node.storage.group_commit import GroupCommit, Report
from deskraft.node.storage.wal import SegmentedLog


class JournalWriter:
    """Performs all writes to a `SegmentedLog` on one dedicated thread."""

    def __init__(
        self, log: SegmentedLog, on_synced: Callable[[int], None], on_failed: Callable[[BaseException], None]
    ) -> None:
        # Called on the journal thread with the duration of each sync, in seconds.
        self.timed: Callable[[float], None] = lambda _: None
        self._loop = asyncio.get_running_loop()
        self._commits = GroupCommit(log, on_synced, on_failed, time.perf_counter)
        # Signals to the thread: True to check for work, False to exit.
        self._more: queue.SimpleQueue[bool] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="journal", daemon=True)
        self._thread.start()

    @property
    def syncs(self) -> int:
        """The number of synced journal writes."""
        return self._commits.syncs

    @property
    def sync_seconds(self) -> float:
        """The total duration of all synced journal writes."""
        return self._commits.sync_seconds

    def submit(self, payload: bytes, max_index: int, preamble: bytes) -> int:
        """Queue a frame and return its number."""
        number = self._commits.submit(payload, max_index, preamble)
        self._more.put(True)
        return number

    async def run(self, task: Callable[[], object]) -> None:
        """Run a task on the journal thread, after the frames submitted so far.

        The task's exception is re-raised to the caller.
        """
        done: asyncio.Future[None] = self._loop.create_future()

        def settle(error: Exception | None) -> None:
            if done.done():
                return  # The caller was cancelled.
            if error is None:
                done.set_result(None)
            else:
                done.set_exception(error)

        self._commits.run(task, settle)
        self._more.put(True)
        await done

    def close(self, timeout_seconds: float | None = None) -> bool:
        """Write the queued frames and stop the thread. Blocks.

        Return False if the thread is still running after the timeout.
        """
        self._more.put(False)
        self._thread.join(timeout_seconds)
        return not self._thread.is_alive()

    def _run(self) -> None:
        while self._more.get():
            while (chunk := self._commits.take()) is not None:
                before = self._commits.sync_seconds
                self._report(chunk())
                if seconds := self._commits.sync_seconds - before:
                    self.timed(seconds)

    def _report(self, report: Report) -> None:
        try:
            self._loop.call_soon_threadsafe(report)
        except RuntimeError:
            # A closed loop only means that the write finished after the member stopped.
            if not self._loop.is_closed():
                raise
