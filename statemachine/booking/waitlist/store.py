"""Waitlist entries, their queues by space and day, and the work on them that is left for later entries. No rules here."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Iterable
from itertools import chain
from typing import NamedTuple

from deskraft.statemachine.booking.waitlist.model import PendingRefit, Postponed, Recheck, WaitlistEntry
from deskraft.statemachine.keys import day_name, days_of
from deskraft.statemachine.store.scan_meter import ScanMeter
from deskraft.statemachine.store.timers import POSTPONED_DUE, RECHECK_DUE, WAITER_DUE, Timers


class Queued(NamedTuple):
    """What a search needs to know of a waiting entry; these sort in queue order. None of it changes while the entry waits."""

    place: tuple[int, int]
    waiter_id: str
    start_cell: int
    end_cell: int
    seat_id: str  # empty: any seat


class WaitlistStore:
    """Those who are in a line, or were promoted and have not begun."""

    def __init__(self, timers: Timers, meter: ScanMeter) -> None:
        self._meter = meter
        self._timers = timers
        self.by_id: dict[str, WaitlistEntry] = {}
        self.postponed: dict[str, Postponed] = {}  # by waiter
        self.rechecks: dict[str, dict[int, Recheck]] = {}  # by space and UTC day; no space has an empty one
        self.refits: dict[str, PendingRefit] = {}  # by space; only while it has rechecks
        # Derived from here on.
        self.by_user: dict[str, dict[str, None]] = {}
        # By space and UTC day, in queue order; not the promoted. Nothing in it is empty.
        self.queues: dict[str, dict[int, list[Queued]]] = {}
        # By space and UTC day: how many waiting entries reach from it into the next day.
        self.overnight: Counter[tuple[str, int]] = Counter()
        # By space: promoted entries that wait again if their request is declined. No space has an empty one.
        self.provisional: dict[str, set[str]] = {}

    def put(self, waiter: WaitlistEntry) -> None:
        """Add or replace a waitlist entry. A replacement is for the same time, and for the same seat unless it is promoted."""
        before = self.by_id.get(waiter.id)
        self.by_id[waiter.id] = waiter
        if waiter.slots_digest:
            self.provisional.setdefault(waiter.want.space_id, set()).add(waiter.id)
        if before is None:
            self.by_user.setdefault(waiter.user_id, {})[waiter.id] = None
            self._timers.set(WAITER_DUE + waiter.id, waiter.begins_ms)
            if waiter.status == "waiting":
                self._enqueue(waiter)
        elif waiter.status != before.status:
            self._dequeue(before)
            self.drop_postponed(waiter.id)

    def drop(self, waiter: WaitlistEntry) -> None:
        """Remove a waitlist entry."""
        if waiter.status == "waiting":
            self._dequeue(waiter)
        self.drop_postponed(waiter.id)
        if self.by_id.pop(waiter.id).slots_digest:
            provisional = self.provisional[waiter.want.space_id]
            provisional.remove(waiter.id)
            if not provisional:
                del self.provisional[waiter.want.space_id]
        self._timers.cancel(WAITER_DUE + waiter.id)
        mine = self.by_user[waiter.user_id]
        del mine[waiter.id]
        if not mine:
            del self.by_user[waiter.user_id]

    def _enqueue(self, waiter: WaitlistEntry) -> None:
        want = waiter.want
        queued = Queued(waiter.place_in_line, waiter.id, want.start_cell, waiter.end_cell, want.seat_id)
        days = days_of(queued.start_cell, queued.end_cell)
        queues = self.queues.setdefault(want.space_id, {})
        for day in days:
            insort(queues.setdefault(day, []), queued)
        for day in days[:-1]:
            self.overnight[want.space_id, day] += 1

    def _dequeue(self, waiter: WaitlistEntry) -> None:
        space_id = waiter.want.space_id
        days = days_of(waiter.want.start_cell, waiter.end_cell)
        queues = self.queues[space_id]
        for day in days:
            queue = queues[day]
            del queue[bisect_left(queue, (waiter.place_in_line, waiter.id))]
            if not queue:
                del queues[day]
        if not queues:
            del self.queues[space_id]
        for day in days[:-1]:
            self.overnight[space_id, day] -= 1
            if not self.overnight[space_id, day]:
                del self.overnight[space_id, day]

    def put_postponed(self, postponed: Postponed) -> None:
        """Schedule a recheck of a waitlist entry."""
        self.postponed[postponed.waiter_id] = postponed
        self._timers.set(POSTPONED_DUE + postponed.waiter_id, postponed.due_ms)

    def drop_postponed(self, waiter_id: str) -> None:
        """Cancel the recheck of a waitlist entry."""
        if self.postponed.pop(waiter_id, None) is not None:
            self._timers.cancel(POSTPONED_DUE + waiter_id)

    # --- searching ------------------------------------------------------------------------------------------

    def queued_on(self, space_id: str, days: Iterable[int]) -> list[Queued]:
        """Those who wait in a space on these UTC days, each once, in queue order."""
        queues = self.queues.get(space_id, {})
        found = [queues[day] for day in days if day in queues]
        if len(found) == 1:
            self._meter.copy(len(found[0]))
            return found[0].copy()
        self._meter.walk(sum(map(len, found)))
        return sorted(dict.fromkeys(chain.from_iterable(found)))

    def around(self, space_id: str, start_cell: int, end_cell: int) -> list[WaitlistEntry]:
        """Those who wait for something in the space on the UTC days of `[start_cell, end_cell)`, each once, in queue order."""
        queued = self.queued_on(space_id, days_of(start_cell, end_cell))
        self._meter.walk(len(queued))
        return [self.by_id[each.waiter_id] for each in queued]

    def provisional_in(self, space_id: str, most: int) -> list[WaitlistEntry]:
        """The `provisional` entries of a space by id; none if there are more than `most`."""
        ids = self.provisional.get(space_id, ())
        if len(ids) > most:
            return []
        self._meter.walk(len(ids))
        return [self.by_id[each] for each in sorted(ids)]

    def count_in(self, space_id: str) -> int:
        """How many wait in a space; an entry counts once for each UTC day that it touches."""
        queues = self.queues.get(space_id, {})
        self._meter.copy(len(queues))
        return sum(map(len, queues.values()))

    # --- deferred work --------------------------------------------------------------------------------------

    def put_recheck(self, recheck: Recheck) -> None:
        """Add or replace the recheck of a day's queue."""
        self.rechecks.setdefault(recheck.space_id, {})[recheck.day] = recheck
        self._timers.set(RECHECK_DUE + day_name(recheck.space_id, recheck.day), recheck.due_ms)

    def recheck_named(self, name: str) -> Recheck:
        """The recheck whose timer has this subject."""
        day, _, space_id = name.partition(":")
        return self.rechecks[space_id][int(day)]

    def drop_recheck(self, name: str) -> None:
        """End the recheck whose timer has this subject. A space's pending refit ends with its last recheck."""
        recheck = self.recheck_named(name)
        self._timers.cancel(RECHECK_DUE + name)
        del self.rechecks[recheck.space_id][recheck.day]
        if not self.rechecks[recheck.space_id]:
            del self.rechecks[recheck.space_id]
            self.refits.pop(recheck.space_id, None)

    def put_refit(self, refit: PendingRefit) -> None:
        """Add or replace the pending refit of a space that has rechecks."""
        self.refits[refit.space_id] = refit

    def next_to_recheck(self, space_id: str, day: int) -> Queued | None:
        """The first entry that the day's recheck has not reached; None when there is none, or no recheck."""
        recheck = self.rechecks.get(space_id, {}).get(day)
        if recheck is None:
            return None
        queue = self.queues.get(space_id, {}).get(day, [])
        at = bisect_left(queue, (recheck.place,))
        return queue[at] if at < len(queue) and queue[at].place <= recheck.last else None
