"""Tests that the linearizability checker accepts valid histories, rejects invalid ones, and matches brute force on small ones.

A checker that accepts everything would make the simulation worthless. So every kind of anomaly has an explicit history here,
and random histories are checked a second time by trying all orders.
"""

import itertools
import math
import random
from collections.abc import Sequence
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from scripts.tools.checkers.history import (
    Answer,
    Book,
    Cancel,
    Listed,
    Operation,
    ReadSeat,
    ReadUser,
    Request,
    settled,
)
from scripts.tools.checkers.linearizability import PartResult, check, check_history
from scripts.tools.checkers.models import NOT_FOUND, TAKEN, SeatModel, UserModel

FOREVER = math.inf


class HistoryBuilder:
    """Builds an explicit history, one operation at a time."""

    def __init__(self) -> None:
        self.operations: list[Operation] = []

    def add(self, invoked: float, returned: float, request: Request, answer: Answer | None) -> HistoryBuilder:
        """Append an operation by a new client, and return the builder for chaining."""
        number = len(self.operations)
        self.operations.append(Operation(number, f"c{number}", invoked, returned, request, answer))
        return self


def book(start: int, name: str, user: str = "ann", cells: int = 1) -> Book:
    """Return a request to book seat A1, the only seat in these histories."""
    return Book(user, "A1", start, start + cells, name)


READ = ReadSeat("A1", 0, 8)
LIST = ReadUser("ann")
CANCEL_B1 = Cancel("ann", "A1", "b1")


def listed(*lines: tuple[str, str, int]) -> frozenset[Listed]:
    """Return a response to `LIST` built from (booking name, status, start) tuples."""
    return frozenset(Listed(name, status, "A1", start) for name, status, start in lines)


GOOD = {
    "one after the other": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, 3, READ, 0b1000)
    .add(4, 5, CANCEL_B1, "ok")
    .add(6, 7, READ, 0),
    "a read beside a write sees it or not": HistoryBuilder()
    .add(0, 10, book(3, "b1"), "ok")
    .add(1, 2, READ, 0)
    .add(3, 4, READ, 0b1000),
    "an unknown one took effect late": HistoryBuilder()
    .add(0, FOREVER, book(3, "b1"), None)
    .add(1, 2, READ, 0)
    .add(5, 6, book(3, "b2"), TAKEN)
    .add(7, 8, READ, 0b1000),
    "an unknown one never took effect": HistoryBuilder()
    .add(0, FOREVER, book(3, "b1"), None)
    .add(1, 2, book(3, "b2"), "ok")
    .add(3, 4, Cancel("ann", "A1", "b2"), "ok")
    .add(5, 6, READ, 0),
    "an unknown one without a name shows up in the list": HistoryBuilder()
    .add(0, FOREVER, book(3, ""), None)
    .add(1, 2, LIST, listed())
    .add(3, 4, LIST, listed(("b7", "confirmed", 3)))
    .add(5, 6, Cancel("ann", "A1", "b7"), "ok")
    .add(7, 8, LIST, listed(("b7", "cancelled", 3)))
    .add(9, 10, READ, 0),
    "an unknown cancel": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, FOREVER, CANCEL_B1, None)
    .add(3, 4, READ, 0b1000)
    .add(5, 6, book(3, "b2"), "ok")
    .add(7, 8, LIST, listed(("b1", "cancelled", 3), ("b2", "confirmed", 3))),
    "equal times are concurrent": HistoryBuilder().add(0, 1, book(3, "b1"), "ok").add(1, 2, READ, 0),
    "cancelling twice": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, 3, CANCEL_B1, "ok")
    .add(4, 5, CANCEL_B1, "ok"),
    "several cells at once": HistoryBuilder()
    .add(0, 1, book(2, "b1", cells=3), "ok")
    .add(2, 3, book(4, "b2"), TAKEN)
    .add(4, 5, READ, 0b11100),
    "a race has one winner, whoever returns first": HistoryBuilder()
    .add(0, 5, book(3, "b1"), TAKEN)
    .add(0, 6, book(3, "b2", "bob"), "ok")
    .add(0, 7, READ, 0),
}

