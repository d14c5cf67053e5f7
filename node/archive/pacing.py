"""Splits long work on a thread into short slices, so that the event loop gets the GIL and the CPU.

While another thread computes, the loop waits for a full switch interval after each of its system calls. Lowering the thread's
priority would be worse: it could be preempted while it holds the GIL.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from contextvars import ContextVar
from threading import Event
from time import perf_counter

SLICE_SECONDS = 0.0003
REST_SECONDS = 0.0007
# The pause used while a request is waiting: just long enough to hand over the GIL.
SHORT_REST_SECONDS = 0.00005
FEW_ITEMS = 16  # Collections up to this size are never paced.

_REST = ContextVar[Callable[[], float]]("paced", default=lambda: 0.0)
# The event is never set. `time.sleep` fails under libfaketime, which the chaos tests use.
sleep = Event().wait


def run_paced[T](
    task: Callable[[], T], when: Callable[[], bool] = lambda: True, rest_seconds: float = REST_SECONDS
) -> T:
    """Run `task` with pacing enabled; do not call this on the event loop. Each `paced` loop pauses only if `when()` is true at its start."""
    token = _REST.set(lambda: rest_seconds if when() else 0.0)
    try:
        return task()
    finally:
        _REST.reset(token)


def paced[T](items: Collection[T]) -> Iterable[T]:
    """Return an iterable over `items` that, inside `run_paced`, pauses after each time slice."""
    seconds = _REST.get()() if len(items) > FEW_ITEMS else 0.0
    return _with_rests(items, seconds) if seconds else items


def _with_rests[T](items: Iterable[T], seconds: float) -> Iterator[T]:
    rest_at = perf_counter() + SLICE_SECONDS
    for item in items:
        yield item
        if perf_counter() >= rest_at:
            sleep(seconds)
            rest_at = perf_counter() + SLICE_SECONDS
