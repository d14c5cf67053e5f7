"""Finds a sink's urgent events however far back in the queue they are, so that a code does not wait behind a backlog of invitations."""

from collections.abc import Callable

from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition
from deskraft.statemachine.protocol import Event

MAX_EXAMINED = 2_000  # The maximum number of events examined in one turn.
# The maximum number of tracked urgent events after the cursor; more are found as the cursor advances.
MAX_REMEMBERED_EVENTS = 5_000


class UrgentLane:
    """Tracks the urgent events after one sink's cursor, in order. The cursor moves past them later, like any delivered event."""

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
        """Drop the events that the cursor has passed, and scan the next events for urgent ones, up to log entry `through`."""
        while self.events and (first := next(iter(self.events))) <= cursor:
            del self.events[first]
        for index, offset, event in feed.after(max(cursor, self._examined), MAX_EXAMINED):
            if index > through or len(self.events) >= MAX_REMEMBERED_EVENTS:
                return
            self._examined = (index, offset)
            if is_urgent(self._examined, event):
                self.events[self._examined] = event
