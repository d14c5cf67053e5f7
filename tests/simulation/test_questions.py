"""Tests that answers to a space's questions, among all other actions, keep the product's guarantees."""

from deskraft.statemachine.booking.waitlist.store import WaitlistStore
from scripts.tools.simulator.workloads.single_state import Alone


def run(seed: int, seconds: float) -> Alone:
    features = dict.fromkeys(("front_desk", "meetings", "version_4", "undo", "any_desks", "answers"), True)
    alone = Alone(seed, 1.0, **features, restored_share=0.02)
    alone.run(seconds)
    return alone


def test_every_command_with_answers_keeps_invariants_and_survives_snapshots() -> None:
    alone = run(1, 15.0)
    assert (alone.parted, alone.product.complaints(alone.state)) == ("", [])
    done = [operation.command for operation in alone.operations if operation.outcome and operation.outcome.ok]
    kinds = {
        type(command).__name__ for command in done if "Lasting" in repr(command) or "Edited" in repr(command)
    }
    assert kinds >= {"BookFor", "BookRoom", "BookSeries", "ChangeSeries", "JoinWaitlist", "ReviseSpace"}


def test_promotion_that_loses_the_answers_is_detected(monkeypatch) -> None:
    take_answers = WaitlistStore.take_answers
    monkeypatch.setattr(WaitlistStore, "take_answers", lambda store, key: take_answers(store, key)[:0])
    alone = run(1, 5.0)
    assert any("lacks the answer" in complaint for complaint in alone.product.complaints(alone.state))
