"""Checks the session guarantees of a client that moves between nodes, at both read consistency levels.

Every response reports its log index (`Deskraft-Index`). A client that sends the highest index it has seen
(`Deskraft-Min-Index`, its *floor*) reads its own writes and never goes back in time (the session guarantees of Terry et al.,
1994). The indexes come from the system under test, so they are checked against two independent facts: the real-time order of
requests and responses, and the contents of the responses.

1. **Floor:** a response's index is at least the floor sent with its request.
2. **Session:** a request that carries the client's floor, or is linearizable, gets an index at least that of the client's
earlier responses.
3. **Real time:** a linearizable read's index is at least every index that any client observed before the read was sent. A
write's index is strictly greater.
4. **Honesty:** a read at index N, linearizable or stale, shows exactly the writes up to N. Cells and bookings that an operation
with an unknown outcome may have touched are ignored.

Unlike the search in `linearizability`, these checks are fast. They are also the only checks of stale reads.
"""

from bisect import bisect_right
from collections.abc import Iterable, Sequence

from scripts.tools.checkers.history import (
    Book,
    Cancel,
    Operation,
    ReadSeat,
    ReadUser,
    cells_text,
    settled,
    unknown,
)


def check_sessions(operations: Sequence[Operation]) -> list[str]:
    """Check all session guarantees and return a message for each violation."""
    completed = [operation for operation in operations if operation.index and not unknown(operation)]
    return [
        *_floors(completed),
        *_sessions(completed),
        *_real_time(completed),
        *_honesty(settled(operations)),
    ]


def _floors(completed: Iterable[Operation]) -> list[str]:
    return [
        f"{operation} stands before the floor {operation.floor} that was sent"
        for operation in completed
        if operation.index < operation.floor
    ]


def _sessions(completed: Iterable[Operation]) -> list[str]:
    """Check that no operation reports a lower index than an operation that the same client completed before sending it."""
    broken = []
    by_process: dict[str, list[Operation]] = {}
    for operation in completed:
        by_process.setdefault(operation.process, []).append(operation)
    for mine in by_process.values():
        newest = _Newest(mine)
        for operation in mine:
            if operation.level == "linearizable" or operation.floor:
                before = newest.before(operation.invoked)
                # A stale read only guarantees the floor that was sent with it.
                expected = (
                    before.index if operation.level == "linearizable" else min(before.index, operation.floor)
                )
                if operation.index < expected:
                    broken.append(
                        f"{operation} goes back behind what its client had seen: {before.operation}"
                    )
    return broken


def _real_time(completed: Sequence[Operation]) -> list[str]:
    broken = []
    newest = _Newest(completed)
    for operation in completed:
        before = newest.before(operation.invoked)
        if operation.level == "linearizable" and operation.index < before.index + _changes(operation):
            broken.append(
                f"{operation} stands before what had been observed when it was asked: {before.operation}"
            )
    return broken


def _changes(operation: Operation) -> bool:
    return operation.answer == "ok" and isinstance(operation.request, Book | Cancel)


class _Seen:
    """The highest log index observed up to some moment, and the operation that observed it."""

    __slots__ = ("index", "operation")

    def __init__(self, index: int, operation: Operation | None) -> None:
        self.index = index
        self.operation = operation


class _Newest:
    """A lookup table for the highest log index observed before a given moment."""

    def __init__(self, operations: Iterable[Operation]) -> None:
        self._moments: list[float] = []
        self._seen: list[_Seen] = [_Seen(0, None)]
        for operation in sorted(operations, key=lambda operation: operation.returned):
            last = self._seen[-1]
            self._moments.append(operation.returned)
            self._seen.append(_Seen(operation.index, operation) if operation.index > last.index else last)

    def before(self, moment: float) -> _Seen:
        """Return the highest index observed strictly before `moment`. A response at exactly `moment` counts as concurrent."""
        place = bisect_right(self._moments, moment)
        while place and self._moments[place - 1] == moment:
            place -= 1
        return self._seen[place]


# Read contents: rebuild the state at each index from the acknowledged writes, and compare the reads with it.


def _honesty(operations: Sequence[Operation]) -> list[str]:
    broken = []
    seats: dict[str, list[Operation]] = {}
    users: dict[str, list[Operation]] = {}
    for operation in operations:
        request = operation.request
        if isinstance(request, ReadSeat):
            if operation.index and not unknown(operation):
                seats.setdefault(request.seat, []).append(operation)
        elif isinstance(request, ReadUser):
            if operation.index and not unknown(operation):
                users.setdefault(request.user, []).append(operation)
        elif operation.answer in (None, "ok"):
            seats.setdefault(request.seat, []).append(operation)
            users.setdefault(request.user, []).append(operation)
    for _, part in sorted(seats.items()):
        broken += _seat(part)
    for _, part in sorted(users.items()):
        broken += _user(part)
    return broken


def _in_log_order(part: list[Operation]) -> list[Operation]:
    """Sort operations by log position, with reads after the writes of their entry. Omit operations without a known index."""
    placed = [operation for operation in part if operation.index]
    return sorted(
        placed,
        key=lambda operation: (
            operation.index,
            isinstance(operation.request, ReadSeat | ReadUser),
            operation.position,
        ),
    )


def _doubtful(part: list[Operation]) -> set[str]:
    """Return the ids of the bookings whose creation or cancellation has no known log index."""
    return {
        operation.request.booking
        for operation in part
        if not operation.index and isinstance(operation.request, Book | Cancel)
    }


def _seat(part: list[Operation]) -> list[str]:
    books = {
        operation.request.booking: operation.request
        for operation in part
        if isinstance(operation.request, Book)
    }
    base = min(
        (
            invocation.start if isinstance(invocation, Book) else invocation.first
            for invocation in (operation.request for operation in part)
            if isinstance(invocation, Book | ReadSeat)
        ),
        default=0,
    )
    masks = {
        name: ((1 << (invocation.end - invocation.start)) - 1) << (invocation.start - base)
        for name, invocation in books.items()
    }
    ignored = 0
    for name in _doubtful(part):
        ignored |= masks.get(name, 0)
    broken = []
    taken = 0
    live: set[str] = set()
    for operation in _in_log_order(part):
        request = operation.request
        if isinstance(request, Book):
            taken |= masks[request.booking]
            live.add(request.booking)
        elif isinstance(request, Cancel):
            if request.booking in live:
                # A repeated cancellation also succeeds, but must not free cells that another booking may hold by then.
                live.remove(request.booking)
                taken &= ~masks[request.booking]
        elif isinstance(request, ReadSeat) and isinstance(operation.answer, int):
            window = (1 << request.cells) - 1
            wrong = (
                ((taken >> (request.first - base)) ^ operation.answer)
                & ~(ignored >> (request.first - base))
                & window
            )
            if wrong:
                broken.append(
                    f"{operation} differs in {cells_text(request.first, wrong)} from the changes up to its entry"
                )
    return broken


def _user(part: list[Operation]) -> list[str]:
    ignored = _doubtful(part)
    broken = []
    lines: dict[str, str] = {}
    for operation in _in_log_order(part):
        request = operation.request
        if isinstance(request, Book):
            lines[request.booking] = "confirmed"
        elif isinstance(request, Cancel):
            lines[request.booking] = "cancelled"
        elif isinstance(operation.answer, frozenset):
            shown = {line.booking: line.status for line in operation.answer}
            wrong = sorted(name for name, _ in shown.items() ^ lines.items() if name not in ignored)
            if wrong:
                broken.append(
                    f"{operation} differs in {', '.join(dict.fromkeys(wrong))} from the changes up to its entry"
                )
    return broken
