"""Keeps one account's failing events from blocking a sink for all users.

A sink whose retry table is full gets no new events. If one account holds more than half of the table while another account's
event is waiting, the first account's newest retries become dead letters. While no other account is waiting, one account may use
the whole table and loses nothing.
"""

from collections.abc import Callable, Mapping

from deskraft.statemachine.delivery.sinks.eviction import account_of
from deskraft.statemachine.delivery.sinks.undelivered import PendingRetry
from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition
from deskraft.statemachine.protocol import Event

# Shares apply only to these kinds, where users choose the recipients. Any other sink has a single receiver, so waiting for it
# loses nothing.
KINDS_WITH_SHARES = ("mail", "push")
MAX_EXAMINED = 2_000  # The maximum number of events examined in one turn.


class RetryShare:
    """Scans the feed beyond a blocked sink's cursor to find the accounts whose events are waiting."""

    def __init__(self) -> None:
        self._examined = BEGINNING
        # The position of the newest waiting event for each of the two most recently seen accounts.
        self._waiting: dict[str, EventPosition] = {}

    def look_ahead(
        self,
        feed: EventLog,
        cursor: EventPosition,
        through: int,
        wants: Callable[[EventPosition, Event], bool],
    ) -> None:
        """Scan the next events after the cursor, up to log entry `through`, and record which accounts are waiting."""
        for index, offset, event in feed.after(max(cursor, self._examined), MAX_EXAMINED):
            if index > through:
                return
            self._examined = (index, offset)
            if wants(self._examined, event) and (account := account_of(event)):
                self._waiting.pop(account, None)
                self._waiting[account] = self._examined
                if len(self._waiting) > 2:
                    del self._waiting[next(iter(self._waiting))]

    def excess(self, held: Mapping[EventPosition, PendingRetry], cursor: EventPosition) -> list[PendingRetry]:
        """Return the retries to evict from a full retry table, newest first."""
        waiting = {account for account, position in self._waiting.items() if position > cursor}
        if not waiting:
            return []
        by_account: dict[str, list[PendingRetry]] = {}
        for position in sorted(held):
            by_account.setdefault(account_of(held[position].event), []).append(held[position])
        largest = max(by_account, key=lambda account: len(by_account[account]))
        if not largest or waiting == {largest}:
            return []
        return by_account[largest][(len(held) + 1) // 2 :][::-1]
