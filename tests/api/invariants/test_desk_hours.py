"""Random sequences with desk hours and monthly plans, and injected bugs that their models must detect."""

from collections import Counter

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.users import rules as user_rules
from deskraft.statemachine.booking import decision
from deskraft.statemachine.booking.moves import relocation
from deskraft.statemachine.booking.passes import bills, plans, settlement, transaction
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.booking.undo import retaking
from deskraft.statemachine.booking.waitlist import promotion
from deskraft.statemachine.context import ApplyContext
from scripts.tools.seeds import FIXED_SEED, seed_of_run
from tests.api.invariants.features.desk_hours import DeskHours, LostDeskHours, MonthlyPlans
from tests.api.invariants.machine import ViolationError
from tests.api.invariants.model import DAY
from tests.api.invariants.runs import search_room_hours

SITUATIONS = {
    DeskHours: (
        "moved",
        "refunded",
        "no-pass",
        "undone",
        "promoted",
        "kept its unit",
        "raced for the last hours",
    ),
    LostDeskHours: ("refunded at the end",),
    MonthlyPlans: ("renewed", "refund lost"),
}


@pytest.mark.system
@pytest.mark.parametrize("feature", SITUATIONS)
def test_desk_hour_balances_equal_those_of_reference_model(feature):
    reached = search_room_hours(FIXED_SEED, 10, feature)
    assert [situation for situation in SITUATIONS[feature] if not reached[situation]] == []


@pytest.mark.nightly
@pytest.mark.parametrize("feature", SITUATIONS)
def test_desk_hour_balances_equal_reference_model_in_many_random_call_sequences(feature):
    search_room_hours(seed_of_run(), 60, feature)


def spend_a_pack(office):
    office.race_for_the_last_hours("bob", 2)
    office.wait_for_a_guests_desk("bob", 3)
    office.book_room("ann", 1, 2)
    office.move_while_desks_cost_days(2, 1, 3)
    office.cancel_and_undo(2)
    office.next_hour(False, "")
    office.book_room("ann", 1, 2)


def spend_a_plan(office):
    office.book(3)
    office.reach_the_renewal(0, False)
    office.cancel(0, True)
    office.reach_the_renewal(-5, False)
    office.reach_the_renewal(70 * DAY, True)


def play(feature):
    office = type("Script", (feature,), {"reached": Counter()})()
    try:
        {DeskHours: spend_a_pack, MonthlyPlans: spend_a_plan}[feature](office)
    finally:
        office.teardown()


def nothing(*_, **__):
    return None


def price_by_todays_policy(tariff, tables, user_id, space_id, _=None, right=Tariff.__init__):
    right(tariff, tables, user_id, space_id)


def take_back_and_charge_again(*args, right=retaking.take_back):
    right(*args)


def grant_every_missed_month(tables, context, plan, right=plans.renewed):
    return right(tables, ApplyContext(0, plan.renews_ms), plan)


def stay_on_the_shorter_months_day(tables, context, plan, right=plans.renewed):
    return right(tables, context, replace(plan, day_of_month=28))


@pytest.mark.system
@pytest.mark.parametrize("feature", [DeskHours, MonthlyPlans])
def test_scripted_sequence_passes_without_an_injected_bug(feature):
    play(feature)


@pytest.mark.system
@pytest.mark.parametrize(
    ("feature", "owner", "name", "defect", "violation"),
    [
        (DeskHours, decision, "payer_for", nothing, "race-differs"),
        (DeskHours, promotion, "payer_for", nothing, "promoted-unpaid"),
        (DeskHours, relocation, "charge_change", nothing, "hours-differ"),
        (DeskHours, Tariff, "__init__", price_by_todays_policy, "cost-differs"),
        (DeskHours, retaking, "take_back", lambda _, __, refund, ___: refund, "hours-differ"),
        (DeskHours, bills, "_charged_until", lambda *_, **__: 0, "hours-differ"),
        (DeskHours, settlement, "never_pay_twice", lambda _, payment: (payment, []), "cost-differs"),
        (MonthlyPlans, retaking, "take_back", take_back_and_charge_again, "plan-differs"),
        (MonthlyPlans, plans, "renewed", grant_every_missed_month, "plan-differs"),
        (MonthlyPlans, plans, "renewed", stay_on_the_shorter_months_day, "plan-differs"),
        (MonthlyPlans, transaction, "has_left", nothing, "plan-differs"),
        (MonthlyPlans, user_rules, "resume_plans", nothing, "plan-differs"),
    ],
)
def test_injected_bug_is_detected(monkeypatch, feature, owner, name, defect, violation):
    monkeypatch.setattr(owner, name, defect)
    with pytest.raises(ViolationError, match=violation):
        play(feature)
