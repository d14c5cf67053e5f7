"""Members compare state checksums to detect a row that changed without a log entry, and the diverged member stops."""

import pytest
from msgspec.structs import replace

from deskraft.node.config.cluster_file import DEFAULT_SNAPSHOT_EVERY_ENTRIES
from deskraft.node.raft import consistency_check
from deskraft.node.raft.consistency_check import (
    CHECK_EVERY_ENTRIES,
    SMALL_ROWS,
    entries_between,
)
from deskraft.statemachine.state import State
from scripts.tools.members.harness import Table, register
from tests.node.support.stepped_clusters import CHECK_EVERY, corrupt_row, table_with_frequent_checks


def register_some(table: Table, through: str, first: int = 0) -> None:
    for number in range(first, first + CHECK_EVERY):
        table.nodes[through].execute(200 + number, register(f"user{number}"), 5.0)
        table.run(0.3)
    table.run(1.0)


@pytest.mark.parametrize(("members", "wrong"), [(3, ["n3"]), (3, ["n1"]), (5, ["n2", "n5"])])
def test_member_with_corrupted_row_stops(
    members: int, wrong: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The diverged member, leader or not, stops at the next checksum comparison, although its log digest matches. The others
    continue without an alarm.
    """
    table = table_with_frequent_checks(members, monkeypatch)
    for number, node_id in enumerate(wrong):
        corrupt_row(table.core(node_id), f"changed {number}")
    right = [node_id for node_id in table.ids if node_id not in wrong]
    assert len({core.state.digest for core in table.cores()}) == 1
    register_some(table, right[0])
    for node_id in wrong:
        assert "differs from a majority's" in table.nodes[node_id].failed
    assert [core.node_id for core in table.cores()] == right
    assert not any(core.alarm for core in table.cores())
    assert table.run(10.0, lambda: table.leader() is not None)
    assert table.execute(right[0], 900, register("later")).ok


@pytest.mark.slow
def test_corrupted_row_is_detected_in_idle_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    """The applied index of an idle cluster does not advance, so members periodically compare their states at the same index."""
    monkeypatch.setattr(consistency_check, "CHECK_AT_REST_SECONDS", 5.0)
    table = Table(3)
    table.bootstrapped("n1")
    table.run(7.0)
    index = table.core("n1").applied_index
    assert {core.consistency.hashes.newest for core in table.cores()} == {
        (index, table.core("n1").state.checksum())
    }
    corrupt_row(table.core("n2"))
    table.run(6.0)
    assert "differs from a majority's" in table.nodes["n2"].failed
    assert table.core("n1").applied_index == index


@pytest.mark.slow
def test_no_member_stops_without_majority_checksum(monkeypatch: pytest.MonkeyPatch) -> None:
    """If all three states differ, any of them may be correct, so every member raises an alarm and none stops."""
    table = table_with_frequent_checks(3, monkeypatch)
    for number, core in enumerate(table.cores()):
        corrupt_row(core, f"changed {number}")
    register_some(table, "n1")
    assert len(table.cores()) == 3
    assert all("disagree about the state" in core.alarm for core in table.cores())


@pytest.mark.slow
def test_restarted_member_takes_part_in_next_state_comparison(monkeypatch: pytest.MonkeyPatch) -> None:
    """Corruption on a restarted member is detected at the next comparison index that all members share."""
    table = table_with_frequent_checks(3, monkeypatch)
    table.crash("n3")
    register_some(table, "n1")
    table.restart("n3")
    assert table.run(5.0, table.agreed)
    corrupt_row(table.core("n3"))
    register_some(table, "n1", CHECK_EVERY)
    assert "differs from a majority's" in table.nodes["n3"].failed


def test_state_comparisons_are_skipped_while_previous_checksum_is_still_running(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Only one frozen view exists at a time, which bounds memory. Its checksum is recorded for the index at which it was taken."""
    table = table_with_frequent_checks(3, monkeypatch)
    core = table.core("n2")
    checks = core.consistency
    checks.applied(CHECK_EVERY)
    view = checks.take_view()
    assert view is not None
    checks.applied(2 * CHECK_EVERY)
    assert checks.take_view() is None
    checks.walked(view.checksum())
    assert checks.hashes.newest == (CHECK_EVERY, view.checksum())
    checks.applied(3 * CHECK_EVERY)
    assert checks.take_view() is not None


@pytest.mark.system
def test_single_member_computes_no_state_checksums(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(consistency_check, "CHECK_AT_REST_SECONDS", 3.0)
    table = Table(1)
    core = table.bootstrapped("n1")
    core.consistency.applied(CHECK_EVERY_ENTRIES)
    table.run(4.0)
    assert core.consistency.hashes.newest == (0, b"")


def test_interval_between_state_checksum_comparisons_doubles_as_state_grows() -> None:
    """Intervals grow by powers of two, so members whose state sizes differ still share the indexes of the longer interval."""
    state = State()
    assert entries_between(state) == CHECK_EVERY_ENTRIES
    for rows, expected in ((1, 2), (2, 4), (3, 4), (4, 8), (127, 128)):
        state.bookings.by_id = range(rows * SMALL_ROWS)  # type: ignore[assignment]  # Only `len()` is used.
        assert entries_between(state) == expected * CHECK_EVERY_ENTRIES
    assert entries_between(state) < DEFAULT_SNAPSHOT_EVERY_ENTRIES


def test_checksum_from_replaced_disk_does_not_count_towards_majority(monkeypatch: pytest.MonkeyPatch) -> None:
    """After a diverged member's disk is replaced, its old checksum must not form a majority with another member's identical wrong checksum."""
    table = table_with_frequent_checks(3, monkeypatch)
    core = table.core("n1")
    hashes = core.consistency.hashes
    hashes.record("n3", CHECK_EVERY, b"wrong")
    core.introduced("n3", replace(core.introductions["n3"], incarnation="another disk"))
    hashes.record("n2", CHECK_EVERY, b"wrong")
    hashes.reached(CHECK_EVERY, b"right")
    assert core.alarm == ""


@pytest.mark.slow
def test_state_hashing_speeds_up_as_next_checksum_comparison_nears() -> None:
    table = Table(1)
    core = table.bootstrapped("n1")
    for number in range(consistency_check.SHORT_WALK_ROWS):
        table.nodes["n1"].execute(200 + number, register(f"user{number}", "x" * 200), 5.0)
        if number % 32 == 0:  # Flush regularly, because the simulated cluster's journal segments are small.
            table.run(0.05)
    table.run(1.0)
    view = core.state.freeze()
    *early, early_hash = core.consistency.steps(view)
    core.state.index += CHECK_EVERY_ENTRIES // 2
    *late, late_hash = core.consistency.steps(view)
    assert early_hash == late_hash == view.checksum()
    assert len(early) > 4 * len(late) > 0
