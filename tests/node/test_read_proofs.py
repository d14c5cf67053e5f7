"""Tests of which messages confirm leadership for a linearizable read: only those of a voter, sent from its registered disk."""

import pytest
from msgspec.structs import replace

from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import Change
from scripts.tools.members.harness import Table


def responds_at_once(table: Table, requester: str, version: int = 2) -> bool:
    question = m.encode(m.ReadRequest(7, table.core("n1").guard.term), version)
    table.deliver((requester, "n1", m.decode(question)))
    return bool(table.take(m.ReadAnswer))


def test_follower_read_request_does_not_confirm_leadership_under_rules_version_1() -> None:
    table = Table()
    table.bootstrapped("n1")
    assert responds_at_once(table, "n2")
    assert not responds_at_once(table, "n2", version=1)


def test_read_request_confirms_leadership_only_if_sender_is_voter_in_newest_config() -> None:
    table = Table()
    leader = table.bootstrapped("n1")
    leader.change(1, Change("remove", "n2"))
    assert leader.journal.membership.index > leader.guard.commit_index
    assert not responds_at_once(table, "n2")
    assert responds_at_once(table, "n3")


def test_member_with_unregistered_disk_cannot_confirm_leadership_for_read() -> None:
    """The confirmation does not count even after the registered disk reconnects, because that disk may have voted in a later term."""
    table = Table()
    leader = table.bootstrapped("n1")
    right = leader.introductions["n2"]
    table.hold = lambda _a, _b, message: isinstance(message, m.ReadProbe)
    leader.introduced("n2", replace(right, incarnation="another disk"))
    leader.read(1)
    assert not responds_at_once(table, "n2")
    table.run(0.02)
    leader.receive("n2", m.ReadProof(leader.guard.term, leader.leader_reads.rounds))
    leader.introduced("n2", right)
    assert not table.run(0.3, lambda: 1 in table.nodes["n1"].reads)


@pytest.mark.parametrize("reader", ["n1", "n2"])
def test_read_needs_only_one_raft_loop_iteration_in_whole_cluster(reader: str) -> None:
    table = Table()
    table.bootstrapped("n1")
    table.core(reader).read(1)
    table.nodes[reader].turn()
    while table.wire:
        a, b, message = table.wire.pop(0)
        node = table.nodes[b]
        assert node.pipeline is not None
        node.pipeline.receive(a, m.encode(message))
        assert not node.turn_due
    assert 1 in table.nodes[reader].reads


def test_follower_confirms_leadership_only_after_new_term_is_synced() -> None:
    table = Table()
    term = table.bootstrapped("n1").guard.term
    node = table.nodes["n2"]
    assert node.pipeline is not None
    node.alive.guard.on_term_notice("n3", m.TermNotice(term + 1))
    node.pipeline.receive("n3", m.encode(m.ReadProbe(term + 1, 1)))
    assert not table.take(m.ReadProof)
    node.sync()
    assert table.take(m.ReadProof)
