"""Stops the member on an uncaught exception in one of its own callbacks, which the event loop would only log.

A timer or wake-up that raised is not called again, so its waiters would hang and the member would run half broken. Errors in a connection's
`data_received` are exempt: the loop closes that connection, and an attacker who triggers one must not be able to stop the member.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from types import TracebackType
from typing import Any

OWN = "deskraft.node."
APART = "deskraft.node.delivery.transports."  # a transport's defect costs its sink alone: see `node.delivery.runner`


def fail_on_uncaught(loop: asyncio.AbstractEventLoop, fail: Callable[[BaseException], None]) -> None:
    """From now on an exception in a callback of the member's code is given to `fail`; others are logged as before."""

    def handle(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if "handle" in context and error is not None and _is_own(error.__traceback__):
            fail(error)
        else:
            loop.default_exception_handler(context)

    loop.set_exception_handler(handle)


def raise_from_task(task: asyncio.Task[None]) -> None:
    """A done callback: makes the error of a task that nobody awaits one of a callback."""
    if not task.cancelled():
        task.result()


def _is_own(traceback: TracebackType | None) -> bool:
    names = []
    while traceback is not None:
        names.append(str(traceback.tb_frame.f_globals.get("__name__", "")))
        traceback = traceback.tb_next
    return any(name.startswith(OWN) for name in names) and not any(name.startswith(APART) for name in names)
