"""The checker in clusters of one: what it holds for committed, where the library counts an entry before any disk has it; and who is forgotten."""

from __future__ import annotations

import pytest

from deskraft.node.storage.erasure import ErasureTracker
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import World

BUSY_SECONDS = 3.0


def _single_voter() -> tuple[World, SimNode]:
    """A cluster of one that serves its clients."""
    world = World(1, Settings(members=1, faults=()))
    node = world.nodes["n1"]
    node.boot()
    world.clients.start()
    world.timeline.run_until(BUSY_SECONDS)
    return world, node


def _commit_index(node: SimNode) -> int:
    assert node.core is not None
    return node.core.guard.commit_index


def test_a_single_voter_may_lose_what_its_disk_never_had() -> None:
    """Nobody has been shown those entries, so others may take their places."""
    world, node = _single_voter()
    node.hangs = True
    world.timeline.run_until(BUSY_SECONDS + 0.2)
    counted, durable = _commit_index(node), node.durable_index
    assert counted > durable
    node._under_way.clear()  # the write that hangs has changed nothing
    node.crash(silent=True)
    node.boot()
    assert _commit_index(node) <= node.durable_index == durable
    world.timeline.run_until(2 * BUSY_SECONDS)
    assert _commit_index(node) > counted


def test_a_single_voter_must_keep_what_its_disk_had() -> None:
    """A disk that goes back to an earlier state is found out by the entries that take the places of the lost ones."""
    world, node = _single_voter()
    earlier = node.disk.image()
    world.timeline.run_until(BUSY_SECONDS + 0.5)
    node.crash()
    node.disk.restore(earlier)
    node.boot()
    world.checker.answered = lambda *_: None  # type: ignore[method-assign]  # the clients would notice first
    with pytest.raises(ViolationError, match="holds another committed entry"):
        world.timeline.run_until(2 * BUSY_SECONDS)


def test_a_disk_that_remembers_who_was_erased_is_found_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """In the first world in which somebody erases their account; it is quiet as long as members forget."""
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
