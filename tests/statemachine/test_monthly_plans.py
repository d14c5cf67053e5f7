"""Tests of the calendar of monthly plans, and of their renewal while timers lag behind."""

from collections import Counter
from datetime import date, timedelta

import pytest
from msgspec.structs import replace

from deskraft.statemachine import upkeep
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.booking.passes.model import AccountKey, Lot, PassesChanged, StartPlan, StopPlan
from deskraft.statemachine.booking.passes.plans import renewal_after
from deskraft.statemachine.limits import MAX_DUE_PER_ENTRY
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from scripts.tools.model.builders import FREE_CELL, HOUR
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.passes import TEAM, world_with_passes

ANN = AccountKey("ann", "", "day")
TODAY = EPOCH_DAY + FREE_CELL // CELLS_PER_DAY
SOON_MS = 60_000


def plan(world, key=ANN):
    return StartPlan(key, Lot(3, TODAY - 1, world.now_ms + SOON_MS), date.fromordinal(TODAY).day, 0)


@pytest.mark.parametrize("day_of_month", [1, 15, 28, 29, 30, 31])
def test_renewal_is_on_its_day_or_the_last_day_of_a_shorter_month(day_of_month):
    days = [date(2027, 12, 1) + timedelta(number) for number in range(500)]
    renewals = [
        day
        for day in days
        if day.day == day_of_month or (day.day < day_of_month and (day + timedelta(1)).day == 1)
    ]
    for day in days[:-31]:
        expected = min(renewal for renewal in renewals if renewal > day)
        assert renewal_after(day.toordinal(), day_of_month) == expected.toordinal()


def test_renewal_follows_a_clock_change():
    world = world_with_passes()
    assert world.do(plan(world), session="s-root").ok
    offsets = (0, HOUR), (FREE_CELL + 9 * CELLS_PER_DAY, 2 * HOUR)
    assert world.do(NoteZoneData(world.state.spaces.by_id["hq"].timezone, offsets), scope="zones:").ok
    world.now_ms += SOON_MS
    world.batch()
    renewed = world.state.passes.accounts[ANN].plan
    assert renewed.renews_ms == ((renewed.renews_on - EPOCH_DAY) * CELLS_PER_DAY - 2 * HOUR) * CELL_MS


def test_booking_that_overtakes_the_timer_renews_the_plan_once(monkeypatch):
    world = world_with_passes()
    for key in TEAM, ANN:
        assert world.do(plan(world, key), session="s-root").ok
    monkeypatch.setattr(upkeep, "MAX_DUE_PER_ENTRY", 1)
    world.now_ms += SOON_MS
    world.booked()
    assert world.state.passes.accounts[ANN].plan.unannounced
    assert differences(world.state) == []
    for _ in range(3):
        world.batch()
    account = world.state.passes.accounts[ANN]
    assert (account.granted, account.expired, account.balance) == (6, 3, 2)
    events = [
        event for _, _, event in world.state.feed.after((0, 0), 100) if isinstance(event, PassesChanged)
    ]
    assert [event.by_user_id for event in events if event.user_id == "ann"] == ["root", ""]


def test_stopped_plan_keeps_its_month_and_does_not_renew():
    world = world_with_passes()
    assert world.do(plan(world), session="s-root").ok
    assert world.do(StopPlan(ANN), session="s-root").ok
    assert world.state.passes.accounts[ANN].balance == 3
    world.now_ms += SOON_MS
    world.batch()
    assert sum(account.balance for account in world.state.passes.accounts.values()) == 0


def test_erased_member_leaves_no_plan():
    world = world_with_passes()
    assert world.do(plan(world), session="s-root").ok
    assert world.do(DeleteAccount("ann"), session="s-root").ok
    world.now_ms += SOON_MS
    world.batch()
    assert not world.state.passes.accounts
    assert differences(world.state) == []


@pytest.mark.system
def test_ten_thousand_plans_renew_once_in_bounded_steps():
    world = world_with_passes()
    state = world.state
    assert world.do(plan(world), session="s-root").ok
    for name in (f"member{number}" for number in range(9_999)):
        state.accounts.put_user(replace(state.accounts.users["ann"], id=name, login=name, login_key=name))
        state.passes.put_account(replace(state.passes.accounts[ANN], key=ANN._replace(user_id=name)))
    world.now_ms += SOON_MS
    world.batch()
    assert differences(state) == []  # A node that starts from a snapshot continues with the same timers.
    while state.due_ms <= world.now_ms:
        lines = state.passes.count
        world.batch()
        assert 0 < state.passes.count - lines <= 2 * MAX_DUE_PER_ENTRY
    assert Counter((account.granted, account.balance) for account in state.passes.accounts.values()) == {
        (6, 3): 10_000
    }
    assert violations(state) == []


@pytest.mark.parametrize(
    "change",
    [
        {"day_of_month": 0},
        {"day_of_month": 32},
        {"utc_offset": 10**9},
        {"lot": Lot(3)},
        {"lot": Lot(3, TODAY + 99, 1 << 50)},
    ],
)
def test_invalid_plan_is_malformed(change):
    world = world_with_passes()
    assert world.do(replace(plan(world), **change), session="s-root").code == "malformed"
