"""The linearizability checker: searches for a sequential order that explains all responses.

This is the search of Wing and Gong (1993) in the just-in-time form of Lowe ("Testing for linearizability", 2017), with memoized
configurations as in Porcupine. Events are processed in time order. An operation must have taken effect when it returns; if it
has not, it is linearized then, after as few other pending operations as necessary. A **configuration** is the state plus the
set of pending operations that have taken effect, and is tried only once per event. Two more rules prune the search without
losing solutions:

- An operation that does not change the state (a read or a rejection) is linearized as soon as its response matches, because it
  cannot block any other.
- An operation with an unknown outcome is linearized only where it changes the state. Elsewhere it could equally happen later, or never.

Events with equal times count as concurrent. The search has a step limit; a history that exceeds it is **undecided**, which
counts as a failure. A **violation** includes the smallest non-linearizable history found (the shortest prefix of a projection
that still fails) and its longest valid partial order.
"""

import math
import time
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from heapq import heappop, heappush
from typing import Literal

from scripts.tools.checkers.history import Operation, ReadSeat, ReadUser, settled, unknown, widened
from scripts.tools.checkers.models import Model, SeatModel, UserModel, by_seat, by_user, pure

MAX_STEPS = 400_000  # Step limit for one seat or user, about a second of search.
# Budget of the first, cheap search: EASY_STEPS plus EASY_STEPS_EACH per operation. It suffices if the responses report their
# true log positions.
EASY_STEPS = 2_000
EASY_STEPS_EACH = 20
HINT_REACH = 200  # Maximum configurations tried to linearize one operation at its reported log position.
EXPLANATION_LINES = 12
MAX_SHRINKING_RUNS = 60


@dataclass(frozen=True)
class PartResult:
    """The result of checking one part of a history, that is, one seat or one user."""

    part: str
    outcome: Literal["linearizable", "violation", "undecided"]
    steps: int
    operations: int
    explanation: str = ""  # Human-readable reason for a failure.
    offending: tuple[Operation, ...] = ()  # The smallest non-linearizable history found.

    @property
    def ok(self) -> bool:
        """Return whether the part is linearizable. An undecided search counts as a failure."""
        return self.outcome == "linearizable"


@dataclass(slots=True)
class _Node[State: Hashable]:
    """A search node: the configuration after one operation's return, with the path that led to it."""

    state: State
    done: int  # Bitmask of the pending operations that have taken effect.
    placed: tuple[Operation, ...]
    before: _Node[State] | None
    depth: int  # Number of returns processed so far.


@dataclass(slots=True)
class _Return:
    """The return event of one operation, with the operations that were pending at that time."""

    operation: Operation
    bit: int
    # (bit, operation) for the other pending operations that may change the state.
    changing: list[tuple[int, Operation]]
    # The pending operations that do not change the state, including the returning one.
    unchanging: list[tuple[int, Operation]]
    # The pending operations that report an earlier log position, in log order, followed by the returning operation.
    claims: list[tuple[int, Operation]]
    # The pending state-changing operations that report no log position.
    unclaimed: list[tuple[int, Operation]]
    bits: dict[int, int]  # Maps each pending operation's number to its bit.

    def order(self, bit: int, bits: dict[int, int]) -> None:
        """Derive `claims` and `unclaimed` from the pending operations, and sort the candidates for the search."""
        self.bits = bits
        place = _place(self.operation)
        everybody = {pair[0]: pair for pair in (*self.changing, *self.unchanging) if pair[0] != bit}
        earlier = [pair for pair in everybody.values() if pair[1].index > 0 and _place(pair[1]) < place]
        self.claims = [*sorted(earlier, key=lambda pair: _place(pair[1])), (bit, self.operation)]
        # Try operations with a known response first, because they must take effect anyway. Unknown outcomes come last.
        self.changing.sort(key=lambda pair: pair[1].returned)
        self.unclaimed = [pair for pair in self.changing if not pair[1].index]


def _place(operation: Operation) -> tuple[float, bool, int]:
    """Return a sort key for the operation's reported log position. Reads sort after the writes of their entry, and unknown positions last."""
    return (
        operation.index or operation.listed_at_index or math.inf,
        isinstance(operation.request, ReadSeat | ReadUser),
        operation.position,
    )


