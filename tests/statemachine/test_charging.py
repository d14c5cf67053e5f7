"""Tests that a user always has enough passes when a booking is charged. The random commands start under rules version 3, with few passes."""

from collections import Counter

import pytest
from msgspec.structs import replace

from deskraft.statemachine.booking import decision
from deskraft.statemachine.booking.passes import charging
from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    Adjustment,
    AdjustPasses,
    Lot,
    StartPlan,
    StopPlan,
)
from deskraft.statemachine.booking.passes.transaction import Shortfall
from deskraft.statemachine.booking.passes.units import UNITS
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from scripts.tools.model.builders import HOUR
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.offices import StaffedOffice
from tests.statemachine.support.passes import Market
from tests.statemachine.support.worlds import upgraded

STEPS, UPGRADE_AT = 300, 40


class HourlyMarket(Market):
    """A market under the newest rules, whose desks switch between days and hours, and whose plans renew within hours."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.units = tuple(UNITS)

    def act(self, step):
        rng = self.rng
        if rng.random() < 0.2:
            rules = self.state.spaces.rules["hq"]
            policy = replace(rules.policy, desks_by_hour=not rules.policy.desks_by_hour)
            assert self.set_rules(replace(rules, policy=policy)).ok
        if rng.random() < 0.15:
            key = AccountKey("ann", "", "desk_hour")
            today = EPOCH_DAY + self.now_ms // CELL_MS // CELLS_PER_DAY
            month = Lot(240, today - 1, self.now_ms + HOUR * CELL_MS)
            self.send(rng.choice((StartPlan(key, month, 1, 0), StopPlan(key))), "root")
        return super().act(step)


@pytest.mark.system
@pytest.mark.parametrize("kind", [Market, HourlyMarket])
@pytest.mark.parametrize(
    "seed", [*range(3), *(pytest.param(n, marks=pytest.mark.nightly) for n in range(3, 60))]
)
def test_random_commands_never_charge_more_passes_than_user_has(kind, seed, monkeypatch):
    def fail(*_):
        raise AssertionError("a bill was short of passes")

    monkeypatch.setattr(charging, "_keep_payment", fail)
    market, codes = kind(seed, version=3) if kind is Market else kind(seed), Counter()
    chores = *[market.grant] * 3, *[market.pass_time] * 6, market.change_rules, market.take_out_of_service
    for step in range(STEPS):
        if step == UPGRADE_AT and kind is Market:
            assert market.do(RaiseVersion(4)).ok
        if step == 3 * UPGRADE_AT and kind is Market:
            assert market.do(RaiseVersion(5)).ok
        if step == 5 * UPGRADE_AT:
            upgraded(market)
        if step % 100 == 99:
            market.change_group()
        elif market.rng.random() < 0.3:
            market.rng.choice(chores)()
        else:
            codes[market.act(step).code] += 1
        assert violations(market.state) == [], step
    assert differences(market.state) == []
    assert codes["ok"] > 30


def test_pass_shortfall_on_cancel_does_not_crash_node(monkeypatch):
    office = StaffedOffice(passes_required=True)
    grant = Adjustment("grant", AccountKey("ann", "", "day"), Lot(1))
    assert office.do(AdjustPasses((grant,)), session="s-root").ok
    office.booked("b1")
    paid = office.state.passes.payments["b1"]
    monkeypatch.setattr(charging, "settle", lambda *_: Shortfall("day", 1, 0))
    assert office.cancel("b1").ok
    assert office.state.passes.payments["b1"] == paid


def test_pass_shortfall_on_new_booking_does_not_crash_node(monkeypatch):
    office = StaffedOffice(passes_required=True)
    grant = Adjustment("grant", AccountKey("ann", "", "day"), Lot(1))
    assert office.do(AdjustPasses((grant,)), session="s-root").ok
    tomorrow = office.booked("b1").start_cell + CELLS_PER_DAY
    assert office.book("b2", start=tomorrow).code == "no-pass"
    # Simulate a defect that skips the balance check.
    monkeypatch.setattr(decision, "payer_for", lambda *_, **__: None)
    assert office.book("b2", start=tomorrow).ok
    assert list(office.state.passes.payments) == ["b1"]
