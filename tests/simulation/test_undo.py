"""Tests that restoring cancelled bookings, among all other actions, keeps the product's guarantees."""

import pytest

from deskraft.statemachine.booking.series import cancelled_dates
from deskraft.statemachine.booking.undo import exact, quotas
from scripts.tools.simulator.workloads.single_state import Alone


@pytest.mark.parametrize("feature", ["quotas", "passes", "meetings"])
def test_restores_keep_invariants_and_survive_snapshots(feature: str) -> None:
    alone = Alone(1, front_desk=True, version_4=True, undo=True, restored_share=0.02, **{feature: True})
    alone.run(6.0)
    assert (alone.parted, alone.product.complaints(alone.state)) == ("", [])
    codes = {operation.outcome.code for operation in alone.operations if operation.kind == "restore"}
    assert {"ok"} < codes, "some restores succeed, and some are refused"


@pytest.mark.parametrize(
    ("module", "function", "result", "feature", "complaint"),
    [
        (exact, "_is_space_unchanged", True, "quotas", "closed or out of service"),
        (quotas, "check_limits", None, "quotas", "has returned beyond"),
        (cancelled_dates, "apply_change", None, "meetings", "lacks the title"),
    ],
)
def test_undo_that_ignores_a_later_change_is_detected(
    monkeypatch, module, function, result, feature, complaint
):
    monkeypatch.setattr(module, function, lambda *_: result)
    for seed in range(9, 60):
        alone = Alone(seed, front_desk=True, version_4=True, undo=True, restored_share=0, **{feature: True})
        alone.run(12.0)
        if any(complaint in text for text in alone.product.complaints(alone.state)):
            return
    pytest.fail("no run detected the defect")
