"""Group commit: the journal thread writes pending frames together, with one sync. Used in production and simulation.

No thread and no clock of its own. The owner, on the event loop, submits frames and tasks. A worker that may block on the disk calls `take`,
carries out what it gets, and gives the *report* that comes back to the owner, who calls it on the loop. In production that is the thread of
`node.storage.writer_thread`, in the simulation virtual time (`scripts/tools/simulator/member.py`).

Invariants.
- One chunk is under way at a time, and chunks are taken in the order in which they were submitted.
- `on_synced(number)` is called when every frame up to that number is durable.
- The first error of a frame, and an `OSError` of a task, is final: nothing is taken after it, because a file whose sync has failed can no
  longer be relied upon. `on_failed` is called once, and stops the member (`node.pipeline.Pipeline.fail`).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from deskraft.node.storage.wal import SegmentedLog

GROUP_BYTES = 3 << 19  # so many bytes of waiting payloads are joined into one frame, and one write

Report = Callable[[], None]
Chunk = Callable[[], Report]  # blocks on the disk; never raises


class _Frame(NamedTuple):
    number: int
    payload: bytes
    max_index: int
    preamble: bytes


class _Task(NamedTuple):
    call: Callable[[], object]
    done: Callable[[Exception | None], None]


class GroupCommit:
    """See the module. `submit` and `run` are the owner's, `take` is the thread's: a deque lets them meet without a lock."""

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
        """Queue one frame; its number."""
        self._number += 1
        self._waiting.append(_Frame(self._number, payload, max_index, preamble))
        return self._number

    def run(self, task: Callable[[], object], done: Callable[[Exception | None], None]) -> None:
        """Have a task done after the frames submitted so far; `done` is reported with its exception, if any."""
        self._waiting.append(_Task(task, done))

    def take(self) -> Chunk | None:
        """The next piece of work; None when nothing waits, or something has failed."""
        if self._failed or not self._waiting:
            return None
        first = self._waiting.popleft()
        if isinstance(first, _Task):
            return partial(self._carry_out, first)
        group, size_bytes = [first], len(first.payload)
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
            # The last preamble is the newest; term and vote only move forward, so it is right wherever a segment begins.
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
        except Exception as error:  # noqa: BLE001 - the task's owner knows what it expects
            return partial(task.done, error)
        return partial(task.done, None)

    @staticmethod
    def _report_both(first: Report, second: Report) -> None:
        first()
        second()

    def _fail(self, error: Exception) -> Report:
        self._failed = True
        return partial(self._on_failed, error)
