"""Tests of pre-votes among distant members: which late grants count, and that they never depose a healthy leader."""

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft.election import ELECTION_SECONDS, GRANT_SECONDS
from scripts.tools.members.harness import Table, register
from scripts.tools.members.stepped_cluster import STEP_SECONDS
from scripts.tools.planted_defects.cluster_defects import late_pre_votes_ignored

ONE_WAY_SECONDS = 0.15


def next_round(table: Table) -> m.PreVote:
    """Run only n1 until it requests pre-votes, and return its request, which is not delivered."""
    for _ in range(300):
        table.now += STEP_SECONDS
        table.nodes["n1"].turn()
        if requests := table.take(m.PreVote, "n1"):
            return requests[0].message
    raise AssertionError("n1 requested no pre-votes")


def answer(table: Table, voter_id: str, request: m.PreVote, *, granted: bool = True) -> None:
    table.deliver((voter_id, "n1", m.PreVoteAnswer(request.term - 1, request.round, granted)))


def campaigns(table: Table) -> int:
    return table.core("n1").elections.started


def test_grants_of_different_rounds_add_up() -> None:
    table = Table(5)
    first, second, _ = (next_round(table) for _ in range(3))
    answer(table, "n2", first)
    next_round(table)
    assert campaigns(table) == 0
    answer(table, "n3", second)
    assert campaigns(table) == 1


@pytest.mark.parametrize("arrives_in_time", [True, False])
def test_grant_expires_a_second_after_its_request(arrives_in_time: bool) -> None:
    table = Table(5)
    old = next_round(table)
    expires_at = table.now + GRANT_SECONDS
    if arrives_in_time:
        answer(table, "n2", old)
    while table.now <= expires_at:
        new = next_round(table)
    if not arrives_in_time:
        answer(table, "n2", old)
    answer(table, "n3", new)
    assert campaigns(table) == 0
    answer(table, "n2", new)
    assert campaigns(table) == 1


def test_refusal_takes_back_that_voters_grant() -> None:
    table = Table(5)
    first, second = next_round(table), next_round(table)
    answer(table, "n2", first)
    answer(table, "n2", second, granted=False)
    answer(table, "n3", second)
    assert campaigns(table) == 0
    answer(table, "n5", second, granted=False)
    answer(table, "n4", first)
    assert campaigns(table) == 1


def test_grant_counts_only_in_its_term() -> None:
    """Otherwise a grant for term 1 would start a campaign for term 2, against the member that is winning term 1."""
    table = Table(5)
    old = next_round(table)
    answer(table, "n2", old)
    table.deliver(("n5", "n1", m.TermNotice(old.term)))
    answer(table, "n3", old)
    answer(table, "n4", next_round(table))
    assert campaigns(table) == 0


def test_vote_for_another_candidate_withdraws_own_pre_vote() -> None:
    table = Table()
    table.deliver(("n2", "n1", m.TermNotice(1)))
    request = next_round(table)
    table.deliver(("n3", "n1", m.RequestVote(1, 1, 0)))
    assert table.take(m.Vote, "n1", "n3")
    answer(table, "n2", request)
    assert campaigns(table) == 0


@pytest.mark.parametrize("release", ["timeout", "broken link"])
def test_voter_gives_its_candidate_time_to_win(release: str) -> None:
    """The voter neither stands nor grants a rival's pre-vote, but its own candidate may try again."""
    table = Table()
    next_round(table)
    table.deliver(("n3", "n1", m.RequestVote(1, 1, 0)))
    voted_at = table.now

    def grants(candidate_id: str) -> bool:
        table.deliver((candidate_id, "n1", m.PreVote(2, 1, 1, 0)))
        return table.take(m.PreVoteAnswer, "n1")[0].message.granted

    assert grants("n3")
    assert not grants("n2")
    if release == "broken link":
        table.break_links("n3")
    next_round(table)
    assert (table.now >= voted_at + ELECTION_SECONDS[1]) == (release == "timeout")
    assert grants("n2")


def test_grant_from_before_the_leaders_last_message_does_not_count() -> None:
    table = Table()
    leader = table.bootstrapped("n2")
    old = next_round(table)
    table.deliver(("n2", "n1", m.Heartbeat(leader.guard.term, True, 0, 1, 0, b"")))
    next_round(table)
    answer(table, "n3", old)
    assert table.core("n1").guard.term == leader.guard.term


@pytest.mark.parametrize("members", [3, 5])
@pytest.mark.parametrize("longer_log", [None, "n1", "n2"])
def test_distant_survivors_elect_a_leader_in_one_term(members: int, longer_log: str | None) -> None:
    table = Table(members)
    leader = table.bootstrapped("n3")
    term = leader.guard.term
    table.cut(*(("n3", other) for other in table.followers(leader) if other != longer_log))
    leader.guard.engine.propose(b"junk")
    table.run(0.05)
    table.latency_seconds = ONE_WAY_SECONDS
    for node_id in table.ids[2 : 2 + members // 2]:
        table.crash(node_id)
    assert table.run(2.0, lambda: (new := table.leader()) is not None and new.own_term_applied())
    assert {core.guard.term for core in table.cores()} == {term + 1}


def test_member_stops_yielding_to_a_rival_that_receives_nothing() -> None:
    """The old leader outranks the others, and asks for pre-votes forever."""
    table = Table()
    old = table.bootstrapped("n3")
    table.latency_seconds = ONE_WAY_SECONDS
    table.cut(("n1", "n3"), ("n2", "n3"))
    assert table.run(6.0, lambda: (new := table.leader()) not in (None, old) and new.own_term_applied())


def test_distant_member_is_elected_beside_a_higher_ranked_member_of_0_9_0(monkeypatch) -> None:
    """The older member never gets an answer in time, but it votes."""
    table = Table()
    table.bootstrapped("n3")
    older = table.core("n2").elections
    with monkeypatch.context() as patch:
        late_pre_votes_ignored(patch)
        older.tick = older.tick  # Only this member keeps the patched method.
    table.latency_seconds = ONE_WAY_SECONDS
    table.crash("n3")
    assert table.run(3.0, table.core("n1").own_term_applied)


@pytest.mark.slow
@pytest.mark.parametrize("members", [3, 5])
@pytest.mark.parametrize("absence", ["restart", "partition", "delay"])
def test_distant_minority_returns_without_deposing_the_leader(members: int, absence: str) -> None:
    """The minority has complete logs, and on five nodes its two members grant each other's pre-votes."""
    table = Table(members)
    leader = table.bootstrapped()
    term = leader.guard.term
    table.latency_seconds = ONE_WAY_SECONDS
    minority = table.followers(leader)[: members // 2]
    match absence:
        case "restart":
            for node_id in minority:
                table.crash(node_id)
            table.run(0.5)
            for node_id in minority:
                table.restart(node_id)
        case "partition":
            table.isolate(*minority)
        case "delay":
            table.hold = lambda a, b, _message: (a in minority) != (b in minority)
    table.run(2.0)
    table.hold = lambda _a, _b, _message: False
    table.heal()
    table.wire += table.held
    table.run(2.0)
    assert table.execute(minority[0], 50, register("ann")).ok
    assert table.leader() is leader
    assert {core.guard.term for core in table.cores()} == {term}
