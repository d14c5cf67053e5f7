"""Whose word proves leadership for a read: a voter's, from the disk that the configuration names."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import Change
from scripts.tools.members.harness import Table, real_clock_afterwards

__all__ = ["real_clock_afterwards"]


def responds_at_once(table: Table, requester: str, version: int = 2) -> bool:
    question = m.encode(m.ReadRequest(7, table.core("n1").guard.term), version)
    table.deliver((requester, "n1", m.decode(question)))
    return bool(table.take(m.ReadAnswer))


def test_a_question_of_version_1_is_no_proof() -> None:
    table = Table()
    table.bootstrapped("n1")
    assert responds_at_once(table, "n2")
    assert not responds_at_once(table, "n2", version=1)


def test_a_question_counts_by_the_newest_configuration() -> None:
    table = Table()
    leader = table.bootstrapped("n1")
    leader.change(1, Change("remove", "n2"))
    assert leader.journal.membership.index > leader.guard.commit_index
    assert not responds_at_once(table, "n2")
    assert responds_at_once(table, "n3")


def test_the_word_of_another_disk_never_counts() -> None:
    """Nor later, when the right disk is back: that one may have voted in a later term."""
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
def test_a_read_takes_one_turn_in_the_whole_cluster(reader: str) -> None:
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


def test_a_proof_that_takes_no_turn_still_waits_for_the_disk() -> None:
    table = Table()
    term = table.bootstrapped("n1").guard.term
    node = table.nodes["n2"]
    assert node.pipeline is not None
    node.alive.guard.on_term_notice("n3", m.TermNotice(term + 1))
    node.pipeline.receive("n3", m.encode(m.ReadProbe(term + 1, 1)))
    assert not table.take(m.ReadProof)
    node.sync()
    assert table.take(m.ReadProof)
