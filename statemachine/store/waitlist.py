"""Waitlist entries. No rules here."""

from __future__ import annotations

from deskraft.statemachine.keys import space_days
from deskraft.statemachine.records.waitlist import Postponed, WaitlistEntry
from deskraft.statemachine.store.timers import POSTPONED_DUE, WAITER_DUE, Timers


class WaitlistStore:
    """Those who are in a line, or were promoted and have not begun."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_id: dict[str, WaitlistEntry] = {}
        self.postponed: dict[str, Postponed] = {}  # by waiter
        # Derived from here on.
        self.by_user: dict[str, dict[str, None]] = {}
        self.waiting_by_day: dict[str, dict[str, None]] = {}  # by `day_name` of the space; not the promoted

    def put(self, waiter: WaitlistEntry) -> None:
        """Add or replace a waitlist entry."""
        before = self.by_id.get(waiter.id)
        if before is not None:
            self._leave_line(before)
            if waiter.status != "waiting":
                self.drop_postponed(waiter.id)
        self.by_id[waiter.id] = waiter
        self.by_user.setdefault(waiter.user_id, {})[waiter.id] = None
        if waiter.status == "waiting":
            for name in space_days(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell):
                self.waiting_by_day.setdefault(name, {})[waiter.id] = None
        self._timers.set(WAITER_DUE + waiter.id, waiter.begins_ms)

    def drop(self, waiter: WaitlistEntry) -> None:
        """Remove a waitlist entry."""
        self._leave_line(waiter)
        self.drop_postponed(waiter.id)
        del self.by_id[waiter.id]
        self._timers.cancel(WAITER_DUE + waiter.id)
        mine = self.by_user[waiter.user_id]
        del mine[waiter.id]
        if not mine:
            del self.by_user[waiter.user_id]

    def put_postponed(self, postponed: Postponed) -> None:
        """Schedule a recheck of a waitlist entry."""
        self.postponed[postponed.waiter_id] = postponed
        self._timers.set(POSTPONED_DUE + postponed.waiter_id, postponed.due_ms)

    def drop_postponed(self, waiter_id: str) -> None:
        """Cancel the recheck of a waitlist entry."""
        if self.postponed.pop(waiter_id, None) is not None:
            self._timers.cancel(POSTPONED_DUE + waiter_id)

    def _leave_line(self, waiter: WaitlistEntry) -> None:
        if waiter.status == "waiting":
            for name in space_days(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell):
                others = self.waiting_by_day[name]
                del others[waiter.id]
                if not others:
                    del self.waiting_by_day[name]

    def around(self, space_id: str, start_cell: int, end_cell: int) -> list[WaitlistEntry]:
        """Those who wait for something in the space on the UTC days of `[start_cell, end_cell)`, each once."""
        if not self.waiting_by_day:
            return []
        found: dict[str, None] = {}
        for name in space_days(space_id, start_cell, end_cell):
            found.update(self.waiting_by_day.get(name, {}))
        return [self.by_id[each] for each in found]
