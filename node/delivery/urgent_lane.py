"""Finds the urgent events of a sink however far they are behind others, so that a code does not wait for a backlog of invitations."""

from __future__ import annotations

from collections.abc import Callable

from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition
from deskraft.statemachine.protocol import Event

MAX_EXAMINED = 2_000  # events looked at in one turn
MAX_REMEMBERED_EVENTS = 5_000  # after the cursor; further ones are found as it advances


class UrgentLane:
    """The urgent events after one sink's cursor, in order. The cursor passes them later, like any that have been delivered."""

    def __init__(self) -> None:
        self._examined = BEGINNING
        self.events: dict[EventPosition, Event] = {}

    def look_ahead(
        self,
        feed: EventLog,
        cursor: EventPosition,
        through: int,
        is_urgent: Callable[[EventPosition, Event], bool],
    ) -> None:
        """Examine the next events, up to the entry `through`."""
        while self.events and (first := next(iter(self.events))) <= cursor:
            del self.events[first]
        for index, offset, event in feed.after(max(cursor, self._examined), MAX_EXAMINED):
            if index > through or len(self.events) >= MAX_REMEMBERED_EVENTS:
                return
            self._examined = (index, offset)
            if is_urgent(self._examined, event):
                self.events[self._examined] = event
