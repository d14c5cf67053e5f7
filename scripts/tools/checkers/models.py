"""The sequential specifications that a history is checked against.

Linearizability is local (Herlihy and Wing 1990, theorem 1): a history is linearizable if and only if each object's subhistory
is. The objects here are a **seat** (its current and cancelled bookings) and a **user** (the user's booking list), so the search
handles one object at a time. As a consequence, consistency across objects is not checked, for example between the seats of one
page, or between a user's list and a seat.

`step(state, operation)` returns the state after the operation, or None if its response is impossible in that state. An
operation with an unknown outcome has its normal effect. States are immutable values. `by_seat` and `by_user` omit unanswered
reads, and rejections that do not depend on the modelled state (opening hours, time, sessions).
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple, Protocol

from scripts.tools.checkers.history import Book, Cancel, Listed, Operation, ReadSeat, ReadUser, unknown

TAKEN, NOT_FOUND = "seat-taken", "booking-not-found"
_CANCEL_ANSWERS = ("ok", NOT_FOUND)
# A user's state is split into buckets and a write copies only one, so that 1,000 states of 1,000 bookings do not store a million items.
_BUCKETS = 32


class Model[State: Hashable](Protocol):
    """The sequential specification of one object, such as a seat or a user."""

    def initial(self) -> State:
        """Return the state before the first operation."""
        ...

    def step(self, state: State, operation: Operation) -> State | None:
        """Return the state after `operation`, or None if its response is impossible in `state`."""
        ...

    def gap(self, state: State, operation: Operation) -> int:
        """Estimate how far `state` is from a state that allows the operation. The search tries smaller gaps first."""
        ...

    def describe(self, state: State) -> str:
        """Return a human-readable description of `state`."""
        ...

    def projections(self, operations: Sequence[Operation]) -> Iterator[list[Operation]]:
        """Yield smaller histories of the same object, each of which is linearizable if the whole history is."""
        ...


def pure(operation: Operation) -> bool:
    """Return whether the operation, given its response, leaves the state unchanged."""
    return isinstance(operation.request, ReadSeat | ReadUser) or operation.answer in (TAKEN, NOT_FOUND)


class SeatState(NamedTuple):
    """The modelled state of one seat."""

    taken: int  # Bitmap of the taken cells. Bit i is the cell at offset i from the model's first cell.
    live: frozenset[tuple[str, int, int]]  # (booking id, start cell, end cell) of each active booking.
    gone: frozenset[str]  # Ids of the cancelled bookings.


class SeatModel:
    """The sequential specification of one seat. Bitmaps start at the earliest cell in the history, which keeps them short."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        starts = [
            request.start if isinstance(request, Book) else request.first
            for request in (operation.request for operation in operations)
            if isinstance(request, Book | ReadSeat)
        ]
        self._first = min(starts, default=0)

    def initial(self) -> SeatState:
        """Return the state of a seat without bookings."""
        return SeatState(0, frozenset(), frozenset())

    def step(self, state: SeatState, operation: Operation) -> SeatState | None:
        """Return the seat's state after `operation`, or None if its response is impossible in `state`."""
        request, answer = operation.request, operation.answer
        match request:
            case ReadSeat(_, first, cells):
                seen = state.taken >> (first - self._first) & ((1 << cells) - 1)
                return state if seen == answer else None
            case Book(_, _, start, end, booking):
                return self._book(state, start, end, booking, answer)
            case Cancel(_, _, booking):
                return self._cancel(state, booking, answer)
        raise TypeError(f"{operation} is not about a seat")

    def _book(self, state: SeatState, start: int, end: int, booking: str, answer: object) -> SeatState | None:
        mask = ((1 << (end - start)) - 1) << (start - self._first)
        if state.taken & mask:
            return None if answer == "ok" else state
        if answer == TAKEN:
            return None
        line = (booking, start, end)
        return SeatState(state.taken | mask, state.live | {line}, state.gone)

    def _cancel(self, state: SeatState, booking: str, answer: object) -> SeatState | None:
        for line in state.live:
            if line[0] == booking:
                if answer == NOT_FOUND:
                    return None
                mask = ((1 << (line[2] - line[1])) - 1) << (line[1] - self._first)
                return SeatState(state.taken & ~mask, state.live - {line}, state.gone | {booking})
        if answer is None or (answer == "ok") == (booking in state.gone):
            return state
        return None

    def gap(self, state: SeatState, operation: Operation) -> int:
        """Return the number of cells in which a read differs from `state`. For a write, return 1 if it is impossible, else 0."""
        request = operation.request
        if isinstance(request, ReadSeat) and isinstance(operation.answer, int):
            return (
                (state.taken >> (request.first - self._first) & ((1 << request.cells) - 1)) ^ operation.answer
            ).bit_count()
        return int(self.step(state, operation) is None)

    def describe(self, state: SeatState) -> str:
        """Describe the seat's active and cancelled bookings."""
        held = ", ".join(
            f"{start}..{end - 1} by {booking}"
            for booking, start, end in sorted(state.live, key=lambda line: line[1])
        )
        return f"held: {held or 'nothing'}; cancelled: {', '.join(sorted(state.gone)) or 'none'}"

    def projections(self, operations: Sequence[Operation]) -> Iterator[list[Operation]]:
        """Yield one history per range of cells connected by overlapping bookings. Operations on other cells cannot affect that range."""
        bookings = [operation.request for operation in operations if isinstance(operation.request, Book)]
        for start, end in _joined(
            [(invocation.start, invocation.end) for invocation in bookings] + list(_loose_cells(operations))
        ):
            names = {invocation.booking for invocation in bookings if start <= invocation.start < end}
            chosen = []
            for operation in operations:
                request = operation.request
                if isinstance(request, ReadSeat):
                    low, high = max(start, request.first), min(end, request.first + request.cells)
                    if low < high and isinstance(operation.answer, int):
                        bits = operation.answer >> (low - request.first) & ((1 << (high - low)) - 1)
                        chosen.append(_with(operation, request._replace(first=low, cells=high - low), bits))
                elif (isinstance(request, Book) and start <= request.start < end) or (
                    isinstance(request, Cancel) and request.booking in names
                ):
                    chosen.append(operation)
            yield chosen


