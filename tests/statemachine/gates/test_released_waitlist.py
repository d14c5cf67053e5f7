"""Tests that version 1 and 2 logs replay exactly as in the released code, whose waitlist ran every check for every seat."""

from collections import Counter

import pytest
from msgspec import msgpack

from deskraft.statemachine.versions import encode
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.release import fixtures, import_release
from tests.statemachine.crowds import Crowd


@pytest.fixture(scope="module")
def released():
    return import_release.load(fixtures.wheel_of(ROOT / "tests/fixtures/a0419170"))


def compare(released, seed, version, entries, seats=3):
    """Apply one random log to the current and the released code and compare them. Return the count of each event type."""
    theirs = released.state.State()
    theirs.version = version
    seen = Counter()

    def mirror(crowd, payload):
        ours = crowd.state
        applied = theirs.apply(ours.index, payload)
        where = f"seed {seed}, entry {ours.index}"
        assert encode(crowd.applied.events, version) == released.versions.encode(applied.events, version), (
            where
        )
        assert ours.digest == theirs.digest, where  # The digest covers the outcomes.
        assert msgpack.encode(ours.waitlist.postponed) == msgpack.encode(theirs.waitlist.postponed), where
        assert ours.due_ms == theirs.due_ms, where
        if ours.index % 100 == 0:
            assert ours.checksum() == theirs.checksum(), where
        seen.update(type(event).__name__ for _, event in applied.events)
        seen["postponed"] += bool(ours.waitlist.postponed)

    crowd = Crowd(seed, version, mirror, seats=seats)
    for _ in range(entries):
        crowd.step()
    assert crowd.state.checksum() == theirs.checksum()
    return seen


@pytest.mark.system
@pytest.mark.parametrize("version", [1, 2])
def test_random_logs_give_same_results_events_and_rows_as_released_code(released, version):
    seen = sum((compare(released, seed, version, 500) for seed in range(3)), Counter())
    assert seen["WaiterPromoted"] > 100
    assert all(seen[each] for each in ("postponed", "BookingCancelled", "BookingMoved", "BookingReleased"))


@pytest.mark.system
def test_waitlist_in_space_with_more_seats_than_search_limit_matches_released_code(released):
    assert compare(released, 0, 2, 300, seats=130)["WaiterPromoted"]


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(3, 43))
def test_long_random_logs_give_same_results_as_released_code(released, seed):
    compare(released, seed, 1 + seed % 2, 1_000)
