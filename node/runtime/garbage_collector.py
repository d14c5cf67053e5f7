"""Keeps the pauses of Python's garbage collector short, however large the state is, and counts them.

While the collector works, the whole process stands still. A full collection walks every container that is not *frozen* (`gc.freeze`): half a
second for 300,000 users, longer than the 400 ms after which followers elect another leader. Nothing in the state is garbage for the
collector: its records are freed when the last reference goes. So

- a collection that took longer than `FREEZE_ABOVE_SECONDS` is followed by a freeze: what it has walked and found alive is not walked again;
- full collections come often (`THRESHOLDS`), so that little can gather between two of them;
- `settle` freezes what was read from the disk or fetched from the leader.

The limit is a measured time, not a number of objects or a version of Python, because how a collection proceeds differs between versions.

The price: an object that was frozen while in use and later becomes part of an unreachable *cycle* is never freed. A crowd of connections is
enough to cause a freeze. So what is large, or made for each connection, must leave no cycle: see `Core.retire` and `drop_frames`.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Callable
from typing import Any

# A collection after 3,000 more containers, and every third may be a full one. Requests in flight hold some 50 each: with Python's 700 a busy
# node walks those again and again, and finds no garbage.
THRESHOLDS = (3000, 0, 0)
# Of CPU time: one that was merely interrupted by other processes has not walked much.
FREEZE_ABOVE_SECONDS = 0.003


class Collector:
    """The policy above, within a `with` block; there is one collector in a process, so there is one block."""

    at_work = False  # in this process

    def __init__(self, cpu_seconds: Callable[[], float] = time.thread_time) -> None:
        self._cpu_seconds = cpu_seconds
        self._began = (0.0, 0.0)  # the collection that is under way: by the wall clock, and CPU time
        self._thresholds_before = gc.get_threshold()
        self.collections = 0
        self.freezes = 0
        self.pause_seconds = 0.0  # all of them together
        self.longest_pause_seconds = 0.0

    def __enter__(self) -> Collector:
        self._thresholds_before = gc.get_threshold()
        gc.collect()
        settle()
        gc.set_threshold(*THRESHOLDS)
        gc.callbacks.append(self._on_collection)
        Collector.at_work = True
        return self

    def __exit__(self, *_: object) -> None:
        Collector.at_work = False
        gc.callbacks.remove(self._on_collection)
        gc.set_threshold(*self._thresholds_before)

    def _on_collection(self, phase: str, info: dict[str, Any]) -> None:
        """Called by the interpreter at the start and at the end of each collection, in whichever thread that happens."""
        if phase == "start":
            self._began = time.perf_counter(), self._cpu_seconds()
            return
        began, cpu_began = self._began
        if self._cpu_seconds() - cpu_began > FREEZE_ABOVE_SECONDS:
            gc.freeze()
            self.freezes += 1
        pause = time.perf_counter() - began
        self.collections += 1
        self.pause_seconds += pause
        self.longest_pause_seconds = max(self.longest_pause_seconds, pause)


def freeze_new_tables() -> None:
    """A state has been made and is about to be filled: freeze its tables while they are empty.

    To walk a table of a million rows takes long even when no row is looked at, and a young one is walked again and again. Nothing is done
    without a `Collector`: simulated members come and go by the thousand, and as cycles.
    """
    if Collector.at_work:
        gc.freeze()


def drop_frames(error: BaseException | None) -> None:
    """Break the cycle between a handled exception and the frames in its traceback that can reach it."""
    if error is not None:
        error.__traceback__ = error.__cause__ = error.__context__ = None


def settle() -> None:
    """All that is alive now stays: never walk it again. Takes no time, however much it is."""
    gc.freeze()
    # Full collections wait until a quarter more has gathered than the last one found alive. This one finds nothing, so the next is soon.
    gc.collect()