BAD = {
    "a stale read": HistoryBuilder().add(0, 1, book(3, "b1"), "ok").add(2, 3, READ, 0),
    "time goes back": HistoryBuilder()
    .add(0, 10, book(3, "b1"), "ok")
    .add(1, 2, READ, 0b1000)
    .add(3, 4, READ, 0),
    "an acknowledged booking is lost": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, 3, READ, 0b1000)
    .add(4, 5, book(3, "b2"), "ok"),
    "a booking is lost from the list": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, 3, LIST, listed()),
    "booked twice": HistoryBuilder().add(0, 5, book(3, "b1"), "ok").add(0, 5, book(3, "b2", "bob"), "ok"),
    "they overlap in one cell": HistoryBuilder()
    .add(0, 5, book(2, "b1", cells=2), "ok")
    .add(0, 5, book(3, "b2", "bob", cells=2), "ok"),
    "refused though it was free": HistoryBuilder().add(0, 1, book(3, "b1"), TAKEN),
    "a cancelled one holds its seat": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, 3, CANCEL_B1, "ok")
    .add(4, 5, READ, 0b1000),
    "a cancelled one comes back": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, 3, CANCEL_B1, "ok")
    .add(4, 5, READ, 0)
    .add(6, 7, LIST, listed(("b1", "confirmed", 3))),
    "a booking that nobody asked for": HistoryBuilder().add(0, 1, READ, 0b100),
    "an unknown one happened twice": HistoryBuilder()
    .add(0, FOREVER, book(3, "b1"), None)
    .add(1, 2, READ, 0b1000)
    .add(3, 4, CANCEL_B1, "ok")
    .add(5, 6, READ, 0b1000),
    "an unknown one is seen and then not": HistoryBuilder()
    .add(0, FOREVER, book(3, "b1"), None)
    .add(1, 2, READ, 0b1000)
    .add(3, 4, READ, 0),
    "it took effect before it was asked": HistoryBuilder()
    .add(0, 1, READ, 0b1000)
    .add(2, 3, book(3, "b1"), "ok"),
    "half of a booking is seen": HistoryBuilder()
    .add(0, 1, book(2, "b1", cells=2), "ok")
    .add(2, 3, READ, 0b100),
    "not found though it was booked": HistoryBuilder()
    .add(0, 1, book(3, "b1"), "ok")
    .add(2, 3, CANCEL_B1, NOT_FOUND),
    "two readers see two orders": HistoryBuilder()
    .add(0, 20, book(1, "b1"), "ok")
    .add(0, 20, book(2, "b2"), "ok")
    .add(1, 2, READ, 0b010)
    .add(3, 4, READ, 0b100),
}


@pytest.mark.parametrize("name", GOOD)
def test_linearizable_history_is_accepted(name: str) -> None:
    """Every history in `GOOD` has a valid linearization."""
    report = check_history(GOOD[name].operations)
    assert report.ok, report.explanation


@pytest.mark.parametrize("name", BAD)
def test_non_linearizable_history_is_rejected_with_explanation(name: str) -> None:
    """No history in `BAD` is linearizable, and the explanation names an operation that cannot be ordered."""
    report = check_history(BAD[name].operations)
    assert {verdict.outcome for verdict in report.verdicts if not verdict.ok} == {"violation"}
    assert "There is no place for:\n  #" in report.explanation


def test_counterexample_is_minimized() -> None:
    """Out of more than 60 operations on the seat, only the two that contradict each other are reported."""
    history = HistoryBuilder()
    for number in range(20):
        at = number * 10
        name = f"x{number}"
        history.add(at, at + 1, book(number % 3, name), "ok").add(
            at + 2, at + 3, ReadSeat("A1", 0, 3), 1 << number % 3
        )
        history.add(at + 4, at + 5, Cancel("ann", "A1", name), "ok")
    history.add(300, 301, book(7, "b1"), "ok").add(302, 303, READ, 0).add(304, 305, READ, 0b10000000)
    (verdict,) = (verdict for verdict in check_history(history.operations).verdicts if not verdict.ok)
    assert [str(operation.request) for operation in verdict.offending] == [
        str(book(7, "b1")),
        str(ReadSeat("A1", 7, 1)),
    ]


def test_clock_uncertainty_widens_operation_intervals() -> None:
    """A read that is stale by 0.1 s is accepted if the clients' clocks may differ by that much."""
    history = HistoryBuilder().add(0, 1, book(3, "b1"), "ok").add(1.1, 2, READ, 0)
    assert not check_history(history.operations).ok
    assert check_history(history.operations, uncertainty_seconds=0.06).ok


def test_linearizability_checker_ignores_stale_reads() -> None:
    """Stale reads are verified by the `sessions` checker instead."""
    history = HistoryBuilder().add(0, 1, book(3, "b1"), "ok").add(2, 3, READ, 0)
    history.operations[1] = replace(history.operations[1], level="stale")
    assert check_history(history.operations).ok


