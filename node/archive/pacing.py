"""Lets long work on a thread run in short slices, so that the event loop gets the interpreter lock and the core.

Beside a thread that computes, the loop waits for a switch interval after each of its system calls. A lower priority for the thread would be
worse: it could lose the core while it holds the lock.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from contextvars import ContextVar
from time import perf_counter, sleep
from typing import TypeVar

SLICE_SECONDS = 0.0003
REST_SECONDS = 0.0007
FEW_ITEMS = 16  # are never paced

T = TypeVar("T")
_WHEN = ContextVar[Callable[[], bool]]("paced", default=lambda: False)


def run_paced(task: Callable[[], T], when: Callable[[], bool] = lambda: True) -> T:
    """Run a task, not on the event loop. Each of its `paced` loops asks `when` at its start."""
    token = _WHEN.set(when)
    try:
        return task()
    finally:
        _WHEN.reset(token)


def paced(items: Collection[T]) -> Iterable[T]:
    """The items; within `run_paced`, with rests between them."""
    return _with_rests(items) if len(items) > FEW_ITEMS and _WHEN.get()() else items


def _with_rests(items: Iterable[T]) -> Iterator[T]:
    rest_at = perf_counter() + SLICE_SECONDS
    for item in items:
        yield item
        if perf_counter() >= rest_at:
            sleep(REST_SECONDS)
            rest_at = perf_counter() + SLICE_SECONDS
