"""Tracks which step of a log entry is running, and which steps are skipped.

A step is a command, a timer, or a chunk of upkeep such as the archive sweep. It is identified by `index.position`. The commands
of an entry have the positions 0, 1, … in their order; timers and upkeep follow, in the order in which they run. (Events are
numbered separately.)

When a step raises, `Steps` still describes that step, so the node can log it before stopping. `deskraft cluster recover --skip`
then replays the log with that step in `Steps.skip`. A skipped timer or chunk of upkeep would be due again in the next entry, so
it is *suspended*: its subject is added to `Timers.suspended`, which is part of the state, and its rows stay unchanged.
"""

from collections.abc import Callable, Collection

from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.store.timers import Timers

# Subject names of the upkeep steps. They cannot clash with timer subjects, which contain a colon.
EXPIRY = "expiry of sessions and keys"
ERASURE = "erasure of accounts"
UNLINKING = "deletion of a removed provider's links"
SWEEP = "archive sweep"
PAST = "record of earlier settings"
FEED_OVERFLOW = "count of events that sinks missed"

NO_STEP = -1  # The position between steps. An exception raised there cannot be skipped.


class Steps:
    """The progress of `State.apply`. Not part of the replicated state; the watchdog reads it from another thread."""

    __slots__ = ("_next", "_timers", "context", "observer", "position", "skip", "subject")

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self._next = 0
        self.context: ApplyContext | None = None  # None while no entry is being applied.
        self.position = NO_STEP
        self.subject: Envelope | str = ""
        # The steps to skip, as (index, position). Set only by an offline replay.
        self.skip: Collection[tuple[int, int]] = ()
        # Called before each step with the command's position, or None for other steps, so that the node can time commands.
        # The observer must not change the state.
        self.observer: Callable[[ApplyContext, int | None], None] | None = None

    def begin_entry(self, context: ApplyContext, commands: int) -> None:
        """Start a log entry that has `commands` commands."""
        self.context, self._next = context, commands

    def upkeep(self, subject: str) -> bool:
        """Start a timer or upkeep step. Return False if the step is suspended or skipped, and so must not run."""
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
        """Start a command step. Return False if the step is skipped, and so must not run."""
        self._notify(position)
        self.position, self.subject = position, envelope
        return not (self.skip and self._is_skipped())

    def end_steps(self) -> None:
        """Mark the end of the entry's last step. Only the updates of the feed and the digest remain."""
        self._notify(None)
        self.position, self.subject = NO_STEP, ""

    def _notify(self, position: int | None) -> None:
        if self.observer is not None and self.context is not None:
            self.observer(self.context, position)

    def _is_skipped(self) -> bool:
        return self.context is not None and (self.context.index, self.position) in self.skip