def test_checker_fails_as_undecided_when_search_exceeds_its_iteration_limit() -> None:
    """With 20 bookings of unknown outcome, each for two time slots, and a read that shows one slot taken, the search must try all subsets."""
    history = HistoryBuilder()
    for number in range(20):
        history.add(0, FOREVER, book(number, f"b{number}", cells=2), None)
    history.add(1, 2, ReadSeat("A1", 0, 32), 1 << 10)
    report = check_history(history.operations, max_steps=5_000)
    assert [verdict.outcome for verdict in report.verdicts if not verdict.ok] == ["undecided"]
    assert not report.ok
    assert "undecided after" in report.explanation


def test_read_is_explained_by_a_confirmed_booking_before_an_unanswered_one() -> None:
    """The other choice fails only at the confirmed booking's return, after all subsets of the other bookings."""
    history = HistoryBuilder().add(0, FOREVER, book(0, "lost"), None).add(1, 9, book(0, "late"), "ok")
    history.add(2, 3, ReadSeat("A1", 0, 1), 1)
    for number in range(1, 21):
        history.add(4, FOREVER, book(number, f"b{number}"), None)
    assert check_history(history.operations, max_steps=5_000).ok


def test_violation_is_found_in_single_time_slot_when_full_search_is_too_long() -> None:
    """A read shows a taken time slot that none of 20 bookings of unknown outcome requested. Checking that slot alone finds the violation."""
    history = HistoryBuilder()
    for number in range(20):
        history.add(0, FOREVER, book(number, f"b{number}"), None)
    history.add(1, 2, ReadSeat("A1", 0, 32), 1 << 30)
    (verdict,) = (
        verdict for verdict in check_history(history.operations, max_steps=5_000).verdicts if not verdict.ok
    )
    assert verdict.outcome == "violation"
    assert [operation.request for operation in verdict.offending] == [ReadSeat("A1", 30, 1)]


# Comparison with a brute-force checker.

Drawn = tuple[list[Operation], bool]


def brute_force(operations: Sequence[Operation], model: SeatModel | UserModel) -> bool:
    """Return whether the history is linearizable, by trying every subset of the unanswered operations in every order."""
    unknown_ones = [operation for operation in operations if operation.answer is None]
    sure = [operation for operation in operations if operation.answer is not None]
    return any(
        _has_order([*sure, *chosen], model.initial(), model)
        for count in range(len(unknown_ones) + 1)
        for chosen in itertools.combinations(unknown_ones, count)
    )


def _has_order(left: list[Operation], state: object, model: SeatModel | UserModel) -> bool:
    if not left:
        return True
    earliest = min(operation.returned for operation in left)
    for operation in left:
        if operation.invoked <= earliest:
            after = model.step(state, operation)  # type: ignore[arg-type]  # `state` was produced by this same model.
            if after is not None and _has_order(
                [other for other in left if other is not operation], after, model
            ):
                return True
    return False


def random_history(seed: int, count: int, spread: float, lost: float, about: str) -> list[Operation]:
    """Return the history of a random sequential execution, with a random interval around each operation's linearization point."""
    rng = random.Random(seed)
    taken: dict[int, str] = {}
    made: dict[str, tuple[str, int]] = {}
    operations = []
    for number in range(count):
        moment = float(number)
        request, result = _one(rng, number, taken, made, about)
        answer: Answer | None = result
        invoked = moment - rng.uniform(0, spread)
        returned = moment + rng.uniform(0, spread)
        if not isinstance(request, ReadSeat | ReadUser) and rng.random() < lost:
            answer, returned = None, FOREVER
        operations.append(Operation(number, f"c{number % 4}", invoked, returned, request, answer))
    return operations


def _one(
    rng: random.Random, number: int, taken: dict[int, str], made: dict[str, tuple[str, int]], about: str
) -> tuple[Request, Answer]:
    roll = rng.random()
    if roll < 0.3:
        if about == "seat":
            return ReadSeat("A1", 0, 3), sum(1 << cell for cell in taken)
        return LIST, frozenset(Listed(name, status, "A1", cell) for name, (status, cell) in made.items())
    if roll < 0.5 and made:
        name = rng.choice(sorted(made))
        cell = made[name][1]
        if taken.get(cell) == name:
            del taken[cell]
        made[name] = ("cancelled", cell)
        return Cancel("ann", "A1", name), "ok"
    if roll < 0.55:
        return Cancel("ann", "A1", "nobody's"), NOT_FOUND
    cell = rng.randrange(3)
    if cell in taken:
        return book(cell, f"b{number}"), TAKEN
    taken[cell] = f"b{number}"
    made[f"b{number}"] = ("confirmed", cell)
    return book(cell, f"b{number}"), "ok"


