"""When two voters form a majority, a follower commits the entries that it acknowledges, and reads stay linearizable.

See guard G14 in docs/internals/consensus.md.
"""

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import Change
from scripts.tools.members.harness import Table, register


def hold_acknowledgements(table: Table) -> None:
    table.hold = lambda _a, _b, message: isinstance(message, m.AppendAnswer)


def completes_without_acknowledgements(table: Table, node_id: str) -> bool:
    hold_acknowledgements(table)
    node = table.nodes[node_id]
    assert node.execute(50, register("ann"))
    return table.run(0.2, lambda: 50 in node.answers)


@pytest.mark.parametrize(("members", "version", "expected"), [(3, 2, True), (3, 1, False), (5, 2, False)])
def test_follower_commits_before_leader_only_with_3_voters_and_rules_version_2(
    members: int, version: int, expected: bool
) -> None:
    table = Table(members, version=version)
    table.bootstrapped("n1")
    assert expected == completes_without_acknowledgements(table, "n2")


def test_write_on_follower_takes_one_round_trip() -> None:
    table = Table()
    table.bootstrapped("n1")
    table.latency_seconds, began = 0.1, table.now
    assert table.execute("n2", 50, register("ann")).ok
    assert table.now - began <= 1.3 * 0.2


def test_learner_does_not_commit_before_leader() -> None:
    table = Table()
    table.maintains_links = True
    table.bootstrapped("n1")
    assert table.change("n1", Change("add", "n4", "n4:7000", "n4:8000")).code == ""
    table.join("n4", "n1", wants_vote=False)
    table.run(1.0)
    assert table.execute("n4", 40, register("bob")).ok
    assert not completes_without_acknowledgements(table, "n4")


def test_follower_does_not_commit_early_during_membership_change() -> None:
    table = Table()
    leader = table.bootstrapped("n1")
    hold_acknowledgements(table)
    leader.change(1, Change("remove", "n3"))
    assert not completes_without_acknowledgements(table, "n2")
    assert table.core("n2").guard.commit_index < leader.journal.membership.index


def test_follower_does_not_commit_entry_before_disk_sync() -> None:
    table = Table()
    before = table.bootstrapped("n1").applied_index
    table.nodes["n2"].disk_waits = True
    assert not completes_without_acknowledgements(table, "n2")
    follower = table.core("n2")
    assert (before, before + 1) == (follower.guard.commit_index, follower.journal.last_index)
    table.nodes["n2"].sync()
    assert before + 1 == follower.guard.commit_index


def test_follower_does_not_commit_earlier_term_entry_by_replica_count() -> None:
    """Figure 8 of the Raft paper: a later leader may still overwrite the entry."""
    table = Table()
    leader = table.bootstrapped("n1")
    term, index = leader.guard.term, leader.journal.last_index
    entry = (b"\x01", index + 1, term)
    table.deliver(("n3", "n2", m.AppendEntries(term + 1, 1, index, index, term, [entry])))
    follower = table.core("n2")
    assert (index, index + 1) == (follower.guard.commit_index, follower.journal.last_index)


@pytest.mark.parametrize("reader", ["n1", "n3"])
def test_read_sees_entry_committed_only_on_a_follower(reader: str) -> None:
    table = Table()
    table.bootstrapped("n1")
    table.hold = lambda _a, b, message: (
        isinstance(message, m.AppendAnswer) or (b == "n3" and isinstance(message, m.AppendEntries))
    )
    assert table.execute("n2", 50, register("ann")).ok
    table.core(reader).read(1)
    assert not table.run(0.1, lambda: 1 in table.nodes[reader].reads), "a stale read"
    table.hold = lambda _a, _b, _message: False
    assert table.run(1.0, lambda: 1 in table.nodes[reader].reads)
    assert "ann" in table.core(reader).state.accounts.users


def test_read_does_not_wait_for_entries_lost_with_crashed_leader() -> None:
    table = Table()
    leader = table.bootstrapped("n1")
    table.hold = lambda _a, _b, message: isinstance(message, m.AppendEntries) and bool(message.entries)
    for number in range(4):
        assert table.nodes["n1"].execute(50 + number, register(f"user{number}"))
        table.run(0.02)
    table.core("n2").read(1)
    table.run(0.02)
    table.crash("n1")
    table.hold = lambda _a, _b, _message: False
    assert table.run(2.0, lambda: 1 in table.nodes["n2"].reads)
    assert table.core("n2").applied_index < leader.journal.last_index


def test_entry_needs_one_append_and_one_ack_per_follower() -> None:
    table = Table()
    table.bootstrapped("n1")
    table.log.clear()
    assert table.execute("n1", 50, register("ann")).ok
    kinds = [type(message) for *_, message in table.log if not isinstance(message, m.Heartbeat)]
    assert [m.AppendEntries] * 2 + [m.AppendAnswer] * 2 == kinds
    assert table.agreed()


def test_follower_processes_each_entry_in_one_raft_loop_iteration() -> None:
    table = Table()
    table.bootstrapped("n1")
    table.nodes["n1"].execute(50, register("ann"))
    table.nodes["n1"].turn()
    node = table.nodes["n2"]
    assert node.pipeline is not None
    for _, _, message in table.take(m.AppendEntries, b="n2"):
        node.pipeline.receive("n1", m.encode(message))
    assert (len(node.unsynced), node.turn_due) == (1, False)
    node.sync()
    assert node.turn_due


@pytest.mark.slow
def test_read_during_fourth_voter_promotion_sees_follower_commit():
    table = Table()
    table.maintains_links = True
    leader = table.bootstrapped("n1")
    assert table.change("n1", Change("add", "n4", "n4:7000", "n4:8000")).code == ""
    table.join("n4", "n1", wants_vote=False)
    table.run(1.0)
    table.hold = lambda _a, _b, message: isinstance(message, m.AppendAnswer)
    assert table.execute("n2", 50, register("ann")).ok
    leader.change(1, Change("promote", "n4"))
    assert leader.journal.membership.configuration.majority == 3
    leader.read(1)
    table.run(0.1)
    assert 1 not in table.nodes["n1"].reads or "ann" in leader.state.accounts.users, "a stale read"


def test_catching_up_lagging_follower_does_not_lower_read_index():
    table = Table()
    leader = table.bootstrapped("n1")
    table.crash("n3")
    for number in range(3):
        assert table.execute("n1", 10 + number, register(f"user{number}")).ok
    leader.journal.message_bytes = leader.guard.window_bytes = 1  # Split the backlog into several messages.
    table.hold = lambda a, _b, message: isinstance(message, m.AppendAnswer) and (a == "n2" or message.success)
    assert table.execute("n2", 50, register("ann")).ok
    table.restart("n3")
    table.run(0.3)
    leader.read(1)
    table.run(0.1)
    assert 1 not in table.nodes["n1"].reads or "ann" in leader.state.accounts.users, "a stale read"