# (state, bitmask of the operations that have taken effect, their order)
type _Way[State] = tuple[State, int, tuple[Operation, ...]]


class _UndecidedError(Exception):
    """The search exceeded its step limit."""


class Search[State: Hashable]:
    """The linearizability search for one part of a history against one model."""

    def __init__(
        self, model: Model[State], operations: Sequence[Operation], max_steps: int = MAX_STEPS
    ) -> None:
        self._model = model
        self._max_steps = max_steps
        self.steps = 0
        self._returns = _schedule(operations)
        self.deepest: _Node[State] = _Node(model.initial(), 0, (), None, 0)

    def run(self) -> bool:
        """Return whether the operations are linearizable. Raises `_UndecidedError` at the step limit."""
        tried: list[set[Hashable]] = [set() for _ in self._returns]
        stack = [iter([self.deepest])]
        while stack:
            node = next(stack[-1], None)
            if node is None:
                stack.pop()
                continue
            if node.depth > self.deepest.depth:
                self.deepest = node
            if node.depth == len(self._returns):
                return True
            configuration = (node.done, node.state)
            if configuration in tried[node.depth]:
                continue
            tried[node.depth].add(configuration)
            stack.append(self._ways(node))
        return False

    def _step(self, state: State, operation: Operation) -> State | None:
        self.steps += 1
        if self.steps > self._max_steps:
            raise _UndecidedError
        return self._model.step(state, operation)

    def _absorb(self, state: State, done: int, event: _Return) -> tuple[int, tuple[Operation, ...]]:
        """Linearize every pending read or rejection whose response matches `state`. Return the new bitmask and those operations."""
        placed: tuple[Operation, ...] = ()
        for bit, operation in event.unchanging:
            if not done & bit and self._step(state, operation) is not None:
                done |= bit
                placed += (operation,)
        return done, placed

    def _ways(self, node: _Node[State]) -> Iterator[_Node[State]]:
        """Yield the ways to linearize the next returning operation: first in the reported log order, then all others, best first."""
        event = self._returns[node.depth]
        done, placed = self._absorb(node.state, node.done, event)
        claimed = self._as_claimed(node.state, done, placed, event)
        if claimed is not None:
            yield self._after(claimed, event, node)
        for way in self._reach(node.state, done, placed, event, event.operation, event.changing):
            yield self._after(way, event, node)

    @staticmethod
    def _after(way: _Way[State], event: _Return, node: _Node[State]) -> _Node[State]:
        state, done, placed = way
        return _Node(state, done & ~event.bit, placed, node, node.depth + 1)

    def _as_claimed(
        self, state: State, done: int, placed: tuple[Operation, ...], event: _Return
    ) -> _Way[State] | None:
        """Linearize the pending operations that report an earlier log position, in log order, and then the returning one.
        Return None if that fails.

        Reported positions are only hints, so missing or false ones merely cost time. Operations without a position are used
        only where necessary.
        """
        for bit, operation in event.claims:
            if done & bit:
                continue
            way = next(self._reach(state, done, placed, event, operation, event.unclaimed, HINT_REACH), None)
            if way is None:
                return None
            state, done, placed = way
            done |= bit
            done, more = self._absorb(state, done, event)
            placed += more
        return state, done, placed

    def _reach(
        self,
        state: State,
        done: int,
        placed: tuple[Operation, ...],
        event: _Return,
        target: Operation,
        candidates: list[tuple[int, Operation]],
        limit: int = MAX_STEPS,
    ) -> Iterator[_Way[State]]:
        """Yield every way to linearize `target` after some of `candidates`, best first by the model's `gap` heuristic."""
        bit = event.bits[target.number]
        heap = [(self._model.gap(state, target), 0, 0, state, done, placed)]
        seen: set[Hashable] = {(done, state)}
        pushed = 0
        while heap and pushed <= limit:
            _, length, _, state, done, placed = heappop(heap)
            way = self._take(state, done, placed, bit, target)
            if way is not None:
                yield way
            if done & bit:
                continue  # The target has taken effect; later operations are placed at the next return.
            for other_bit, operation in candidates:
                if done & other_bit or operation is target:
                    continue
                after = self._step(state, operation)
                if after is None or (after == state and unknown(operation)):
                    continue
                mask, more = self._absorb(after, done | other_bit, event)
                if (mask, after) not in seen:
                    seen.add((mask, after))
                    pushed += 1
                    order = (*placed, operation, *more)
                    heappush(heap, (self._model.gap(after, target), length + 1, pushed, after, mask, order))

    def _take(
        self, state: State, done: int, placed: tuple[Operation, ...], bit: int, target: Operation
    ) -> _Way[State] | None:
        """Linearize `target` in `state`, unless it has already taken effect. Return None if its response is impossible there."""
        if done & bit:
            return state, done, placed
        if pure(target):
            return None  # `_absorb` would already have placed it if its response matched.
        after = self._step(state, target)
        return None if after is None else (after, done, (*placed, target))


