"""Tests of passes: competing bookings in one entry, retention and malformed commands. See also `tests/api/booking/passes/test_passes.py`."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.booking.passes import retention
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.policies import DAY_MS
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from scripts.tools.model.builders import FREE_CELL
from scripts.tools.model.passes import violations
from tests.statemachine.support.passes import TEAM, world_with_passes
from tests.statemachine.support.spaces import change_group
from tests.statemachine.support.worlds import assert_valid


def test_first_of_two_bookings_in_one_entry_gets_last_pass() -> None:
    world = world_with_passes()
    assert change_group(world, "ann bob").ok
    expiring = Lot(3, 740_000, world.now_ms + 10**9)
    for item in Adjustment("grant", TEAM, expiring), Adjustment("correct", TEAM, Lot(-2), "typo"):
        assert world.do(AdjustPasses((item,)), session="s-root").ok
    wishes = [
        (world.booking(user, seat, FREE_CELL), f"s-{user}") for user, seat in (("ann", "A1"), ("bob", "A2"))
    ]
    outcomes = world.batch(*(world.envelope(want, session=session) for want, session in wishes))
    assert [each.code for each in outcomes] == ["ok", "no-pass"]
    assert world.cancel("ann").ok
    assert world.do(AdjustPasses((Adjustment("set", TEAM, Lot(4)),)), session="s-root").ok
    assert world.state.passes.accounts[TEAM].balance == 5
    assert violations(world.state) == []
    assert_valid(world)


def test_retention_removes_old_booking_details_from_ledger(monkeypatch) -> None:
    monkeypatch.setattr(retention, "LEDGER_SWEEP_STEP", 2)
    world = world_with_passes()
    assert world.set_rules(SpaceRules("hq", policy=Policy(passes_required=True), keep_history_months=1)).ok
    assert change_group(world, "ann").ok
    assert world.do(AdjustPasses((Adjustment("grant", TEAM, Lot(5)),)), session="s-root").ok
    for name, days in ("ahead", 60), ("old", 0), ("older", 1):
        start = FREE_CELL + days * CELLS_PER_DAY
        world.booked(name, "A1", start, grid=world.grid((start, 1)))
    written, interrupted = list(world.state.passes.ledger.values()), False
    for day in range(1, 34):
        world.now_ms += DAY_MS
        while world.state.due_ms <= world.now_ms:
            world.batch()
            if world.state.passes.swept:
                interrupted = True
                assert_valid(world)
        assert day > 31 or list(world.state.passes.ledger.values()) == written
    forgotten = [replace(line, booking_id="", space_id="", day=0) for line in written[2:]]
    assert list(world.state.passes.ledger.values()) == written[:2] + forgotten
    assert interrupted and not world.state.passes.swept


@pytest.mark.parametrize(
    "item",
    [
        Adjustment("grant", TEAM, Lot(-1)),
        Adjustment("correct", TEAM, Lot(1)),
        Adjustment("grant", TEAM, Lot(1, 740_000)),
        Adjustment("grant", AccountKey("ann", "founders", "day"), Lot(1)),
    ],
)
def test_invalid_pass_adjustment_is_malformed(item: Adjustment) -> None:
    assert world_with_passes().do(AdjustPasses((item,)), session="s-root").code == "malformed"
