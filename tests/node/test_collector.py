"""Tests of the garbage collector policy. They count the objects that a collection traverses, which determines its duration."""

import gc
import math
import random

import pytest

from deskraft.node.raft.log import NO_OP
from deskraft.node.raft.membership import ConfigurationAt, bootstrap_configuration
from deskraft.node.runtime import garbage_collector
from deskraft.node.runtime.garbage_collector import FREEZE_ABOVE_SECONDS, Collector, settle
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter, load
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSION
from scripts.tools.members.harness import BOOTSTRAP_COMMAND, envelope, register
from scripts.tools.simulator.disk import SimDisk
from tests.node.support.controls import planted, with_and_without_fix
from tests.node.support.fakes import OBJECTS_PER_SECOND, Walked

NOW_MS = 1_800_000_000_000
MOST_WALKED = 40_000


@pytest.mark.system
def test_gc_traversal_stays_bounded_as_state_grows(walked: Walked) -> None:
    with Collector(walked) as collector:
        walked.most = 0
        state = State()
        # With an older version, half of the test's time would go to converting records.
        state.version = VERSION
        state.apply(2, encode_batch(NOW_MS, [envelope(1, BOOTSTRAP_COMMAND)]))
        frozen_before = gc.get_freeze_count()
        for index in range(3, 1_203):
            batch = [
                envelope(k, register(f"u{k}"), scope=f"s{k}") for k in range(index * 100, index * 100 + 100)
            ]
            state.apply(index, encode_batch(NOW_MS, batch))
        # The state has grown by more objects than a single collection may traverse.
        assert gc.get_freeze_count() - frozen_before > 2 * MOST_WALKED
        assert 0 < walked.most < MOST_WALKED
        assert collector.freezes < 20


@pytest.mark.system
def test_loaded_state_is_not_traversed_after_settle(walked: Walked) -> None:
    """Python defers a full collection until the heap has grown by 25 % of the last one's survivors. `settle` resets that count to zero."""
    with Collector(walked):
        loaded = [[number] for number in range(20 * MOST_WALKED)]
        settle()
        walked.most = 0
        more = [[number] for number in range(4 * MOST_WALKED)]
        assert 0 < walked.most < MOST_WALKED
        assert len(loaded) > len(more)


def test_short_lived_cycles_are_collected_without_freezing(walked: Walked) -> None:
    """Reference cycles among short-lived objects are freed as usual. Only a large heap is frozen."""
    with Collector(walked) as collector:
        walked.most = 0  # Entering traverses the objects that earlier tests have left.
        for _ in range(50_000):
            cycle: list[object] = []
            cycle.append(cycle)
        gc.collect()
        assert collector.freezes == 0
        assert walked.most / OBJECTS_PER_SECOND < FREEZE_ABOVE_SECONDS
        assert collector.collections > 10


def test_collector_restores_gc_settings_on_exit() -> None:
    before = gc.get_threshold(), list(gc.callbacks)
    with Collector():
        assert gc.get_threshold() != before[0]
    assert (gc.get_threshold(), gc.callbacks) == before


def test_snapshot_tables_are_frozen_before_they_are_filled() -> None:
    """A table with a million rows is a single object, but takes as long to traverse as a million objects."""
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


@pytest.mark.nightly  # Nightly only, because the test freezes the heap of its process.
@with_and_without_fix
def test_missing_gc_freeze_after_heap_growth_is_detected(guarded: bool, walked: Walked) -> None:
    with planted(guarded, garbage_collector, "FREEZE_ABOVE_SECONDS", math.inf, "most"):
        test_loaded_state_is_not_traversed_after_settle(walked)
