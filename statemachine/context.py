"""The log entry that is being applied: it names every change, gathers the events and makes the refusals.

A change is named by `index.position` (a revision): the index of the entry in the log and the place of the change among the
events of that entry. Nothing else may make up such a name.

The context also counts the entry's work, in units of roughly a microsecond. Rules charge by what the replicated state holds, never by
what a cache saved them, so every member counts the same.
"""

from __future__ import annotations

from deskraft.statemachine.events import Event
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.records import Alternative, Imported
from deskraft.statemachine.records.spaces import Affected, Limit

EVENT_WORK = 25  # a change of the tables with its event


class ApplyContext:
    """The log entry being applied: where changes get their names, and where events gather."""

    __slots__ = ("events", "index", "now_ms", "work")

    def __init__(self, index: int, now_ms: int) -> None:
        self.index = index
        self.now_ms = now_ms
        self.events: list[tuple[int, Event]] = []
        self.work = 0

    @property
    def revision(self) -> str:
        """The name of the next change."""
        return f"{self.index}.{len(self.events)}"

    def record(self, event: Event) -> int:
        """Note a change that was made; its position."""
        position = len(self.events)
        self.events.append((position, event))
        self.work += EVENT_WORK
        return position

    def refuse(
        self,
        code: Code,
        alternatives: tuple[Alternative, ...] = (),
        details: Limit | Affected | Imported | None = None,
    ) -> Outcome:
        """A refusal, decided at this place in the log; `details` is what it rests on."""
        return Outcome(code, self.index, len(self.events), details, alternatives)
