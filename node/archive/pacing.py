"""Lets long work on a thread run in short slices, so that the event loop gets the interpreter lock and the core.

Beside a thread that computes, the loop waits for a switch interval after each of its system calls. A lower priority for the thread would be
worse: it could lose the core while it holds the lock.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from contextvars import ContextVar
from threading import Event
from time import perf_counter
from typing import TypeVar

SLICE_SECONDS = 0.0003
REST_SECONDS = 0.0007
SHORT_REST_SECONDS = 0.00005  # when a request waits: enough to hand the lock over
FEW_ITEMS = 16  # are never paced

T = TypeVar("T")
_REST = ContextVar[Callable[[], float]]("paced", default=lambda: 0.0)
sleep = Event().wait  # never set; `time.sleep` fails under libfaketime, which storms use


def run_paced(
    task: Callable[[], T], when: Callable[[], bool] = lambda: True, rest_seconds: float = REST_SECONDS
) -> T:
    """Run a task, not on the event loop. Each of its `paced` loops asks `when` at its start."""
    token = _REST.set(lambda: rest_seconds if when() else 0.0)
    try:
        return task()
    finally:
        _REST.reset(token)


def paced(items: Collection[T]) -> Iterable[T]:
    """The items; within `run_paced`, with rests between them."""
    seconds = _REST.get()() if len(items) > FEW_ITEMS else 0.0
    return _with_rests(items, seconds) if seconds else items


def _with_rests(items: Iterable[T], seconds: float) -> Iterator[T]:
    rest_at = perf_counter() + SLICE_SECONDS
    for item in items:
        yield item
        if perf_counter() >= rest_at:
            sleep(seconds)
            rest_at = perf_counter() + SLICE_SECONDS