def _loose_cells(operations: Iterable[Operation]) -> Iterator[tuple[int, int]]:
    """Yield a one-cell range for each cell that a read shows as taken, so that a cell that was never booked gets its own projection."""
    shown = {
        request.first + place
        for operation in operations
        if isinstance(request := operation.request, ReadSeat) and isinstance(operation.answer, int)
        for place in range(operation.answer.bit_length())
        if operation.answer >> place & 1
    }
    return ((cell, cell + 1) for cell in sorted(shown))


def _joined(ranges: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    """Merge overlapping half-open ranges, and return the disjoint ranges in order."""
    result: list[tuple[int, int]] = []
    for start, end in sorted(set(ranges)):
        if result and start < result[-1][1]:
            result[-1] = result[-1][0], max(end, result[-1][1])
        else:
            result.append((start, end))
    return result


def _with(operation: Operation, request: ReadSeat | ReadUser, answer: int | frozenset[Listed]) -> Operation:
    return Operation(
        operation.number, operation.process, operation.invoked, operation.returned, request, answer
    )


UserState = tuple[frozenset[tuple[str, str]], ...]  # Sets of (booking id, status), one per hash bucket.


class UserModel:
    """The sequential specification of one user's current and past bookings. The order of the list is not checked."""

    def __init__(self) -> None:
        self._answers: dict[frozenset[Listed], UserState] = {}

    def initial(self) -> UserState:
        """Return the state of a user without bookings."""
        return (frozenset(),) * _BUCKETS

    def step(self, state: UserState, operation: Operation) -> UserState | None:
        """Return the user's state after `operation`, or None if its response is impossible in `state`."""
        request, answer = operation.request, operation.answer
        if isinstance(request, ReadUser):
            return state if state == self._response(operation) else None
        assert isinstance(request, Book | Cancel)
        place = hash(request.booking) % _BUCKETS
        bucket = state[place]
        live, gone = (request.booking, "confirmed"), (request.booking, "cancelled")
        there = live in bucket or gone in bucket
        if isinstance(request, Book):
            if there:
                return None if answer == "ok" else state
            return (*state[:place], bucket | {live}, *state[place + 1 :])
        if answer is not None and there != (answer == "ok"):
            return None
        if live not in bucket:
            return state
        return (*state[:place], bucket - {live} | {gone}, *state[place + 1 :])

    def _response(self, operation: Operation) -> UserState:
        assert isinstance(operation.answer, frozenset)
        known = self._answers.get(operation.answer)
        if known is None:
            buckets: list[set[tuple[str, str]]] = [set() for _ in range(_BUCKETS)]
            for line in operation.answer:
                buckets[hash(line.booking) % _BUCKETS].add((line.booking, line.status))
            known = self._answers[operation.answer] = tuple(frozenset(bucket) for bucket in buckets)
        return known

    def gap(self, state: UserState, operation: Operation) -> int:
        """Return the number of list items in which a read differs from `state`. For a write, return 1 if it is impossible, else 0."""
        if isinstance(operation.request, ReadUser):
            return sum(
                len(mine ^ observed)
                for mine, observed in zip(state, self._response(operation), strict=True)
                if mine != observed
            )
        return int(self.step(state, operation) is None)

    def describe(self, state: UserState) -> str:
        """Describe the user's bookings and their statuses."""
        lines = sorted(line for bucket in state for line in bucket)
        return ", ".join(f"{booking} {status}" for booking, status in lines) or "no bookings"

    def projections(self, operations: Sequence[Operation]) -> Iterator[list[Operation]]:
        """Yield one history per booking, with each list reduced to that booking."""
        names = {
            line.booking
            for operation in operations
            if isinstance(operation.answer, frozenset)
            for line in operation.answer
        }
        names |= {
            operation.request.booking
            for operation in operations
            if isinstance(operation.request, Book | Cancel)
        }
        for name in sorted(names):
            chosen = []
            for operation in operations:
                if isinstance(operation.request, ReadUser):
                    assert isinstance(operation.answer, frozenset)
                    lines = frozenset(line for line in operation.answer if line.booking == name)
                    chosen.append(_with(operation, operation.request, lines))
                elif isinstance(operation.request, Book | Cancel) and operation.request.booking == name:
                    chosen.append(operation)
            yield chosen


# Splitting a history by object.


def by_seat(operations: Iterable[Operation]) -> dict[str, list[Operation]]:
    """Group the operations by seat, omitting those that the seat model cannot check."""
    parts: dict[str, list[Operation]] = {}
    for operation in operations:
        request, answer = operation.request, operation.answer
        match request:
            case Book():
                checked = answer in (None, "ok", TAKEN)
            case Cancel():
                checked = answer is None or answer in _CANCEL_ANSWERS
            case ReadSeat():
                checked = not unknown(operation) and operation.level == "linearizable"
            case ReadUser():
                continue
        if checked:
            parts.setdefault(request.seat, []).append(operation)
    return parts


def by_user(operations: Iterable[Operation]) -> dict[str, list[Operation]]:
    """Group the operations by user, omitting those that the user model cannot check, such as `seat-taken` rejections."""
    parts: dict[str, list[Operation]] = {}
    for operation in operations:
        request, answer = operation.request, operation.answer
        match request:
            case Book():
                checked = answer in (None, "ok")
            case Cancel():
                checked = answer is None or answer in _CANCEL_ANSWERS
            case ReadUser():
                checked = not unknown(operation) and operation.level == "linearizable"
            case ReadSeat():
                continue
        if checked:
            parts.setdefault(request.user, []).append(operation)
    return parts
