"""The audit table. `statemachine/accounts/audit/rules.py` decides what is recorded and evicted."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import deque
from collections.abc import Iterator
from operator import attrgetter

from deskraft.statemachine.record import Record


class AuditRecord(Record, frozen=True):
    """One administrative act. `what` is in the past tense, as "user-blocked"; `subject` is the id of what it was done to. `token`: the id of the
    access token by which the actor did it; empty: they were logged in.
    """

    number: int
    index: int
    position: int
    at_ms: int
    actor: str
    what: str
    subject: str
    detail: str
    token: str = ""


class AuditLog:
    """The records that are kept, in the order of their numbers."""

    __slots__ = ("_by_actor", "_oldest_by_count", "_records", "count", "token")

    def __init__(self) -> None:
        self._records: dict[int, AuditRecord] = {}
        self._by_actor: dict[str, deque[int]] = {}
        # For each count of records, the oldest numbers of the actors who have that many, in order.
        self._oldest_by_count: dict[int, list[int]] = {}
        self.count = 0  # records ever made
        self.token = ""  # by which the command that is being carried out was given

    def __len__(self) -> int:
        return len(self._records)

    def __iter__(self) -> Iterator[AuditRecord]:
        return iter(self._records.values())

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, AuditLog):
            return NotImplemented
        return (list(self), self._by_actor, self.count) == (list(other), other._by_actor, other.count)

    __hash__ = None  # type: ignore[assignment] # it changes

    def add(self, record: AuditRecord) -> None:
        """Add the next record."""
        self._records[record.number] = record
        numbers = self._by_actor.setdefault(record.actor, deque())
        if numbers:
            self._unrank(numbers)
        numbers.append(record.number)
        self._rank(numbers)
        self.count = record.number

    def evict_one(self) -> None:
        """Evict the oldest record of the actor with the most; on a tie, the oldest among those actors' records."""
        actor = self._records[self._oldest_by_count[max(self._oldest_by_count)][0]].actor
        numbers = self._by_actor[actor]
        self._unrank(numbers)
        del self._records[numbers.popleft()]
        if numbers:
            self._rank(numbers)
        else:
            del self._by_actor[actor]

    def _rank(self, numbers: deque[int]) -> None:
        insort(self._oldest_by_count.setdefault(len(numbers), []), numbers[0])

    def _unrank(self, numbers: deque[int]) -> None:
        oldest = self._oldest_by_count[len(numbers)]
        del oldest[bisect_left(oldest, numbers[0])]
        if not oldest:
            del self._oldest_by_count[len(numbers)]

    def before(self, number: int, limit: int) -> list[AuditRecord]:
        """Records with lower numbers, newest first."""
        numbers = list(self._records)
        end = bisect_left(numbers, number)
        return [self._records[each] for each in reversed(numbers[max(0, end - limit) : end])]

    def after(self, number: int, limit: int) -> list[AuditRecord]:
        """Records with higher numbers, oldest first."""
        numbers = list(self._records)
        begin = bisect_left(numbers, number + 1)
        return [self._records[each] for each in numbers[begin : begin + limit]]

    def newer(self, number: int) -> list[AuditRecord]:
        """The few records that were made since `count` was that number."""
        return [self._records[each] for each in range(number + 1, self.count + 1) if each in self._records]

    def at(self, index: int, position: int) -> AuditRecord | None:
        """The record of one change; None when it is forgotten."""
        records = list(self._records.values())
        place = bisect_left(records, (index, position), key=attrgetter("index", "position"))
        found = records[place] if place < len(records) else None
        return found if found is not None and (found.index, found.position) == (index, position) else None
