"""Random sequences with own-month plans, and injected bugs that their model must detect."""

from collections import Counter

import pytest

from deskraft.statemachine.booking.passes import debts, months, settlement
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.undo import recording, repayment
from scripts.tools.seeds import FIXED_SEED, seed_of_run
from tests.api.invariants.features.own_month import OwnMonthDays, OwnMonthPlans
from tests.api.invariants.machine import ViolationError
from tests.api.invariants.runs import search_room_hours

MAX_SEARCHES = 6
SITUATIONS = {
    "renewal paid for an advance",
    "refund reduced what is not covered",
    "restarted",
    "moved to another month",
    "switch undone",
}


@pytest.mark.system
@pytest.mark.timeout(600)
def test_own_month_balances_equal_those_of_reference_model():
    """The search goes on until it has met every situation, because each Hypothesis release draws other steps."""
    reached = Counter()
    for seed in range(FIXED_SEED, FIXED_SEED + MAX_SEARCHES):
        reached += search_room_hours(seed, 24, OwnMonthPlans)
        if set(reached) >= SITUATIONS:
            break
    assert SITUATIONS - set(+reached) == set()


@pytest.mark.nightly
@pytest.mark.parametrize("feature", [OwnMonthPlans, OwnMonthDays])
def test_own_month_balances_equal_reference_model_in_many_random_call_sequences(feature):
    search_room_hours(seed_of_run(), 100, feature)


def play(feature):
    office = type("Script", (feature,), {"reached": Counter()})()
    try:
        office.sell_pack(3)
        office.book(33, 2, 3)
        office.cancel_and_undo(0, 1, 1)
        office.cancel_and_undo(0, 3, 1)
        office.move(2, 62, 2)
        office.move(0, 40, 2)
        office.sell_plan(1, 0)
        office.reach_the_renewal(0, False)
        office.cancel_and_undo(0, 2, 1)
        office.cancel(1)
        office.stop_plan()
        office.reach_the_renewal(0, False)
        office.sell_plan(3, 9)
        office.cancel(0)
        office.book(40, 1)
        office.stop_plan()
        office.reach_the_renewal(0, False)
        office.sell_plan(1, 0, wait=5)
        office.book(2, 1)
        office.book(20, 2)
        office.reach_the_renewal(0, False)
    finally:
        office.teardown()
    return office.reached


@pytest.mark.parametrize("feature", [OwnMonthPlans, OwnMonthDays])
def test_scripted_sequence_passes_without_an_injected_bug(feature):
    assert SITUATIONS - set(+play(feature)) == set()


def promise_everything(_tables, _account, advanced):
    return advanced


@pytest.mark.system
@pytest.mark.parametrize(
    ("owner", "name", "defect", "violation"),
    [
        (months, "remaining", lambda _, account, *__: account.plan.amount, "left-differs"),
        (months, "repay", lambda _, paid, __: paid.lot, "balance-differs"),
        (months, "move_advance", lambda *_: None, "unbalanced"),
        (Transaction, "begin_month", lambda _, account, __: account, "balance-differs"),
        (debts, "_promised", promise_everything, "unreported"),
        (settlement, "from_balances", lambda *_: [], "pack-paid-first"),
        (repayment, "switch_back", lambda *_: None, "undo-swapped"),
        (recording, "not_covered_before", lambda *_: (), "undo-swapped"),
    ],
)
def test_injected_bug_is_detected(monkeypatch, owner, name, defect, violation):
    monkeypatch.setattr(owner, name, defect)
    with pytest.raises(ViolationError, match=violation):
        play(OwnMonthPlans)
