"""How much a collection of garbage has to walk, counted in objects: the time that it takes follows from that."""

from __future__ import annotations

import gc
import random
from collections.abc import Iterator
from typing import Any

import pytest

from deskraft.node.raft.log import NO_OP
from deskraft.node.raft.membership import ConfigurationAt, bootstrap_configuration
from deskraft.node.runtime.garbage_collector import FREEZE_ABOVE_SECONDS, Collector, settle
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter, load
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.state import State
from scripts.tools.members.harness import BOOTSTRAP_COMMAND, envelope, register
from scripts.tools.simulator.disk import SimDisk

NOW_MS = 1_800_000_000_000
OBJECTS_PER_SECOND = 5_000_000  # what a collector walks on a slow machine: 20 ms are 100,000
MOST_WALKED = 40_000


class Walked:
    """A clock that runs by the objects that collections walk, and the most that one of them has walked."""

    def __init__(self) -> None:
        self.most = self._total = 0
        self._walking = False

    def __call__(self) -> float:
        return self._total / OBJECTS_PER_SECOND

    def on_collection(self, phase: str, info: dict[str, Any]) -> None:
        if phase == "start":
            self._count = sum(len(gc.get_objects(each)) for each in range(info["generation"] + 1))
        else:
            self._total += self._count
            self.most = max(self.most, self._count)


@pytest.fixture
def walked() -> Iterator[Walked]:
    """Counts before the collector's own callback is called."""
    counter = Walked()
    gc.callbacks.insert(0, counter.on_collection)
    yield counter
    gc.callbacks.remove(counter.on_collection)


def test_no_collection_walks_a_state_that_has_grown(walked: Walked) -> None:
    with Collector(walked) as collector:
        walked.most = 0
        state = State()
        state.apply(2, encode_batch(NOW_MS, [envelope(1, BOOTSTRAP_COMMAND)]))
        frozen_before = gc.get_freeze_count()
        for index in range(3, 1_203):
            batch = [
                envelope(k, register(f"u{k}"), scope=f"s{k}") for k in range(index * 100, index * 100 + 100)
            ]
            state.apply(index, encode_batch(NOW_MS, batch))
        # it has grown by more than one may walk
        assert gc.get_freeze_count() - frozen_before > 2 * MOST_WALKED
        assert 0 < walked.most < MOST_WALKED
        assert collector.freezes < 20


def test_a_state_that_was_read_is_walked_once_at_most(walked: Walked) -> None:
    """Python puts full collections off until a quarter more has come than the last one found alive; after `settle` that is nothing."""
    with Collector(walked):
        loaded = [[number] for number in range(20 * MOST_WALKED)]
        settle()
        walked.most = 0
        more = [[number] for number in range(4 * MOST_WALKED)]
        assert 0 < walked.most < MOST_WALKED
        assert len(loaded) > len(more)


def test_what_little_there_is_stays_with_the_collector(walked: Walked) -> None:
    """Cycles among objects that come and go are freed as ever: only what has grown large is frozen."""
    with Collector(walked) as collector:
        for _ in range(50_000):
            cycle: list[object] = []
            cycle.append(cycle)
        gc.collect()
        assert collector.freezes == 0
        assert walked.most / OBJECTS_PER_SECOND < FREEZE_ABOVE_SECONDS
        assert collector.collections > 10


def test_the_collector_is_left_as_it_was() -> None:
    before = gc.get_threshold(), list(gc.callbacks)
    with Collector():
        assert gc.get_threshold() != before[0]
    assert (gc.get_threshold(), gc.callbacks) == before


def test_the_tables_of_a_snapshot_are_not_walked_while_they_fill() -> None:
    """A table of a million rows is one object, and takes as long as a million."""
    disk = SimDisk(random.Random(1))
    placed = ConfigurationAt(0, bootstrap_configuration({"n1": ("n1:1", "n1:2")}))
    writer = SnapshotWriter(disk, SnapshotHead((NO_OP, 7, 1), (NO_OP, 8, 1), placed), State().freeze())
    writer.write_all()
    name = writer.publish()
    with Collector():
        _, state = load(disk, name)
        assert not any(each is state.bookings.by_id or each is state for each in gc.get_objects())
    _, state = load(disk, name)
    assert any(each is state for each in gc.get_objects()), "elsewhere nothing is frozen"
