"""Storage for the audit log. `statemachine/accounts/audit/rules.py` decides which actions are recorded."""

from bisect import bisect_left, insort
from collections import deque
from collections.abc import Iterable, Iterator
from operator import attrgetter

from deskraft.statemachine.record import Record


class AuditRecord(Record, frozen=True):
    """One administrative action.

    `what` names the action in the past tense, such as "user-blocked". `subject` is the id of the action's target. `token` is
    the id of the access token that the actor used, or empty for a log-in session.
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
    """The retained audit records, ordered by number."""

    __slots__ = ("_by_actor", "_oldest_by_count", "_records", "count", "token")

    def __init__(self) -> None:
        self._records: dict[int, AuditRecord] = {}
        self._by_actor: dict[str, deque[int]] = {}
        # Eviction index. Maps a record count to the sorted oldest record numbers of the actors with that many records.
        self._oldest_by_count: dict[int, list[int]] = {}
        self.count = 0  # Total records ever added, including evicted ones.
        self.token = ""  # Id of the access token that sent the current command; empty if none.

    def __len__(self) -> int:
        return len(self._records)

    def __iter__(self) -> Iterator[AuditRecord]:
        return iter(self._records.values())

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, AuditLog):
            return NotImplemented
        return (list(self), self._by_actor, self.count) == (list(other), other._by_actor, other.count)

    __hash__ = None  # type: ignore[assignment]  # The log is mutable.

    def add(self, record: AuditRecord) -> None:
        """Append a record with the next number."""
        self._records[record.number] = record
        numbers = self._by_actor.setdefault(record.actor, deque())
        if numbers:
            self._unrank(numbers)
        numbers.append(record.number)
        self._rank(numbers)
        self.count = record.number

    def evict_one(self) -> None:
        """Evict the oldest record of the actor with the most records. Among tied actors, evict the oldest record."""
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

    def newest(self) -> AuditRecord | None:
        """Return the record that was added last, if any."""
        return self._records.get(self.count)

    def numbered(self, number: int) -> AuditRecord | None:
        """Return the record with this number, or None if it was evicted."""
        return self._records.get(number)

    def before(self, number: int, limit: int) -> list[AuditRecord]:
        """Return up to `limit` records with numbers below `number`, newest first."""
        numbers = list(self._records)
        end = bisect_left(numbers, number)
        return [
            self._records[record_number] for record_number in reversed(numbers[max(0, end - limit) : end])
        ]

    def after(self, number: int, limit: int) -> list[AuditRecord]:
        """Return up to `limit` records with numbers above `number`, oldest first."""
        numbers = list(self._records)
        begin = bisect_left(numbers, number + 1)
        return [self._records[record_number] for record_number in numbers[begin : begin + limit]]

    def newer(self, number: int) -> list[AuditRecord]:
        """Return the records added since `count` was `number`. Meant for short ranges only."""
        return [
            self._records[record_number]
            for record_number in range(number + 1, self.count + 1)
            if record_number in self._records
        ]

    def at(self, index: int, position: int) -> AuditRecord | None:
        """Return the record of the change at `index.position`, or None if there is none or it was evicted."""
        return next(self.at_each([(index, position)]))

    def at_each(self, places: Iterable[tuple[int, int]]) -> Iterator[AuditRecord | None]:
        """Yield what `at` returns for each (index, position). The records are copied only once."""
        records, place_of = list(self._records.values()), attrgetter("index", "position")
        for place in places:
            offset = bisect_left(records, place, key=place_of)
            yield records[offset] if offset < len(records) and place_of(records[offset]) == place else None