def _schedule(operations: Sequence[Operation]) -> list[_Return]:
    """Return the return events in time order, each with its pending operations. An operation's bit is reused after it returns."""
    events = [(operation.invoked, 0, place, operation) for place, operation in enumerate(operations)]
    events += [
        (operation.returned, 1, place, operation)
        for place, operation in enumerate(operations)
        if not math.isinf(operation.returned)
    ]
    events.sort(key=lambda event: event[:3])
    free: list[int] = []
    bits: dict[int, int] = {}  # Maps an index into `operations` to that operation's bit.
    under_way: dict[int, Operation] = {}
    returns = []
    for _, is_return, place, operation in events:
        if not is_return:
            bits[place] = free.pop() if free else 1 << len(under_way)
            under_way[place] = operation
            continue
        event = _Return(operation, bits[place], [], [], [], [], {})
        for other, open_operation in under_way.items():
            if pure(open_operation):
                event.unchanging.append((bits[other], open_operation))
            elif other != place:
                event.changing.append((bits[other], open_operation))
        event.order(bits[place], {one.number: bits[where] for where, one in under_way.items()})
        returns.append(event)
        free.append(bits[place])
        del under_way[place]
    return returns


def check[State: Hashable](
    part: str, model: Model[State], operations: Sequence[Operation], max_steps: int = MAX_STEPS
) -> PartResult:
    """Check one part of a history: first with a small step budget that suits a correct system, then on projections, then with
    the full budget.
    """
    easy = min(max_steps, EASY_STEPS + EASY_STEPS_EACH * len(operations))
    spent = 0
    for limit in (easy, max_steps):
        search = Search(model, operations, limit)
        try:
            if search.run():
                return PartResult(part, "linearizable", spent + search.steps, len(operations))
        except _UndecidedError:
            spent += search.steps
        else:
            prefix = _prefix(search, operations)
            return _violation(part, model, operations, _smallest(model, prefix, search), spent + search.steps)
        if limit == easy:
            # A projection has fewer concurrent operations, and a violation in it is also a violation of the whole history.
            windows = _windows(model, operations)
            if windows:
                offending, failed = windows[0]
                smallest = _smallest(model, offending, failed)
                return _violation(part, model, operations, smallest, spent + failed.steps)
    explanation = f"{part}: undecided after {spent} steps; {search.deepest.depth} returns could be explained"
    return PartResult(part, "undecided", spent, len(operations), explanation)


def _violation[State: Hashable](
    part: str,
    model: Model[State],
    operations: Sequence[Operation],
    found: tuple[list[Operation], Search[State]],
    steps: int,
) -> PartResult:
    offending, search = found
    explanation = _explanation(part, model, offending, search)
    return PartResult(part, "violation", steps, len(operations), explanation, tuple(offending))


def _prefix[State: Hashable](search: Search[State], operations: Sequence[Operation]) -> list[Operation]:
    """Return the operations invoked up to the first return that the search could not linearize."""
    end = search._returns[search.deepest.depth].operation.returned
    return [operation for operation in operations if operation.invoked <= end]


def _windows[State: Hashable](
    model: Model[State], operations: Sequence[Operation]
) -> list[tuple[list[Operation], Search[State]]]:
    """Return the non-linearizable projections, each cut to its shortest failing prefix, smallest first."""
    found = []
    for projection in model.projections(operations):
        failed = _fails(model, projection)
        if failed is not None:
            found.append((_prefix(failed, projection), failed))
    return sorted(found, key=lambda window: len(window[0]))


