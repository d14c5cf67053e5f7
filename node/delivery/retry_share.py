"""Keeps one account's failing events from stopping a sink for everybody.

A sink whose table of retries is full gets no new events. If one account holds more than half of the table, and an event of another account
is waiting, its newest retries become dead letters. While no other account waits, it may use the whole table and loses nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from deskraft.statemachine.delivery.sinks.eviction import account_of
from deskraft.statemachine.delivery.sinks.undelivered import PendingRetry
from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition
from deskraft.statemachine.protocol import Event

# Members choose the recipients of these. Any other sink has one receiver; if that fails, waiting loses nothing.
KINDS_WITH_SHARES = ("mail", "push")
MAX_EXAMINED = 2_000  # events looked at in one turn


class RetryShare:
    """Looks ahead of one sink's stopped cursor, to learn whose events are waiting."""

    def __init__(self) -> None:
        self._examined = BEGINNING
        self._waiting: dict[str, EventPosition] = {}  # the newest event of the last two accounts

    def look_ahead(
        self,
        feed: EventLog,
        cursor: EventPosition,
        through: int,
        wants: Callable[[EventPosition, Event], bool],
    ) -> None:
        """Examine the next events after the cursor, up to the entry `through`."""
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
        """The retries of a full table that must give way, newest first."""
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