def mutated(operations: list[Operation], rng: random.Random) -> list[Operation]:
    """Return a copy of the history in which one response is changed, which probably makes it wrong."""
    place = rng.randrange(len(operations))
    operation = operations[place]
    answer: Answer
    match operation.request, operation.answer:
        case ReadSeat(), int(bits):
            answer = bits ^ (1 << rng.randrange(3))
        case ReadUser(), frozenset() as lines:
            answer = lines ^ {Listed("b0", "confirmed", "A1", 0)}
        case Book(), "ok":
            answer = TAKEN
        case Cancel(), "ok":
            answer = NOT_FOUND
        case _:
            answer = "ok"
    returned = operation.returned if not math.isinf(operation.returned) else operation.invoked + 1
    return [
        *operations[:place],
        replace(operation, answer=answer, returned=returned),
        *operations[place + 1 :],
    ]


def _check(operations: list[Operation], about: str) -> PartResult:
    if about == "seat":
        return check("seat", SeatModel(operations), operations)
    return check("user", UserModel(), operations)


@pytest.mark.system
@settings(max_examples=200, deadline=None)
@given(
    st.integers(0, 1 << 30),
    st.integers(1, 7),
    st.sampled_from([0.2, 1.5, 4.0]),
    st.sampled_from([0.0, 0.3]),
    st.sampled_from(["seat", "user"]),
    st.sampled_from(["none", "true", "any"]),
)
def test_checker_matches_brute_force(
    seed: int, count: int, spread: float, lost: float, about: str, claims: str
) -> None:
    """Valid histories are accepted, and both checkers give the same verdict on mutated ones.

    Log indexes attached to the operations, whether correct or random, do not change the verdict.
    """
    rng = random.Random(seed)
    history = random_history(seed, count, spread, lost, about)
    if claims != "none":
        history = [
            replace(one, index=one.number + 1 if claims == "true" else rng.randrange(count + 1))
            for one in history
            if one.answer is not None
        ] + [one for one in history if one.answer is None]
    for operations, right in (
        (history, True),
        (mutated(history, rng), False),
        (mutated(mutated(history, rng), rng), False),
    ):
        checked = [operation for operation in operations if about == "seat" or operation.answer != TAKEN]
        verdict = _check(checked, about)
        model = SeatModel(checked) if about == "seat" else UserModel()
        assert verdict.ok == brute_force(checked, model), verdict.explanation
        # Resolving unknown outcomes from the results of reads must not change the verdict.
        assert _check(settled(checked), about).ok == verdict.ok
        assert verdict.ok or not right


@pytest.mark.system
@settings(max_examples=25, deadline=None)
@given(st.integers(0, 1 << 30), st.sampled_from([0.5, 3.0, 8.0]), st.sampled_from([0.0, 0.02]))
def test_checker_accepts_long_valid_history_quickly(seed: int, spread: float, lost: float) -> None:
    """A history of 400 operations, about eight of them concurrent and some never answered, needs fewer than 400² steps."""
    report = check_history(random_history(seed, 400, spread, lost, "seat"))
    assert report.ok, report.explanation
    assert report.steps < 400 * 400


def test_unanswered_booking_that_a_list_shows_is_placed_before_later_writes() -> None:
    later = [
        Operation(cell, f"c{cell}", 0, 9, book(cell, f"b{cell}", "bob"), "ok", index=20 + cell)
        for cell in range(1, 30)
    ]
    history = [
        Operation(30, "ann", 0, FOREVER, book(0, ""), None),
        Operation(31, "ann", 1, 2, LIST, listed(("b0", "confirmed", 0)), index=10),
        Operation(32, "eve", 3, 4, ReadSeat("A1", 0, 30), 0b1, index=11),
        *later,
    ]
    early = Operation(33, "eve", 0, 2.5, book(40, "b40", "eve"), "ok", index=9)
    stragglers = [
        Operation(cell, f"c{cell}", 0, FOREVER, book(cell, "", "eve"), None) for cell in range(50, 70)
    ]
    assert check_history([*history, early, *stragglers], max_steps=5_000).ok
