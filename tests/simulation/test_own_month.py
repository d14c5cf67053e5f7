"""Tests that own-month plans, among all other actions, keep the product's guarantees."""

from scripts.tools.simulator.workloads.single_state import Alone


def test_passes_drawn_ahead_keep_invariants_and_survive_snapshots() -> None:
    alone = Alone(
        4,
        passes=True,
        front_desk=True,
        version_4=True,
        undo=True,
        desk_hours=True,
        own_month=True,
        restored_share=0.01,
    )
    alone.run(12.0)
    assert (alone.parted, alone.product.complaints(alone.state)) == ("", [])
    assert any(line.kind == "advanced" for line in alone.state.passes.ledger.values())
