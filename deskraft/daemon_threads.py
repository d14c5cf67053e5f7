"""Runs blocking calls that may never return, such as those to a name server or a network file system.

In a shared pool such a call would hold a thread that other work needs, and the interpreter would wait for it at exit.
"""

import asyncio
import errno
import threading
from collections.abc import Callable
from contextlib import suppress


def on_daemon_thread[T](
    task: Callable[[], T], abandoned: Callable[[T], object] = lambda _: None
) -> asyncio.Future[T]:
    """Start `task` on a new daemon thread, and return the future of its result. The caller must bound the number of calls.

    If the future is cancelled, the task still runs to completion, and its result is passed to `abandoned`.
    """
    loop = asyncio.get_running_loop()
    future: asyncio.Future[T] = loop.create_future()

    def deliver(result: T | None, error: BaseException | None) -> None:
        if error is not None:
            if not future.done():
                future.set_exception(error)
        elif future.done():
            abandoned(result)  # type: ignore[arg-type]  # `result` is set if there is no error
        else:
            future.set_result(result)  # type: ignore[arg-type]  # `result` is set if there is no error

    def run() -> None:
        result, error = None, None
        try:
            result = task()
        except BaseException as raised:  # noqa: BLE001 - re-raised in the awaiting coroutine
            error = raised
        with suppress(RuntimeError):  # The loop is closed if the process is exiting.
            loop.call_soon_threadsafe(deliver, result, error)

    try:
        threading.Thread(target=run, name="blocking call", daemon=True).start()
    except RuntimeError as error:  # The process has reached its limit of threads.
        future.set_exception(OSError(errno.EAGAIN, str(error)))
    return future
