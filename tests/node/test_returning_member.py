"""Tests that a member that returns after an outage loads only its own snapshot, unless a second one is cheaper than the log."""

from itertools import count

import pytest

from deskraft.node import snapshot_transfer
from deskraft.node.pipeline import Pipeline
from deskraft.node.raft import core as core_module
from deskraft.node.raft.membership import Change
from scripts.tools.members.harness import Table, register

_NUMBERS = count(100)


def write(table: Table, commands: int, padding: str = "") -> None:
    """Register users. A padded command is refused, so it grows the log but hardly the snapshot."""
    for _ in range(commands):
        number = next(_NUMBERS)
        table.execute("n1", number, register(f"user{number}", padding))


def snapshot(table: Table, *node_ids: str) -> None:
    table.run(0.2)
    for node_id in node_ids:
        table.nodes[node_id].snapshot()


@pytest.fixture
def table(monkeypatch: pytest.MonkeyPatch) -> Table:
    """Return a cluster whose member n3 has just crashed."""
    monkeypatch.setattr(core_module, "TRIM_BEHIND_ENTRIES", 3)
    monkeypatch.setattr(snapshot_transfer, "MIN_SPARED_SNAPSHOT_BYTES", 0)
    table = Table()
    table.bootstrapped("n1")
    write(table, 80)
    snapshot(table, "n1", "n2", "n3")
    table.run(1.1)  # The size of the snapshot is measured once a second.
    table.crash("n3")
    return table


def loads_on_return(table: Table) -> int:
    """Restart n3, and return how many snapshots it loads until it has caught up."""
    assert table.restart("n3").applied_index > 80, "the member loads its own snapshot"
    assert table.run(20.0, table.agreed)
    return 1 + table.nodes["n3"].installs


def entries_in_memory(table: Table) -> int:
    return max(len(table.core(node_id).journal) for node_id in ("n1", "n2"))


@pytest.mark.parametrize("snapshots", [1, 3])
@pytest.mark.parametrize("leader_id", ["n1", "n2"])
def test_member_loads_one_snapshot_and_the_log_is_then_trimmed(
    table: Table, snapshots: int, leader_id: str
) -> None:
    for _ in range(snapshots):
        write(table, 10)
        snapshot(table, "n1", "n2")
    if leader_id != "n1":
        table.elect(leader_id)
    assert loads_on_return(table) == 1
    table.run(0.5)
    assert entries_in_memory(table) < 10


@pytest.mark.slow
def test_gap_larger_than_the_snapshot_is_not_retained(table: Table) -> None:
    write(table, 10)
    snapshot(table, "n1", "n2")
    write(table, 10, "x" * 10_000)
    snapshot(table, "n1", "n2")
    assert entries_in_memory(table) < 10
    assert loads_on_return(table) == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "value"),
    [("MIN_SPARED_SNAPSHOT_BYTES", 1 << 20), ("MAX_HELD_ENTRIES", 5), ("MAX_HELD_BYTES", 100)],
)
def test_gap_beyond_a_limit_is_not_retained(
    table: Table, monkeypatch: pytest.MonkeyPatch, limit: str, value: int
) -> None:
    monkeypatch.setattr(snapshot_transfer, limit, value)
    write(table, 10)
    snapshot(table, "n1", "n2")
    assert entries_in_memory(table) < 10
    assert loads_on_return(table) == 2


@pytest.mark.slow
def test_removing_the_absent_member_releases_its_entries(table: Table) -> None:
    write(table, 10)
    snapshot(table, "n1", "n2")
    assert entries_in_memory(table) > 10
    table.change("n1", Change("remove", "n3"))
    table.run(0.5)
    assert entries_in_memory(table) < 10


@pytest.mark.slow
def test_purge_of_erased_data_drops_the_retained_entries(table: Table) -> None:
    write(table, 10)
    table.run(0.2)
    for node_id in ("n1", "n2"):
        Pipeline.snapshot(table.nodes[node_id].pipeline, purge=True)
    table.run(0.5)
    assert entries_in_memory(table) < 10
    assert loads_on_return(table) == 2
