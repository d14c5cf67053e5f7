"""Ends the process when its event loop cannot: a thread that needs neither the loop nor the disk.

Two things may keep a node from exiting: a call on the loop that does not return (an unresponsive disk, an endless loop), and a
thread that hangs in one, for which the interpreter waits before it exits. Both leave a process that holds its ports and serves nobody. What was
acknowledged is durable, so nothing is lost by `os._exit`. (A thread that the kernel does not let go may outlive even that.)

An `apply` that makes progress is spared, up to APPLY_SECONDS: its entry is committed, so the next start would only begin it again.
The last message says what the loop was doing, from its stack.

Time is counted in polls, not by a clock: a process that was stopped as a whole (SIGSTOP, a suspended machine) has not missed any.
"""

from __future__ import annotations

import asyncio
import faulthandler
import os
import sys
import threading
from collections.abc import Callable
from types import FrameType
from typing import NoReturn

from deskraft.node.failed_steps import advice, applying, current_step, progress
from deskraft.node.runtime.timers import until_next

POLL_SECONDS = 0.5
_POLLS_PER_BEAT = 2
LOOP_SECONDS = 10.0  # without a sign of the loop, or progress of `apply`
APPLY_SECONDS = 600.0  # without a sign of the loop, whatever the progress
STOP_SECONDS = 9.5  # from the stop request or fatal error
JOIN_SECONDS = 0.5  # for threads, once the node has stopped
EXIT_FAILED = 1
_DISK_MODULES = (
    "deskraft.node.storage.disk",
    "deskraft.node.archive.index",
)  # where calls to the disk are made


def _end_process(why: str) -> NoReturn:
    """Print the reason and all threads' stacks, and exit."""
    print(f"deskraft node: {why}; exiting\n", end="", file=sys.stderr, flush=True)  # in one write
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


def _innermost_own(frame: FrameType | None) -> FrameType | None:
    """The innermost frame of Deskraft's code, apart from the entry point that runs the loop."""
    while frame is not None:
        if _module(frame).startswith(("deskraft.api.", "deskraft.node.", "deskraft.statemachine.")):
            return frame
        frame = frame.f_back
    return None


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _waits_for_disk(frame: FrameType | None) -> bool:
    own = _innermost_own(frame)
    return own is not None and _module(own) in _DISK_MODULES


def _activity(frame: FrameType | None) -> str:
    """What the thread with that stack is doing, as the end of a sentence."""
    if (state := applying(frame)) is not None and (step := current_step(state)) is not None:
        return f"while applying {step}. {advice(step)}"
    if (own := _innermost_own(frame) or frame) is None:
        return "at an unknown location"
    place = f"{_module(own)}.{own.f_code.co_qualname}, line {own.f_lineno}"
    return f"in a call to its disk ({place})" if _waits_for_disk(frame) else f"in {place}"


class Watchdog:
    """See the module. Active after `start`; created by the owner of the process."""

    def __init__(self, end: Callable[[str], object] = _end_process) -> None:
        self._end = end
        self._beats = 0
        self._ending = False

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start watching. The loop is running and should never stall, since data is loaded on a thread."""
        self._beat(loop)
        threading.Thread(
            target=self._watch, args=(threading.get_ident(),), name="watchdog", daemon=True
        ).start()

    def node_ends(self) -> None:
        """From now on the process has STOP_SECONDS."""
        self._ending = True

    def _beat(self, loop: asyncio.AbstractEventLoop) -> None:
        self._beats += 1
        loop.call_later(until_next(_POLLS_PER_BEAT * POLL_SECONDS), self._beat, loop)

    def _watch(self, loop_thread: int) -> None:
        seen = silent = stuck = ending = 0
        reached: tuple[int, ...] = ()
        pause = threading.Event()  # never set; `time.sleep` fails under libfaketime, which storms use
        while True:
            pause.wait(POLL_SECONDS)
            silent = silent + 1 if self._beats == seen else 0
            stuck = stuck + 1 if silent else 0
            seen = self._beats
            ending += self._ending
            if silent > _POLLS_PER_BEAT:
                state = applying(sys._current_frames().get(loop_thread))
                if state is not None and (now := progress(state)) != reached:
                    reached, stuck = now, 0
            if ending * POLL_SECONDS >= STOP_SECONDS:
                why = _exit_blocker(loop_thread, stands_still=silent > _POLLS_PER_BEAT)
                self._end(f"it has not stopped within {STOP_SECONDS:g} s: {why}")
                return
            if not ending and (
                stuck * POLL_SECONDS >= LOOP_SECONDS or silent * POLL_SECONDS >= APPLY_SECONDS
            ):
                where = _activity(sys._current_frames().get(loop_thread))
                self._end(f"its event loop has been blocked for {silent * POLL_SECONDS:.0f} s {where}")
                return


def _exit_blocker(loop_thread: int, *, stands_still: bool) -> str:
    frames = sys._current_frames()
    if stands_still:
        return f"its event loop is blocked {_activity(frames.get(loop_thread))}"
    if waiting := [frame for frame in frames.values() if _waits_for_disk(frame)]:
        return f"a thread is {_activity(waiting[0])}"
    return "its event loop runs, and no thread is in a call to the disk"