def _smallest[State: Hashable](
    model: Model[State], prefix: list[Operation], search: Search[State]
) -> tuple[list[Operation], Search[State]]:
    """Shrink a non-linearizable history: pick its smallest failing projection, then drop the irrelevant reads and rejections.

    Both steps are sound, because a linearizable history stays linearizable under projection and after removing an operation
    that changes nothing.
    """
    best, failed = min([(prefix, search), *_windows(model, prefix)], key=lambda window: len(window[0]))
    pure_ones = [
        operation for operation in sorted(best, key=lambda operation: operation.invoked) if pure(operation)
    ]
    for operation in pure_ones[:MAX_SHRINKING_RUNS]:
        fewer = [other for other in best if other is not operation]
        candidate = _fails(model, fewer)
        if candidate is not None:
            best, failed = fewer, candidate
    return best, failed


def _fails[State: Hashable](model: Model[State], operations: list[Operation]) -> Search[State] | None:
    """Return the failed search if the operations are proven non-linearizable within EASY_STEPS, else None."""
    search = Search(model, operations, EASY_STEPS)
    try:
        return None if search.run() else search
    except _UndecidedError:
        return None


def _explanation[State: Hashable](
    part: str, model: Model[State], offending: list[Operation], search: Search[State]
) -> str:
    """Describe a violation: the longest valid order found, the state after it, and the operation that could not be linearized."""
    node: _Node[State] | None = search.deepest
    order: list[Operation] = []
    while node is not None:
        order = [*node.placed, *order]
        node = node.before
    failing = search._returns[search.deepest.depth].operation
    placed = {operation.number for operation in order}
    open_ones = [
        operation
        for operation in offending
        if operation.number not in placed
        and operation.number != failing.number
        and operation.invoked <= failing.returned
    ]
    omitted = [f"  … {len(order) - EXPLANATION_LINES} before"] if len(order) > EXPLANATION_LINES else []
    lines = [
        f"{part}: no order explains {len(offending)} operations. The longest one found:",
        *omitted,
        *(f"  {operation}" for operation in order[-EXPLANATION_LINES:]),
        f"  then {model.describe(search.deepest.state)}",
        "There is no place for:",
        f"  {failing}",
    ]
    if open_ones:
        lines += [
            "which also cannot be reached through what was under way:",
            *(f"  {operation}" for operation in open_ones[:EXPLANATION_LINES]),
        ]
    return "\n".join(lines)


# Checking a whole history.


@dataclass(frozen=True)
class Report:
    """The verdicts for all parts of a history."""

    verdicts: tuple[PartResult, ...]
    cpu_seconds: float

    @property
    def ok(self) -> bool:
        """Return whether every part is linearizable."""
        return all(verdict.ok for verdict in self.verdicts)

    @property
    def steps(self) -> int:
        """Return the total number of search steps over all parts."""
        return sum(verdict.steps for verdict in self.verdicts)

    @property
    def explanation(self) -> str:
        """Return the explanations of the failed parts: violations before undecided parts, shortest first."""
        wrong = sorted(
            (verdict for verdict in self.verdicts if not verdict.ok),
            key=lambda verdict: (verdict.outcome != "violation", len(verdict.offending)),
        )
        return "\n\n".join(verdict.explanation for verdict in wrong)


def check_history(
    operations: Sequence[Operation], uncertainty_seconds: float = 0.0, max_steps: int = MAX_STEPS
) -> Report:
    """Check a whole history for linearizability, per seat and per user. Stale reads are skipped; the `sessions` module checks them."""
    started = time.process_time()
    known = settled(widened(operations, uncertainty_seconds) if uncertainty_seconds else operations)
    verdicts = [
        check(f"seat {seat}", SeatModel(part), part, max_steps)
        for seat, part in sorted(by_seat(known).items())
    ]
    verdicts += [
        check(f"user {user}", UserModel(), part, max_steps) for user, part in sorted(by_user(known).items())
    ]
    return Report(tuple(verdicts), time.process_time() - started)
