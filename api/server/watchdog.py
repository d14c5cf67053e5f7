"""A watchdog thread that ends a hung process, without depending on the event loop, the disk or the log's reader.

Two things can prevent a node from exiting: a call on the event loop that never returns (an unresponsive disk, an endless loop),
and a hung thread, which the interpreter waits for at exit. Both leave a process that holds its ports and serves no requests.
Acknowledged writes are durable, so `os._exit` loses nothing. (A thread that is stuck in the kernel may survive even that.)

An `apply` that makes progress may run for up to APPLY_SECONDS: its entry is committed, so a restart would only apply it again.
The final message reports what the event loop was doing, based on its stack.

Time is counted in polls instead of by a clock, so suspending the whole process (SIGSTOP, a suspended machine) does not trigger
the watchdog.
"""

import asyncio
import os
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from types import FrameType
from typing import NoReturn

from deskraft.node.failed_steps import advice, applying, current_step, progress
from deskraft.node.runtime import logs
from deskraft.node.runtime.timers import until_next

POLL_SECONDS = 0.5
_POLLS_PER_BEAT = 2
# The process is ended after this long without an event loop heartbeat or progress in `apply`.
LOOP_SECONDS = 10.0
# The process is ended after this long without an event loop heartbeat, even if `apply` makes progress.
APPLY_SECONDS = 600.0
STOP_SECONDS = 9.5  # Time allowed for shutdown after a stop request or a fatal error.
JOIN_SECONDS = 0.5  # Time allowed for threads to finish after the node has stopped.
EXIT_FAILED = 1
# The modules that make disk calls.
_DISK_MODULES = ("deskraft.node.storage.disk", "deskraft.node.archive.index")


def _end_process(why: str) -> NoReturn:
    """Print the reason and all threads' stacks, and exit."""
    # Print in one write, so that log lines of other threads cannot split the message.
    stacks = "".join(_stack_lines())
    print(f"deskraft node: {why}; exiting\n{stacks}", end="", file=sys.stderr, flush=True)
    logs.drain()
    os._exit(EXIT_FAILED)


def _stack_lines() -> Iterator[str]:
    """Describe all threads' stacks. `faulthandler` would wait for the log's reader, and `traceback` would read source files."""
    for thread_id, innermost in sys._current_frames().items():
        yield f"Thread {thread_id:#x} (most recent call first):\n"
        for frame, line in traceback.walk_stack(innermost):
            yield f'  File "{frame.f_code.co_filename}", line {line} in {frame.f_code.co_name}\n'


def abandon_threads(status: int) -> None:
    """Force an exit with `status` after JOIN_SECONDS if the interpreter is still waiting for a thread. Call this after the node stops.

    Every thread pool is joined at exit, and any of them may hang on the disk. For example, closing the archive's index syncs it.
    """

    def exit_if_held() -> None:
        if any(
            not thread.daemon and thread is not threading.main_thread() for thread in threading.enumerate()
        ):
            logs.drain()
            os._exit(status)

    timer = threading.Timer(JOIN_SECONDS, exit_if_held)
    timer.daemon = True
    timer.start()


def _innermost_own(frame: FrameType | None) -> FrameType | None:
    """Return the innermost stack frame in Deskraft's code, excluding the entry point that runs the event loop."""
    while frame is not None:
        if _module(frame).startswith(("deskraft.api.", "deskraft.node.", "deskraft.statemachine.")):
            return frame
        frame = frame.f_back
    return None


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _waits_for_disk(frame: FrameType | None) -> bool:
    own_frame = _innermost_own(frame)
    return own_frame is not None and _module(own_frame) in _DISK_MODULES


def _activity(frame: FrameType | None) -> str:
    """Describe what the thread with this stack is doing, as a phrase that ends an error message."""
    if (state := applying(frame)) is not None and (step := current_step(state)) is not None:
        return f"while applying {step}. {advice(step)}"
    if (own_frame := _innermost_own(frame) or frame) is None:
        return "at an unknown location"
    location = f"{_module(own_frame)}.{own_frame.f_code.co_qualname}, line {own_frame.f_lineno}"
    return f"in a call to its disk ({location})" if _waits_for_disk(frame) else f"in {location}"


class Watchdog:
    """Ends the process if the event loop is blocked or the shutdown hangs. The process's entry point creates it; `start` activates it."""

    def __init__(self, end: Callable[[str], object] = _end_process) -> None:
        self._end = end
        self._beats = 0
        self._ending = False

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start the watchdog thread. The running loop should never stall from now on, because data is loaded in a thread."""
        self._beat(loop)
        threading.Thread(
            target=self._watch, args=(threading.get_ident(),), name="watchdog", daemon=True
        ).start()

    def node_ends(self) -> None:
        """Start the shutdown timeout: the process is ended after STOP_SECONDS."""
        self._ending = True

    def _beat(self, loop: asyncio.AbstractEventLoop) -> None:
        self._beats += 1
        loop.call_later(until_next(_POLLS_PER_BEAT * POLL_SECONDS), self._beat, loop)

    def _watch(self, loop_thread: int) -> None:
        seen = silent = stuck = ending = 0
        reached: tuple[int, ...] = ()
        # This event is never set. It replaces `time.sleep`, which fails under the libfaketime that chaos tests use.
        pause = threading.Event()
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
                reason = _exit_blocker(loop_thread, stands_still=silent > _POLLS_PER_BEAT)
                self._end(f"it has not stopped within {STOP_SECONDS:g} s: {reason}")
                return
            if not ending and (
                stuck * POLL_SECONDS >= LOOP_SECONDS or silent * POLL_SECONDS >= APPLY_SECONDS
            ):
                activity = _activity(sys._current_frames().get(loop_thread))
                self._end(f"its event loop has been blocked for {silent * POLL_SECONDS:.0f} s {activity}")
                return


def _exit_blocker(loop_thread: int, *, stands_still: bool) -> str:
    frames = sys._current_frames()
    if stands_still:
        return f"its event loop is blocked {_activity(frames.get(loop_thread))}"
    if waiting := [frame for frame in frames.values() if _waits_for_disk(frame)]:
        return f"a thread is {_activity(waiting[0])}"
    return "its event loop runs, and no thread is in a call to the disk"
