"""Tests of which messages confirm leadership for a linearizable read: only those of a voter, sent from its registered disk."""

from __future__ import annotations

from collections import Counter

import pytest
from msgspec.structs import replace

from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import Change
from deskraft.node.raft.read_index import OVERLAP_SECONDS, RESEND_SECONDS, SURVEY_SECONDS
from scripts.tools.members.harness import Table, register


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


def read_on(table: Table, node_id: str, token: int) -> list[str]:
    """Start a read without letting time pass, and return the voters that the leader probed for it."""
    sent = len(table.log)
    table.core(node_id).read(token)
    table.nodes[node_id].pipeline.request_read_index()
    table.flow()
    return [peer_id for _, _, peer_id, message in table.log[sent:] if isinstance(message, m.ReadProbe)]


def surveyed_five() -> Table:
    table = Table(5)
    table.bootstrapped("n1")
    table.run(SURVEY_SECONDS)
    assert len(read_on(table, "n1", 0)) == 4
    return table


@pytest.mark.parametrize(("reader", "probes"), [("n1", 3), ("n2", 2), ("n5", 2)])
@pytest.mark.parametrize("hung", ["n3", "n4"])
def test_round_probes_one_spare_voter_so_that_a_hung_one_delays_no_read(reader, probes, hung) -> None:
    table = surveyed_five()
    table.isolate(hung)
    assert len(read_on(table, reader, 1)) == probes
    assert 1 in table.nodes[reader].reads


def test_round_probes_the_voters_that_confirmed_the_survey_first() -> None:
    table = surveyed_five()
    table.run(SURVEY_SECONDS)
    table.hold = lambda a, _b, message: a == "n2" and isinstance(message, m.ReadProof)
    read_on(table, "n1", 1)
    table.deliver(table.held.pop())
    assert read_on(table, "n1", 2) == ["n3", "n4", "n5"]


def test_read_completes_when_all_probed_voters_hang() -> None:
    table = surveyed_five()
    table.isolate("n3", "n4")
    assert read_on(table, "n2", 1) == ["n3", "n4"]
    assert table.run(2 * RESEND_SECONDS, lambda: 1 in table.nodes["n2"].reads)


def test_request_of_a_follower_and_one_other_proof_confirm_its_read_among_five() -> None:
    table = surveyed_five()
    table.hold = lambda _a, _b, message: isinstance(message, m.ReadProbe)
    read_on(table, "n2", 1)
    leader = table.core("n1")
    for peer_id, is_served in (("n2", False), ("n3", True)):
        table.deliver((peer_id, "n1", m.ReadProof(leader.guard.term, leader.leader_reads.rounds)))
        table.flow()
        assert (1 in table.nodes["n2"].reads) == is_served


@pytest.mark.parametrize("other_read", ["earlier round", "same round, before", "same round, after"])
def test_request_of_a_follower_confirms_no_other_read(other_read: str) -> None:
    """The request may have been sent before that read began, and the follower may have voted since."""
    table = surveyed_five()
    leader = table.core("n1")
    term, reads, indexes = leader.guard.term, leader.leader_reads, []
    steps = [
        lambda now: reads.request(indexes.append, True, now),
        lambda now: reads.on_request("n2", m.ReadRequest(7, term), True, now),
    ]
    if other_read != "earlier round":
        reads.request(lambda _: None, True, table.now)  # The reads that follow wait for the next round.
    for step in steps[:: -1 if other_read == "same round, after" else 1]:
        step(table.now)
    reads.tick(table.now + 2 * OVERLAP_SECONDS)
    assert not reads.is_backed_up
    if other_read != "earlier round":
        for peer_id in ("n4", "n5"):
            leader.receive(peer_id, m.ReadProof(term, reads.rounds - 1))
    leader.receive("n3", m.ReadProof(term, reads.rounds))
    assert not indexes
    leader.receive("n4", m.ReadProof(term, reads.rounds))
    assert indexes


@pytest.mark.parametrize("fault", ["earlier term", "later term", "another disk"])
def test_request_from_another_term_or_disk_confirms_nothing_among_five(fault: str) -> None:
    table = surveyed_five()
    leader = table.core("n1")
    term, right = leader.guard.term, leader.introductions["n2"]
    if fault == "another disk":
        leader.introduced("n2", replace(right, incarnation="another disk"))
    leader.receive("n2", m.ReadRequest(7, term + {"earlier term": -1, "later term": 1}.get(fault, 0)))
    leader.introduced("n2", right)
    leader.receive("n3", m.ReadProof(term, leader.leader_reads.rounds))
    assert leader.leader_reads.is_under_way


def turns_until_quiet(table: Table) -> Counter[str]:
    """Deliver all messages, and return the turns that each member asked for."""
    turns: Counter[str] = Counter()
    while table.wire:
        sender, receiver, message = table.wire.pop(0)
        node = table.nodes[receiver]
        node.pipeline.receive(sender, m.encode(message))
        node.sync()
        if node.turn_due:
            turns[receiver] += 1
            node.turn()
    return turns


@pytest.mark.parametrize("reader", ["n1", "n2"])
def test_read_among_five_takes_no_turn(reader: str) -> None:
    table = surveyed_five()
    table.core(reader).read(1)
    table.nodes[reader].pipeline.request_read_index()
    assert not table.nodes[reader].turn_due
    assert not turns_until_quiet(table)
    assert 1 in table.nodes[reader].reads


def test_entry_among_five_takes_one_turn_on_each_member_after_its_proposal() -> None:
    table = surveyed_five()
    table.nodes["n1"].execute(50, register("ann"))
    table.nodes["n1"].turn()
    assert turns_until_quiet(table) == dict.fromkeys(table.ids, 1)
    assert {core.applied_index for core in table.cores()} == {table.core("n1").journal.last_index}
