"""Ends calls with an error when their client is closed."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from deskraft.client.errors import DeskraftError


class UnusableClientError(DeskraftError, RuntimeError):
    """The client was closed, or cannot be used from here. Like a closed event loop, it is a RuntimeError.

    It is no NoNodeAnswers, on which a program would try again.
    """

    def __init__(self, message: str = "the client was closed") -> None:
        super().__init__(message)


class RunningCalls:
    """The tasks that are inside a `call` block."""

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[object]] = set()
        self._ended: set[asyncio.Task[object]] = set()  # Those of `_tasks` that `end_all` has ended.
        self._cancelled: set[asyncio.Task[object]] = set()  # Those of `_ended` that have yet to notice.

    def end_all(self) -> list[asyncio.Task[object]]:
        """End the running calls, and return their tasks. Later calls are not affected."""
        for task in self._tasks - self._ended:
            self._ended.add(task)
            self._cancelled.add(task)
            task.cancel()
        return list(self._tasks)

    @contextmanager
    def call(self) -> Iterator[None]:
        """Run the block as a call, in which `end_all` raises UnusableClientError.

        Blocks may nest. The innermost raises the error, and the call can then enter no further block.
        """
        task = asyncio.current_task()
        assert task is not None
        if task in self._ended:
            raise UnusableClientError
        is_outermost = task not in self._tasks
        earlier_cancellations = task.cancelling()
        self._tasks.add(task)
        try:
            yield
        except asyncio.CancelledError:
            if task in self._cancelled:
                self._cancelled.remove(task)
                if task.uncancel() <= earlier_cancellations:  # Otherwise the program has cancelled it too.
                    raise UnusableClientError from None
            raise
        finally:
            if is_outermost:
                self._tasks.remove(task)
                self._ended.discard(task)
                self._cancelled.discard(task)
