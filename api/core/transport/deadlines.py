"""Request timeouts on one shared timer.

`asyncio.timeout` creates a timer per `with` block, which is a tenth of the cost of a small read. Here all timeouts have the
same duration and expire in order, so only the oldest needs a timer.
"""

import asyncio
from functools import cached_property
from types import TracebackType


class Deadlines:
    """A set of running timeouts that all last `seconds` and share one timer."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.running: dict[Deadline, None] = {}  # An ordered set of the running timeouts, oldest first.
        self.timer: asyncio.TimerHandle | None = None

    @cached_property
    def loop(self) -> asyncio.AbstractEventLoop:
        """Return the event loop. It is cached, because every request needs it."""
        return asyncio.get_running_loop()

    def start_timer(self, ends_at: float) -> None:
        """Start the timer for the oldest timeout. It keeps running when that one ends, because another request usually follows soon."""
        self.timer = self.loop.call_at(ends_at, self._tick)

    def _tick(self) -> None:
        self.timer = None
        now = self.loop.time()
        while self.running:
            oldest = next(iter(self.running))
            if oldest.ends_at > now:
                self.start_timer(oldest.ends_at)
                return
            del self.running[oldest]
            oldest.expire()


class Deadline:
    """A context manager that raises TimeoutError if its block is still running `deadlines.seconds` after `began`."""

    __slots__ = ("_cancelling", "_deadlines", "_late", "_task", "ends_at")

    def __init__(self, deadlines: Deadlines, began: float) -> None:
        self._deadlines = deadlines
        self._late = False
        self.ends_at = began + deadlines.seconds

    def __enter__(self) -> None:
        task = asyncio.current_task(self._deadlines.loop)
        assert task is not None
        self._task = task
        self._cancelling = task.cancelling()
        self._deadlines.running[self] = None
        if self._deadlines.timer is None:
            self._deadlines.start_timer(self.ends_at)

    def expire(self) -> None:
        """Cancel the task, because its deadline has passed."""
        self._late = True
        self._task.cancel()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if not self._late:
            del self._deadlines.running[self]
        elif self._task.uncancel() <= self._cancelling and kind is asyncio.CancelledError:
            # Only the timeout cancelled the task. A cancellation from outside propagates unchanged.
            raise TimeoutError from error
