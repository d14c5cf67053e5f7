"""Ends the process when its event loop cannot: a thread that needs neither the loop nor the disk.

Two things may keep a node from exiting: a call on the loop that does not return (access to an unresponsive disk), and a
thread that hangs in one, for which the interpreter waits before it exits. Both leave a process that holds its ports and serves nobody. What was
acknowledged is durable, so nothing is lost by `os._exit`. (A thread that the kernel does not let go may outlive even that.)

Time is counted in polls, not by a clock: a process that was stopped as a whole (SIGSTOP, a suspended machine) has not missed any.
"""

from __future__ import annotations

import asyncio
import faulthandler
import os
import sys
import threading
from collections.abc import Callable
from typing import NoReturn

from deskraft.node.runtime.timers import until_next

POLL_SECONDS = 0.5
LOOP_SECONDS = 10.0  # without a sign of the loop
STOP_SECONDS = 9.5  # from the stop request or fatal error
JOIN_SECONDS = 0.5  # for threads, once the node has stopped
EXIT_FAILED = 1


def _end_process(why: str) -> NoReturn:
    """Print the reason and all threads' stacks, and exit."""
    print(f"deskraft node: {why}; this process ends now", file=sys.stderr, flush=True)
    faulthandler.dump_traceback()
    os._exit(EXIT_FAILED)


def abandon_threads(status: int) -> None:
    """The node has stopped: exit with that status after JOIN_SECONDS if the interpreter still waits for a thread.

    Every thread pool is joined at exit, and any of them may hang on the disk: closing the archive's index syncs it, for example.
    """

    def exit_if_held() -> None:
        if any(not each.daemon and each is not threading.main_thread() for each in threading.enumerate()):
            os._exit(status)

    timer = threading.Timer(JOIN_SECONDS, exit_if_held)
    timer.daemon = True
    timer.start()


class Watchdog:
    """See the module. Active after `start`; created by the owner of the process."""

    def __init__(self, end: Callable[[str], object] = _end_process) -> None:
        self._end = end
        self._beats = 0
        self._ending = False

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start watching. The loop is running and should never stall, since data is loaded on a thread."""
        self._beat(loop)
        threading.Thread(target=self._watch, name="watchdog", daemon=True).start()

    def node_ends(self) -> None:
        """From now on the process has STOP_SECONDS."""
        self._ending = True

    def _beat(self, loop: asyncio.AbstractEventLoop) -> None:
        self._beats += 1
        loop.call_later(until_next(2 * POLL_SECONDS), self._beat, loop)

    def _watch(self) -> None:
        seen = silent = ending = 0
        pause = threading.Event()  # never set; `time.sleep` fails under libfaketime, which storms use
        while True:
            pause.wait(POLL_SECONDS)
            silent = silent + 1 if self._beats == seen else 0
            seen = self._beats
            ending += self._ending
            if ending * POLL_SECONDS >= STOP_SECONDS:
                self._end(
                    f"it has not come to its end within {STOP_SECONDS:g} s, most likely because of its disk"
                )
                return
            if not ending and silent * POLL_SECONDS >= LOOP_SECONDS:
                self._end(
                    f"its event loop has been standing still for {LOOP_SECONDS:g} s, most likely because of its disk"
                )
                return
