"""The sequential specifications that a history is checked against.

Linearizability is local (Herlihy and Wing 1990, theorem 1): a history is linearizable if and only if its part for each object is. The objects
here are a **seat** (who holds which of its cells, and who held them once) and a **user** (the list of their bookings), so that the search never sees
more than one of them at a time. The price: a page of several seats, or a booking in the list that is not on the seat, is checked in each part alone.

`step(state, operation)` is the state after the operation took effect at that point, or None when its answer would be impossible there. An operation
of unknown outcome has whatever effect it would have. States are values. Refusals for other reasons than the state (opening hours, time, sessions)
say nothing about it, and are left out by `by_seat` and `by_user`, as are reads without an answer.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple, Protocol, TypeVar

from scripts.tools.checkers.history import Book, Cancel, Listed, Operation, ReadSeat, ReadUser, unknown

TAKEN, NOT_FOUND = "seat-taken", "booking-not-found"
_CANCEL_ANSWERS = ("ok", NOT_FOUND)
# A change copies one bucket, so that a thousand states of a thousand bookings are not a million lines.
_BUCKETS = 32

State = TypeVar("State", bound=Hashable)


class Model(Protocol[State]):
    """One object."""

    def initial(self) -> State:
        """Before the first operation."""
        ...

    def step(self, state: State, operation: Operation) -> State | None:
        """The state after `operation`, or None when it cannot have happened there with the answer it had."""
        ...

    def gap(self, state: State, operation: Operation) -> int:
        """How far the state is from one in which the operation could have happened: the search goes where this is small."""
        ...

    def describe(self, state: State) -> str:
        """For people."""
        ...

    def projections(self, operations: Sequence[Operation]) -> Iterator[list[Operation]]:
        """Smaller histories of the same object, each linearizable if the whole is."""
        ...


def pure(operation: Operation) -> bool:
    """Whether an operation, with the answer it had, leaves the state as it is."""
    return isinstance(operation.request, ReadSeat | ReadUser) or operation.answer in (TAKEN, NOT_FOUND)


class SeatState(NamedTuple):
    """A seat at one moment."""

    taken: int  # bit i: cell i after the model's first
    live: frozenset[tuple[str, int, int]]  # (booking, start, end)
    gone: frozenset[str]  # bookings that were cancelled


class SeatModel:
    """Cells of one seat. `first` is a cell before all that occur, to keep the bitmaps short."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        starts = [
            request.start if isinstance(request, Book) else request.first
            for request in (operation.request for operation in operations)
            if isinstance(request, Book | ReadSeat)
        ]
        self._first = min(starts, default=0)

    def initial(self) -> SeatState:
        """Free."""
        return SeatState(0, frozenset(), frozenset())

    def step(self, state: SeatState, operation: Operation) -> SeatState | None:
        """See `Model.step`."""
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
        """Cells that are wrong."""
        request = operation.request
        if isinstance(request, ReadSeat) and isinstance(operation.answer, int):
            return (
                (state.taken >> (request.first - self._first) & ((1 << request.cells) - 1)) ^ operation.answer
            ).bit_count()
        return int(self.step(state, operation) is None)

    def describe(self, state: SeatState) -> str:
        """Who holds what."""
        held = ", ".join(
            f"{start}..{end - 1} by {booking}"
            for booking, start, end in sorted(state.live, key=lambda line: line[1])
        )
        return f"held: {held or 'nothing'}; cancelled: {', '.join(sorted(state.gone)) or 'none'}"

    def projections(self, operations: Sequence[Operation]) -> Iterator[list[Operation]]:
        """One for each run of cells that bookings join: what happens on other cells does not matter to it."""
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
    """Cells that some read shows as taken: a part of their own if nobody booked them."""
    shown = {
        request.first + place
        for operation in operations
        if isinstance(request := operation.request, ReadSeat) and isinstance(operation.answer, int)
        for place in range(operation.answer.bit_length())
        if operation.answer >> place & 1
    }
    return ((cell, cell + 1) for cell in sorted(shown))


def _joined(ranges: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    """The union of half-open ranges, as ranges that do not overlap."""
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


UserState = tuple[frozenset[tuple[str, str]], ...]  # (booking, status), by bucket


class UserModel:
    """The bookings of one user, current and past. The order of the list is not checked."""

    def __init__(self) -> None:
        self._answers: dict[frozenset[Listed], UserState] = {}

    def initial(self) -> UserState:
        """None."""
        return (frozenset(),) * _BUCKETS

    def step(self, state: UserState, operation: Operation) -> UserState | None:
        """See `Model.step`."""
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
        """Lines that are wrong."""
        if isinstance(operation.request, ReadUser):
            return sum(
                len(mine ^ observed)
                for mine, observed in zip(state, self._response(operation), strict=True)
                if mine != observed
            )
        return int(self.step(state, operation) is None)

    def describe(self, state: UserState) -> str:
        """The list."""
        lines = sorted(line for bucket in state for line in bucket)
        return ", ".join(f"{booking} {status}" for booking, status in lines) or "no bookings"

    def projections(self, operations: Sequence[Operation]) -> Iterator[list[Operation]]:
        """One for each booking."""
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


# The parts of a history.


def by_seat(operations: Iterable[Operation]) -> dict[str, list[Operation]]:
    """What concerns each seat and can be checked."""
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
    """What concerns each user and can be checked: whether a seat was free is not for the user's list to say."""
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
