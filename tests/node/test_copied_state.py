"""A member that has installed a snapshot does not count with its source against a third member."""

import pytest

from deskraft.node.raft import core as core_module
from deskraft.node.raft import messages as m
from deskraft.node.storage import copy_marks
from scripts.tools.members.harness import Table, register
from tests.node.support.stepped_clusters import CHECK_EVERY, corrupt_row, table_with_frequent_checks


@pytest.fixture(autouse=True)
def short_log(monkeypatch):
    monkeypatch.setattr(core_module, "TRIM_BEHIND_ENTRIES", 1)
    monkeypatch.setattr(core_module, "CHECKPOINT_EVERY", CHECK_EVERY)


def compare(table: Table) -> None:
    """Write up to the next comparison, and let the members exchange its results."""
    leader = table.elect()
    for index in range(leader.applied_index, (leader.applied_index // CHECK_EVERY + 1) * CHECK_EVERY):
        table.nodes[leader.node_id].execute(200 + index, register(f"user{index}"))
        table.run(0.02)
    table.run(0.5)


def copy(table: Table, source: str, *targets: str) -> None:
    """Restart the crashed targets when only the source's snapshot can bring them up to date."""
    table.elect(source)
    compare(table)
    compare(table)
    table.nodes[source].snapshot()
    for target in targets:
        table.restart(target)
    assert table.run(5.0, table.agreed)
    assert all(table.nodes[target].installs for target in targets)
    table.run(0.5)


def assert_tie(table: Table, sides: str) -> None:
    assert [node.failed for node in table.nodes.values() if node.failed] == []
    assert {core.alarm.partition("majority: ")[2] for core in table.cores()} == {sides}


@pytest.mark.parametrize("restarted", [[], ["n3"], ["n1", "n2", "n3"]])
def test_corrupt_leader_and_its_copy_do_not_stop_the_healthy_member(restarted, monkeypatch):
    table = table_with_frequent_checks(3, monkeypatch)
    table.crash("n3")
    corrupt_row(table.core("n1"))
    copy(table, "n1", "n3")
    for _ in range(2):
        for node_id in restarted:
            table.nodes[node_id].snapshot()
            table.crash(node_id)
            table.restart(node_id)
        compare(table)
        assert_tie(table, "n1 and n3 (a copy of n1) against n2")


@pytest.mark.slow
def test_copy_of_a_wrong_digest_does_not_stop_the_healthy_member(monkeypatch):
    table = table_with_frequent_checks(3, monkeypatch)
    table.crash("n3")
    compare(table)
    compare(table)
    table.core("n1").state.digest = bytes(16)
    table.nodes["n1"].snapshot()
    table.restart("n3")
    table.run(2.0)
    for number in range(CHECK_EVERY):
        table.execute("n1", 900 + number, register(f"late{number}"))
    table.run(0.5)
    assert_tie(table, "n1 and n3 (a copy of n1) against n2")
    assert table.core("n2").digests.alarm


@pytest.mark.slow
def test_copy_shares_the_alarm_before_its_first_comparison(monkeypatch):
    table = table_with_frequent_checks(3, monkeypatch)
    table.crash("n3")
    corrupt_row(table.core("n1"))
    copy(table, "n1", "n3")
    assert table.core("n3").consistency.hashes.newest == (0, b"")
    assert_tie(table, "n1 against n2")


@pytest.mark.slow
def test_healthy_leader_and_its_copy_tie_with_a_corrupt_member(monkeypatch):
    table = table_with_frequent_checks(3, monkeypatch)
    table.crash("n3")
    corrupt_row(table.core("n2"))
    copy(table, "n1", "n3")
    compare(table)
    assert_tie(table, "n1 and n3 (a copy of n1) against n2")


@pytest.mark.system
@pytest.mark.parametrize(("second_source", "sources"), [("n1", "n1"), ("n4", "n1, n4")])
def test_two_copies_or_a_chain_of_copies_do_not_stop_two_healthy_members(second_source, sources, monkeypatch):
    table = table_with_frequent_checks(5, monkeypatch)
    table.crash("n4")
    table.crash("n5")
    corrupt_row(table.core("n1"))
    copy(table, "n1", "n4")
    copy(table, second_source, "n5")
    compare(table)
    assert_tie(table, f"n1 and n4 (a copy of n1) and n5 (a copy of {sources}) against n2 and n3")


@pytest.mark.system
def test_three_healthy_members_stop_a_corrupt_member_and_its_copy(monkeypatch):
    table = table_with_frequent_checks(5, monkeypatch)
    table.crash("n4")
    table.crash("n5")
    corrupt_row(table.core("n1"))
    copy(table, "n1", "n4")
    copy(table, "n2", "n5")
    compare(table)
    assert {core.node_id: core.alarm for core in table.cores()} == {"n2": "", "n3": "", "n5": ""}


@pytest.mark.slow
def test_copy_that_has_agreed_with_another_member_counts_also_after_a_restart(monkeypatch):
    table = table_with_frequent_checks(3, monkeypatch)
    table.crash("n3")
    copy(table, "n1", "n3")
    assert copy_marks.sources(table.nodes["n3"].disk) == ("n1",)
    compare(table)
    table.crash("n2")  # The restarted member must not be confirmed a second time.
    table.crash("n3")
    assert table.restart("n3").consistency.sources == ()
    table.restart("n2")
    table.elect()
    corrupt_row(table.core("n2"))
    compare(table)
    assert {core.node_id: core.alarm for core in table.cores()} == {"n1": "", "n3": ""}


@pytest.mark.slow
def test_copies_of_one_source_are_confirmed_when_all_members_agree(monkeypatch):
    table = table_with_frequent_checks(3, monkeypatch)
    table.crash("n3")
    copy(table, "n1", "n3")
    table.crash("n2")
    copy(table, "n1", "n2")
    assert [core.consistency.sources for core in table.cores()] == [(), ("n1",), ("n1",)]
    assert not any(core.alarm for core in table.cores())
    compare(table)
    assert [core.consistency.sources for core in table.cores()] == [(), (), ()]


@pytest.mark.parametrize("version", [1, 7, 8])
def test_sources_and_health_report_are_sent_at_every_cluster_version(version):
    for message in (
        m.Heartbeat(1, False, 0, 0, 0, b"", sources=("n1",)),
        m.Heartbeat(1, False, 0, 0, 0, b"", report=m.HealthReport(("n1",), 0.1)),
        m.SnapshotOffer(1, "", 0, 0, ("n1",)),
    ):
        assert m.decode(m.encode(message, version)) == message
