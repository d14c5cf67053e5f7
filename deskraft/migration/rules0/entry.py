from __future__ import annotations

from deskraft.migration.rules0.events import Event
from deskraft.migration.rules0.outcomes import Code, Outcome
from deskraft.migration.rules0.premises import Affected, Limit
from deskraft.migration.rules0.records import Alternative


class Entry:
    __slots__ = ("events", "index", "now_ms")

    def __init__(self, index: int, now_ms: int) -> None:
        self.index = index
        self.now_ms = now_ms
        self.events: list[tuple[int, Event]] = []

    @property
    def revision(self) -> str:
        return f"{self.index}.{len(self.events)}"

    def record(self, event: Event) -> int:
        position = len(self.events)
        self.events.append((position, event))
        return position

    def refuse(
        self, code: Code, alternatives: tuple[Alternative, ...] = (), ground: Limit | Affected | None = None
    ) -> Outcome:
        return Outcome(code, self.index, len(self.events), ground, alternatives)
