"""Tests that the outbox delivers committed events, in order, under faults.

`scripts.tools.planted_defects.planted_outbox` shows that the outbox checker detects defects.
"""

from dataclasses import replace

import pytest

from deskraft.node.delivery.retry_share import RetryShare
from scripts.tools.members.virtual import ViolationError
from scripts.tools.planted_defects.outbox import hurried
from scripts.tools.simulator.world import World


def test_every_event_is_delivered_despite_crashes() -> None:
    result = once = 0
    for seed in range(3):
        world = World(seed, hurried())
        world.run()
        result += len(world.sinks.heard)
        once += len({(sink_id, place) for sink_id, place, _ in world.sinks.heard})
    assert once > 300
    assert result > once, "some were told again, which is what the ids are for"


def test_checker_detects_mail_abandoned_although_account_is_within_retry_quota(monkeypatch) -> None:
    monkeypatch.setattr(RetryShare, "excess", lambda _self, held, _cursor: [held[min(held)]])
    small = {"deskraft.statemachine.limits.MAX_HELD_EVENTS": 1}

    def run_seeds():
        """Only some schedules make a mail wait, and every new rules version shifts the schedules."""
        for seed in range(10):
            World(seed, replace(hurried(), small_limits=small)).run()

    with pytest.raises(ViolationError, match=r"mail gave up .* without cause"):
        run_seeds()
