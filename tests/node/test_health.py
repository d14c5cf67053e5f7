"""A running member feeds its health checks with its real syncs and reads. `tests/simulation` tests the checks' rules."""

import time

import pytest

from deskraft.node import member as member_module
from scripts.tools.members.harness import register
from tests.node.support.trio import wait_until

pytestmark = pytest.mark.system


@pytest.fixture
def fast_forward():
    """Really wait. Skipping the time in which the journal thread sleeps would make a slow disk look hung."""


@pytest.fixture
async def leader(trio, monkeypatch):
    monkeypatch.setattr(member_module, "CHECK_SECONDS", 0.1)
    await trio.start()
    await trio.bootstrapped()
    return next(member for member in trio.members.values() if member.is_active_leader)


async def test_leader_with_slow_syncs_hands_over_and_logs_why(trio, leader, monkeypatch, caplog):
    caplog.set_level("INFO", "deskraft.member")
    journal = leader._driver.pipeline.log
    append = journal.append
    monkeypatch.setattr(journal, "append", lambda *args: (time.sleep(0.1), append(*args)))
    for number in range(100):
        assert (await trio.execute(leader.node_id, register(f"user{number}"))).ok
        if leader.status().role == "follower":
            break
    assert leader.status().role == "follower"
    assert "disk is slow, so it hands leadership over" in caplog.text
    assert leader.statistics().recent_sync_seconds >= 0.1


async def test_leader_reports_a_connected_follower_that_refuses_requests(trio, leader, monkeypatch):
    follower = next(member for member in trio.members.values() if member is not leader)
    with monkeypatch.context() as patch:
        patch.setattr(follower._driver.core, "_apply_committed", lambda: None)
        assert (await trio.execute(leader.node_id, register("ann"))).ok
        await wait_until(lambda: leader.statistics().condition.not_serving == [follower.node_id], "the fault")
    await wait_until(lambda: not leader.statistics().condition.not_serving, "the recovery")
