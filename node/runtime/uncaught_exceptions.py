"""Stops the member on an uncaught exception in one of its own callbacks, which the event loop would only log.

A timer or wake-up callback that raised is not called again, so its waiters would hang and the member would run in a broken
state. Errors in a connection's `data_received` are exempt: the loop closes that connection, and an attacker who triggers such
an error must not be able to stop the member.
"""

import asyncio
from collections.abc import Callable
from types import TracebackType
from typing import Any

OWN = "deskraft.node."
# A bug in a delivery transport affects only its own sink, and does not stop the member; see `node.delivery.runner`.
APART = "deskraft.node.delivery.transports."


def fail_on_uncaught(loop: asyncio.AbstractEventLoop, fail: Callable[[BaseException], None]) -> None:
    """Install a loop exception handler that passes exceptions from the member's own callbacks to `fail`, and logs all others."""

    def handle(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if "handle" in context and error is not None and _is_own(error.__traceback__):
            fail(error)
        else:
            loop.default_exception_handler(context)

    loop.set_exception_handler(handle)


def raise_from_task(task: asyncio.Task[None]) -> None:
    """Re-raise the exception of a task that is never awaited. Used as a done callback, so the loop's exception handler gets it."""
    if not task.cancelled():
        task.result()


def _is_own(traceback: TracebackType | None) -> bool:
    names = []
    while traceback is not None:
        names.append(str(traceback.tb_frame.f_globals.get("__name__", "")))
        traceback = traceback.tb_next
    return any(name.startswith(OWN) for name in names) and not any(name.startswith(APART) for name in names)
