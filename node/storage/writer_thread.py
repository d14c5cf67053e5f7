"""The journal thread: executes the work from `node.storage.group_commit` and reports back on the event loop.

Only the writing and the sync happen here; what is written was encoded on the loop.
"""

from __future__ import annotations

import asyncio
import queue
import threading
import time
from collections.abc import Callable

from deskraft.node.storage.group_commit import GroupCommit, Report
from deskraft.node.storage.wal import SegmentedLog


class JournalWriter:
    """One thread over one `SegmentedLog`."""

    def __init__(
        self, log: SegmentedLog, on_synced: Callable[[int], None], on_failed: Callable[[BaseException], None]
    ) -> None:
        self.timed: Callable[[float], None] = lambda _: None  # gets the seconds of each sync, on the thread
        self._loop = asyncio.get_running_loop()
        self._commits = GroupCommit(log, on_synced, on_failed, time.perf_counter)
        self._more: queue.SimpleQueue[bool] = queue.SimpleQueue()  # True: there may be work; False: the end
        self._thread = threading.Thread(target=self._run, name="journal", daemon=True)
        self._thread.start()

    @property
    def syncs(self) -> int:
        """How many writes were synced."""
        return self._commits.syncs

    @property
    def sync_seconds(self) -> float:
        """How long they took in all."""
        return self._commits.sync_seconds

    def submit(self, payload: bytes, max_index: int, preamble: bytes) -> int:
        """Queue one frame; its number."""
        number = self._commits.submit(payload, max_index, preamble)
        self._more.put(True)
        return number

    async def run(self, task: Callable[[], object]) -> None:
        """Run a task on the thread, after the frames submitted so far. Its exception is raised here."""
        done: asyncio.Future[None] = self._loop.create_future()

        def settle(error: Exception | None) -> None:
            if done.done():
                return  # the caller no longer waits
            if error is None:
                done.set_result(None)
            else:
                done.set_exception(error)

        self._commits.run(task, settle)
        self._more.put(True)
        await done

    def close(self, timeout_seconds: float | None = None) -> bool:
        """Write what is queued and end the thread. Blocks; False when the disk has not let the thread go in time."""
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
            if not self._loop.is_closed():  # else the disk has answered after the member's end
                raise
