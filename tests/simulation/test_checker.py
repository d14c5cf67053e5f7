"""Tests of the invariant checker on single-node clusters: entries that Raft commits before they are durable, and erased accounts."""

import pytest

from deskraft.node.storage.erasure import ErasureTracker
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import World

BUSY_SECONDS = 3.0


def _single_voter() -> tuple[World, SimNode]:
    """Start a single-node cluster and let it serve clients for `BUSY_SECONDS`."""
    world = World(1, Settings(members=1, faults=()))
    node = world.nodes["n1"]
    node.boot()
    world.clients.start()
    world.timeline.run_until(BUSY_SECONDS)
    return world, node


def _commit_index(node: SimNode) -> int:
    assert node.core is not None
    return node.core.guard.commit_index


def test_single_voter_losing_unsynced_entries_is_no_violation() -> None:
    """No client has seen the unsynced entries, so other entries may take their log indexes."""
    world, node = _single_voter()
    node.hangs = True
    world.timeline.run_until(BUSY_SECONDS + 0.2)
    counted, durable = _commit_index(node), node.durable_index
    assert counted > durable
    node._under_way.clear()  # Drop the hanging write, so that it never reaches the disk.
    node.crash(silent=True)
    node.boot()
    assert _commit_index(node) <= node.durable_index == durable
    world.timeline.run_until(2 * BUSY_SECONDS)
    assert _commit_index(node) > counted


def test_single_voter_losing_durable_entries_is_a_violation() -> None:
    """The checker detects a disk rollback when new entries take the indexes of the lost ones."""
    world, node = _single_voter()
    earlier = node.disk.image()
    world.timeline.run_until(BUSY_SECONDS + 0.5)
    node.crash()
    node.disk.restore(earlier)
    node.boot()
    world.checker.answered = lambda *_: None  # type: ignore[method-assign]  # Otherwise the check of client responses fails first.
    with pytest.raises(ViolationError, match="holds another committed entry"):
        world.timeline.run_until(2 * BUSY_SECONDS)


def test_checker_detects_erased_account_left_on_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """Take the first seed in which a user erases their account: the run passes normally and fails with purging disabled."""
    settings = Settings(
        members=1,
        faults=(),
        short_retention=True,
        product_every_seconds=0.1,
        operation_every_seconds=1.0,
        fault_seconds=5.0,
        calm_seconds=11.0,
    )
    for seed in range(100):
        world = World(seed, settings)
        world.run()
        core = world.nodes["n1"].core
        assert core is not None
        if core.state.accounts.erased_at_ms:
            monkeypatch.setattr(ErasureTracker, "is_due", lambda *_: False)
            with pytest.raises(ViolationError, match="remembers who was erased"):
                World(seed, settings).run()
            return
    pytest.fail("nobody was erased")
