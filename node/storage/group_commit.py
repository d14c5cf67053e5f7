"""Group commit: the journal thread writes pending frames together, with one sync.

This module has no thread or clock of its own. The owner submits frames and tasks on the event loop. A worker
that may block on the disk calls `take`, runs the returned *chunk* of work, and passes the resulting *report*
callback to the owner, which calls it on the event loop. The worker is the thread of
`node.storage.writer_thread` in production, and runs in virtual time in the simulation
(`scripts/tools/simulator/member.py`).

Invariants:
- Only one chunk runs at a time, and chunks are taken in submission order.
- `on_synced(number)` is called when every frame up to that number is durable.
- Any error while writing a frame, and an `OSError` in a task, is fatal. No work is taken after it, because a
  file whose sync has failed is no longer reliable. `on_failed` is called once, and stops the member
  (`node.pipeline.Pipeline.fail`).
"""

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from deskraft.node.storage.wal import SegmentedLog

# Pending payloads are merged into one frame, and one write, until they reach this size.
GROUP_BYTES = 3 << 19

Report = Callable[[], None]
Chunk = Callable[[], Report]  # A unit of work for the journal thread. It blocks on the disk and never raises.


class _Frame(NamedTuple):
    number: int
    payload: bytes
    max_index: int
    preamble: bytes


class _Task(NamedTuple):
    call: Callable[[], object]
    done: Callable[[Exception | None], None]


class GroupCommit:
    """A queue that merges pending journal frames into one synced write.

    The event loop calls `submit` and `run`, and the journal thread calls `take`. They share a deque, so no
    lock is needed.
    """

    def __init__(
        self,
        log: SegmentedLog,
        on_synced: Callable[[int], None],
        on_failed: Callable[[BaseException], None],
        clock: Callable[[], float],
        group_bytes: int = GROUP_BYTES,
    ) -> None:
        self._log = log
        self._on_synced = on_synced
        self._on_failed = on_failed
        self._clock = clock
        self._group_bytes = group_bytes
        self._waiting: deque[_Frame | _Task] = deque()
        self._number = 0
        self._failed = False
        self.syncs = 0
        self.sync_seconds = 0.0

    def submit(self, payload: bytes, max_index: int, preamble: bytes) -> int:
        """Queue a frame and return its number."""
        self._number += 1
        self._waiting.append(_Frame(self._number, payload, max_index, preamble))
        return self._number

    def run(self, task: Callable[[], object], done: Callable[[Exception | None], None]) -> None:
        """Queue a task to run after the frames submitted so far.

        `done` is then called with the task's exception, or None.
        """
        self._waiting.append(_Task(task, done))

    def take(self) -> Chunk | None:
        """Return the next unit of work, or None if the queue is empty or a fatal error has occurred."""
        if self._failed or not self._waiting:
            return None
        first = self._waiting.popleft()
        if isinstance(first, _Task):
            return partial(self._carry_out, first)
        group = [first]
        size_bytes = len(first.payload)
        while self._waiting and size_bytes < self._group_bytes:
            following = self._waiting[0]
            if isinstance(following, _Task):
                break
            self._waiting.popleft()
            group.append(following)
            size_bytes += len(following.payload)
        return partial(self._write, group)

    def _write(self, group: list[_Frame]) -> Report:
        started = self._clock()
        highest = max(frame.max_index for frame in group)
        try:
            # Use the newest preamble. Term and vote only move forward, so it is valid wherever a new segment
            # begins.
            self._log.append([frame.payload for frame in group], highest, group[-1].preamble)
        except Exception as error:  # noqa: BLE001 - reported to the owner, which stops the member
            return self._fail(error)
        self.sync_seconds += self._clock() - started
        self.syncs += 1
        return partial(self._on_synced, group[-1].number)

    def _carry_out(self, task: _Task) -> Report:
        try:
            task.call()
        except OSError as error:
            return partial(self._report_both, partial(task.done, error), self._fail(error))
        except Exception as error:  # noqa: BLE001 - passed to the task's submitter, which handles it
            return partial(task.done, error)
        return partial(task.done, None)

    @staticmethod
    def _report_both(first: Report, second: Report) -> None:
        first()
        second()

    def _fail(self, error: Exception) -> Report:
        self._failed = True
        return partial(self._on_failed, error)
