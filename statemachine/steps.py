"""The steps of a log entry: which one is running, and which are left out.

A step is a command, a timer, or a chunk of upkeep such as the archive sweep. Its name is `index.position`. The commands of an entry
have the positions 0, 1, … in their order; timers and upkeep follow, in the order in which they run. (Events are numbered separately.)

When a step raises, `Steps` still describes it, so the node can name it before it stops. `deskraft cluster recover --skip` then replays
the log with that name in `Steps.skip`. A skipped timer or chunk of upkeep would be due again in the next entry, so it is *suspended*:
its subject enters `Timers.suspended`, which is part of the state, and its rows stay as they are.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.store.timers import Timers

# The subjects of upkeep. Those of timers contain a colon.
EXPIRY = "expiry of sessions and keys"
ERASURE = "erasure of accounts"
UNLINKING = "deletion of a removed provider's links"
SWEEP = "archive sweep"
FEED_OVERFLOW = "count of events that sinks missed"

NO_STEP = -1  # the position between steps; what raises there cannot be skipped


class Steps:
    """The progress of `State.apply`. No part of the state; the watchdog reads it from another thread."""

    __slots__ = ("_next", "_timers", "context", "observer", "position", "skip", "subject")

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self._next = 0
        self.context: ApplyContext | None = None  # None between entries
        self.position = NO_STEP
        self.subject: Envelope | str = ""
        self.skip: Collection[tuple[int, int]] = ()  # (index, position); set only by an offline replay
        # Called before each step, with a command's position or else None, so that the node can time commands. It must change nothing.
        self.observer: Callable[[ApplyContext, int | None], None] | None = None

    def begin_entry(self, context: ApplyContext, commands: int) -> None:
        """Start on an entry with that many commands."""
        self.context, self._next = context, commands

    def upkeep(self, subject: str) -> bool:
        """Start a timer or a chunk of upkeep. False when it must not run."""
        if subject in self._timers.suspended:
            return False
        self._notify(None)
        self.position, self.subject = self._next, subject
        self._next += 1
        if self.skip and self._is_skipped():
            self._timers.suspend(subject)
            return False
        return True

    def command(self, position: int, envelope: Envelope) -> bool:
        """Start a command. False when it must not run."""
        self._notify(position)
        self.position, self.subject = position, envelope
        return not (self.skip and self._is_skipped())

    def end_steps(self) -> None:
        """The last step is over; the feed and the digest follow."""
        self._notify(None)
        self.position, self.subject = NO_STEP, ""

    def _notify(self, position: int | None) -> None:
        if self.observer is not None and self.context is not None:
            self.observer(self.context, position)

    def _is_skipped(self) -> bool:
        return self.context is not None and (self.context.index, self.position) in self.skip
