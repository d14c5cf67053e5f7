"""Tests of elections: at most one leader per term, fast failover, and no disruption of a healthy leader.

Each guard is tested with a scenario that needs it. Where possible, a control case disables the guard to show that the test can fail.
"""

import io
import statistics
from collections.abc import Callable

import msgpack
import pytest

from deskraft.node.errors import FailStopError
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.election import COURTESY_SECONDS, ELECTION_SECONDS, RETRY_SECONDS
from scripts.tools.members.harness import Table, register
from scripts.tools.members.stepped_cluster import STEP_SECONDS


def campaign(table: Table, node_id: str) -> int:
    """Run only `node_id` until it wins the pre-vote, and return the term of its campaign. Its vote requests are left undelivered."""
    for _ in range(300):
        table.now += STEP_SECONDS
        table.nodes[node_id].turn()
        for item in [*table.take(m.PreVote, node_id), *table.take(m.PreVoteAnswer, b=node_id)]:
            table.deliver(item)
        for item in table.take(m.PreVoteAnswer, b=node_id):
            table.deliver(item)
        if any(isinstance(message, m.RequestVote) for a, _, message in table.wire if a == node_id):
            return table.core(node_id).guard.term
    raise AssertionError(f"{node_id} never campaigned")


@pytest.mark.system
@pytest.mark.parametrize("members", [3, 5])
def test_leader_is_elected_quickly_and_stays_leader(members: int) -> None:
    """After a cold start a leader is elected within two seconds, and still leads in the same term five seconds later."""
    for seed in range(15):
        table = Table(members, seed)
        leader = table.elect()
        assert table.now - 100.0 < 2.0
        term = leader.guard.term
        assert not table.run(5.0, lambda: table.leader() is not leader)  # noqa: B023 - The lambda is called within this iteration.
        assert leader.guard.term == term
        assert table.agreed()


def test_pre_vote_is_refused_while_leader_is_active() -> None:
    """Neither the leader nor a follower that receives its heartbeats grants a pre-vote, and no member's term changes."""
    table = Table()
    leader = table.elect()
    one, other = table.followers(leader)
    term = leader.guard.term
    journal = table.core(one).journal
    request = m.PreVote(term + 1, 77, journal.last_index + 5, journal.last_term)
    table.deliver((one, other, request))
    table.deliver((one, leader.node_id, request))
    answers = [message for _, _, message in table.take(m.PreVoteAnswer)]
    assert answers == [m.PreVoteAnswer(term, 77, False)] * 2
    assert {core.guard.term for core in table.cores()} == {term}


def test_pre_vote_requires_up_to_date_log_and_later_term() -> None:
    """After the leader crashes, a voter grants a pre-vote only to a candidate whose log is at least as up to date as its own."""
    table = Table()
    leader = table.bootstrapped()
    one, other = table.followers(leader)
    table.crash(leader.node_id)
    table.now += 1.0
    journal, term = table.core(other).journal, table.core(other).guard.term
    for index, log_term, asked_term, granted in (
        (journal.last_index - 1, journal.last_term, term + 1, False),
        (journal.last_index + 9, journal.last_term - 1, term + 1, False),
        (journal.last_index, journal.last_term, term, False),
        (journal.last_index, journal.last_term, term + 1, True),
    ):
        table.core(other).receive(one, m.PreVote(asked_term, 5, index, log_term))
        table.nodes[other].drain()
        ((_, _, answer),) = table.take(m.PreVoteAnswer, other)
        assert answer == m.PreVoteAnswer(term, 5, granted)


def test_unrequested_or_duplicate_pre_vote_grants_do_not_count() -> None:
    """Grants for a round that the member never began, or a grant delivered twice, do not start a campaign."""
    table = Table(5)
    node = table.nodes["n1"]
    for _ in range(300):
        table.now += STEP_SECONDS
        node.turn()
        if asked := table.take(m.PreVote, "n1"):
            break
    message = asked[0][2]
    assert isinstance(message, m.PreVote)
    stale = m.PreVoteAnswer(0, message.round - 1, True)
    twice = m.PreVoteAnswer(0, message.round, True)
    for peer_id, answer in (("n2", stale), ("n3", stale), ("n4", stale), ("n2", twice), ("n2", twice)):
        table.deliver((peer_id, "n1", answer))
    assert node.alive.guard.term == 0
    table.deliver(("n3", "n1", twice))
    assert node.alive.guard.term == 1


def without_votes(frames: list[bytes]) -> list[bytes]:
    """Return the journal frames with all vote records removed, as if the member had never persisted its votes."""
    kept = [
        [operation for operation in operations if operation[0] != "v"]
        for frame in frames
        for operations in msgpack.Unpacker(io.BytesIO(frame))
    ]
    return [msgpack.packb(operations) for operations in kept]


@pytest.mark.parametrize("keep_votes", [True, False])
def test_vote_survives_restart(keep_votes: bool) -> None:
    """A voter that restarts after voting does not vote again in that term. Control: without the journal's vote record it votes twice."""
    table = Table()
    term = campaign(table, "n1")
    (request,) = table.take(m.RequestVote, "n1", "n2")
    table.deliver(request)
    assert [message for _, _, message in table.take(m.Vote, "n2", "n1")] == [m.Vote(term)]
    node = table.nodes["n2"]
    table.crash("n2")
    if not keep_votes:
        node.log.start_over(b"".join(without_votes(node.frames)), 0)
    core = table.restart("n2")
    assert core.guard.term == (term if keep_votes else 0)
    table.deliver(("n3", "n2", m.RequestVote(term, 100, term - 1)))
    second = table.take(m.Vote, "n2", "n3")
    assert bool(second) == (not keep_votes)


def test_vote_is_sent_only_after_it_is_durable() -> None:
    """The journal frame that records the vote is ready together with the vote message, so the frame can be synced first.

    See guard G7 in docs/internals/consensus.md.
    """
    table = Table()
    term = campaign(table, "n1")
    core = table.core("n2")
    core.receive("n1", m.RequestVote(term, 1, 0))
    assert core.take_effects(), "the vote is ready to go"
    (frame,) = core.take_frames()
    assert msgpack.unpackb(frame[0])[-1] == ["v", term, "n1"]


def test_voter_already_in_candidates_term_still_grants_vote() -> None:
    table = Table()
    term = campaign(table, "n1")
    (request,) = table.take(m.RequestVote, "n1", "n2")
    table.deliver(("n3", "n2", m.TermNotice(term)))
    assert table.core("n2").guard.term == term
    table.deliver(request)
    assert [message for _, _, message in table.take(m.Vote, "n2", "n1")] == [m.Vote(term)]


def test_granting_vote_postpones_voters_own_campaign() -> None:
    """The voter's election timer has expired, but the candidate gets time to win."""
    table = Table()
    voter = table.nodes["n2"]

    def requests_pre_votes(within_seconds: float) -> bool:
        for _ in range(int(within_seconds / STEP_SECONDS)):
            table.now += STEP_SECONDS
            voter.turn()
            if table.take(m.PreVote, "n2"):
                return True
        return False

    for term in range(1, 6):  # Repeat several times, because the election timeouts are random.
        assert requests_pre_votes(1.0)
        table.deliver(("n1", "n2", m.RequestVote(term, 1, 0)))
        assert table.take(m.Vote, "n2", "n1")
        assert not requests_pre_votes(COURTESY_SECONDS[0] - STEP_SECONDS)


def _votes_counted_plainly(core: Core) -> None:
    def on_vote(peer_id: str, message: m.Vote) -> None:
        core.guard.engine.feed(peer_id, {"type": "response_vote", "term": message.term})

    core.guard.on_vote = on_vote  # type: ignore[method-assign]


@pytest.mark.parametrize("guarded", [True, False])
def test_duplicated_vote_is_counted_once(guarded: bool) -> None:
    """A vote that is delivered several times counts once. Control: if duplicates are counted, two of five voters elect a leader.

    See guard G5 in docs/internals/consensus.md.
    """
    table = Table(5)
    campaign(table, "n1")
    core = table.core("n1")
    if not guarded:
        _votes_counted_plainly(core)
    (request,) = table.take(m.RequestVote, "n1", "n2")
    table.deliver(request)
    (vote,) = table.take(m.Vote, "n2", "n1")
    for _ in range(3):
        core.receive("n2", vote[2])
    assert core.guard.leading == (not guarded)
    if guarded:
        core.receive("n3", m.Vote(core.guard.term - 1))
        assert not core.guard.leading, "a vote of another term"
        core.receive("n3", m.Vote(core.guard.term))
        assert core.guard.leading, "three of five"


def _campaigns_by_itself(core: Core) -> None:
    """Restore the unguarded behaviour of PySyncObj: the library sees its peers and starts elections on its own timer."""
    for peer_id in core.others:
        core.guard.engine.show(peer_id)
    core.elections.sync_visible_peers = lambda: None  # type: ignore[method-assign]


@pytest.mark.parametrize("guarded", [True, False])
def test_isolated_member_rejoins_without_raising_the_term(guarded: bool) -> None:
    """Pre-vote keeps an isolated member from raising its term. Control: without pre-vote the member rejoins with a higher term
    and deposes the healthy leader.

    See guard G6 in docs/internals/consensus.md.
    """
    table = Table()
    leader = table.bootstrapped()
    term = leader.guard.term
    lonely = table.followers(leader)[0]
    if not guarded:
        _campaigns_by_itself(table.core(lonely))
    table.isolate(lonely)
    table.run(8.0)
    assert (table.core(lonely).guard.term == term) == guarded
    table.heal()
    table.run(3.0)
    current = table.leader()
    assert current is not None
    assert (current is leader and leader.guard.term == term) == guarded
    assert table.agreed()


def test_partition_between_leader_and_one_follower_keeps_the_term() -> None:
    """The follower that is cut off from the leader requests pre-votes, but the other follower refuses them."""
    table = Table()
    leader = table.bootstrapped()
    term = leader.guard.term
    one, other = table.followers(leader)
    table.cut((leader.node_id, one), (one, leader.node_id))
    table.run(5.0)
    assert leader.guard.leading
    assert {core.guard.term for core in table.cores()} == {term}
    assert table.execute(other, 50, register("ann")).ok


@pytest.mark.parametrize("seed", range(5))
def test_hub_of_star_topology_wins_election(seed: int) -> None:
    """Only the hub of five members can reach a majority. The futile pre-votes of the other four must not postpone its campaign forever."""
    table = Table(5, seed)
    for a, b in sorted(table.links):
        if "n2" not in (a, b):
            table.cut((a, b))
            table.core(a).link_down(b)
    assert table.run(5.0, lambda: table.core("n2").own_term_applied())
    assert table.run(1.0, table.agreed)


def test_leader_that_cannot_send_is_replaced() -> None:
    """The leader receives messages but cannot send any. The others elect a new leader, and the old leader follows it after the
    partition heals.
    """
    table = Table()
    leader = table.bootstrapped()
    term = leader.guard.term
    table.cut(*((leader.node_id, other) for other in table.followers(leader)))
    assert table.run(4.0, lambda: table.leader() is not leader and table.leader() is not None)
    table.heal()
    assert table.run(3.0, table.agreed)
    assert leader.role == "follower"
    assert leader.guard.term > term


def test_leader_without_majority_steps_down() -> None:
    """CheckQuorum: about a second after losing contact with the majority, the leader steps down and stops reporting itself as leader."""
    table = Table(5)
    leader = table.bootstrapped()
    others = table.followers(leader)
    table.isolate(leader.node_id, others[0])
    began = table.now
    assert table.run(3.0, lambda: leader.role != "leader")
    assert 0.5 < table.now - began < 1.6
    assert leader.leader_id is None or leader.leader_id != leader.node_id


def failover_seconds(members: int, seed: int, kill: Callable[[Table, str], None]) -> float:
    table = Table(members, seed)
    leader = table.bootstrapped()
    kill(table, leader.node_id)
    began = table.now

    def replaced() -> bool:
        current = table.leader()
        return current is not None and current is not leader and current.own_term_applied()

    assert table.run(5.0, replaced)
    return table.now - began


@pytest.mark.system
def test_closed_leader_connection_triggers_immediate_failover() -> None:
    """A killed leader's connections close, and a successor is elected within 100 ms. Control: failover from a silent leader takes longer.

    See guard G12 in docs/internals/consensus.md.
    """
    for members in (3, 5):
        broken = [failover_seconds(members, seed, Table.crash) for seed in range(20)]
        assert statistics.median(broken) <= 0.1
        assert max(broken) <= 0.1, "two that ask at once agree which of them goes on"
        silent = [failover_seconds(members, seed, Table.isolate) for seed in range(6)]
        assert min(silent) > 0.25
        assert max(silent) < 2.5


def test_one_closed_connection_does_not_depose_leader() -> None:
    """The other follower is still in contact with the leader, so the disconnected follower loses its pre-vote."""
    table = Table()
    leader = table.bootstrapped()
    term = leader.guard.term
    one = table.followers(leader)[0]
    table.core(one).peer_silent(leader.node_id)
    table.run(2.0)
    assert leader.guard.leading
    assert {core.guard.term for core in table.cores()} == {term}


def test_message_from_old_term_is_answered_with_current_term_and_sender_steps_down() -> None:
    """Entries, vote requests and heartbeats from an old term are answered with the current term, which deposes the old leader.

    See guard G4 in docs/internals/consensus.md.
    """
    table = Table(5)
    old = table.bootstrapped()
    term = old.guard.term
    table.isolate(old.node_id)
    assert table.run(3.0, lambda: table.leader() is not old and table.leader() is not None)
    new = table.leader()
    assert new is not None
    for message in (
        m.AppendEntries(term, 1, 1, 1, 0, []),
        m.RequestVote(term, 1000, term),
        m.Heartbeat(term, True, 0, 1, 0, b""),
    ):
        before = new.journal.last_index
        table.deliver((old.node_id, new.node_id, message))
        assert new.guard.leading
        assert new.journal.last_index == before
        notices = [sent for _, a, b, sent in table.log if (a, b) == (new.node_id, old.node_id)]
        assert notices[-1] == m.TermNotice(new.guard.term)
    old.receive(new.node_id, m.TermNotice(new.guard.term))
    assert old.role == "follower"
    assert old.guard.term == new.guard.term
    old.receive(new.node_id, m.TermNotice(term - 1))
    assert old.guard.term == new.guard.term, "terms never go back"


def test_two_leaders_in_one_term_cause_fail_stop() -> None:
    """Raft rules this out, so a member that observes a second leader in its term stops before more damage is done."""
    table = Table()
    leader = table.bootstrapped()
    with pytest.raises(FailStopError, match="two leaders"):
        leader.receive(table.followers(leader)[0], m.AppendEntries(leader.guard.term, 1, 1, 1, 0, []))


def test_draining_leader_transfers_leadership_without_losing_commands() -> None:
    """A draining leader accepts no new commands. The most up-to-date follower takes over at once and executes the pending commands."""
    table = Table()
    leader = table.bootstrapped()
    others = table.followers(leader)
    leader.begin_drain()
    for number, node_id in enumerate(table.ids):
        assert table.nodes[node_id].execute(100 + number, register(f"user{number}"))
    began = table.now

    def handed_over() -> bool:
        leader.transfer_leadership()
        table.nodes[leader.node_id].turn()
        return not leader.guard.leading

    assert table.run(2.0, handed_over)
    assert table.run(2.0, lambda: table.leader() is not None)
    assert table.now - began < 0.3
    current = table.leader()
    assert current is not None
    assert current.node_id in others
    assert table.run(
        3.0, lambda: all(node.answers.keys() >= {100 + n} for n, node in enumerate(table.nodes.values()))
    )
    assert all(outcome.ok for node in table.nodes.values() for outcome in node.answers.values())


def test_leadership_is_offered_to_one_follower_at_a_time() -> None:
    """Followers catch up one after another. Sending `TimeoutNow` to each of them would let three candidates split the five votes."""
    table = Table(5)
    leader = table.bootstrapped()
    leader.begin_drain()
    table.hold = lambda _a, _b, message: isinstance(message, m.AppendAnswer | m.TimeoutNow)
    leader.guard.engine.propose(b"junk")
    table.run(0.01)
    for answer in [item for item in table.held if isinstance(item[2], m.AppendAnswer)]:
        table.deliver(answer)
        assert leader.transfer_leadership()
        table.nodes[leader.node_id].turn()
    asked = [item for item in table.held if isinstance(item[2], m.TimeoutNow)]
    assert len(asked) >= 4, "again and again"
    assert len({peer_id for _, peer_id, _ in asked}) == 1
    table.hold = lambda _a, _b, _message: False
    table.wire.extend(asked)
    assert table.run(0.05, lambda: not leader.guard.leading and table.leader() is not None)


def test_leadership_transfer_skips_unresponsive_follower() -> None:
    """The first transfer target may ignore `TimeoutNow`, for example because its clock is skewed."""
    table = Table(3)
    leader = table.bootstrapped()
    leader.begin_drain()
    table.run(0.5)
    table.hold = lambda _a, _b, message: isinstance(message, m.TimeoutNow)
    assert leader.transfer_leadership()
    table.nodes[leader.node_id].turn()
    ((_, deaf, _),) = table.held
    table.hold = lambda _a, b, message: b == deaf and isinstance(message, m.TimeoutNow)

    def handed_over() -> bool:
        leader.transfer_leadership()
        table.nodes[leader.node_id].turn()
        return not leader.guard.leading

    assert table.run(0.5, handed_over)
    table.run(0.5)
    current = table.leader()
    assert current is not None
    assert current.node_id not in (leader.node_id, deaf)


def test_leadership_is_not_transferred_to_lagging_follower() -> None:
    """If no follower has the whole log, `transfer_leadership` returns False and the leader stays."""
    table = Table()
    leader = table.bootstrapped()
    table.isolate(leader.node_id)
    leader.guard.engine.propose(b"junk")
    table.nodes[leader.node_id].turn()
    assert not leader.transfer_leadership()
    assert not table.core(table.followers(leader)[0]).transfer_leadership(), (
        "a follower has nothing to hand over"
    )


def test_timeout_now_is_accepted_only_from_current_leader() -> None:
    """A `TimeoutNow` from a non-leader, or from another term, starts no election."""
    table = Table()
    leader = table.bootstrapped()
    one, other = table.followers(leader)
    term = leader.guard.term
    table.core(one).receive(other, m.TimeoutNow(term))
    table.core(one).receive(leader.node_id, m.TimeoutNow(term - 1))
    table.core(one).receive(leader.node_id, m.TimeoutNow(term + 1))
    table.run(1.0)
    assert table.leader() is leader
    assert leader.guard.term == term


def test_member_with_skewed_clock_is_never_elected() -> None:
    """A skewed leader's timestamps would irreversibly expire sessions and idempotency keys, so only the other members may lead."""
    table = Table(3, seed=3)
    off = table.core("n2")
    off._wall_ms = off.clock._wall_ms = lambda: int(table.now * 1000) + 86_400_000
    for core in table.cores():
        core.elections.may_lead = core is not off
    for _ in range(4):
        leader = table.elect()
        assert leader is not off
        table.break_links(leader.node_id)
        table.run(0.5)
        table.connect(leader.node_id)
        table.run(0.5)
    assert off.clock.is_outlier()
    assert not off.elections.may_lead


@pytest.mark.parametrize("members", [3, 5])
def test_leader_with_skewed_clock_transfers_leadership_under_load(members: int) -> None:
    """The leader accepts no new commands during the transfer. Otherwise its successor would never catch up, or commands would
    fail as `unknown`.
    """
    table = Table(members)
    first = table.bootstrapped()
    table.latency_seconds = 0.02
    table.nodes[first.node_id].skew_ms = 120_000
    asked = 0
    for _ in range(400):
        for node_id, node in table.nodes.items():
            asked += 1
            assert node.execute(1_000 + asked, register(f"{node_id}-{asked}"), timeout_seconds=1.0)
        table.run(0.01)
        if not first.guard.leading:
            break
    assert not first.guard.leading
    table.run(3.0)
    assert not any(node.failures for node in table.nodes.values())
    # The extra response is for the bootstrap command.
    assert sum(len(node.answers) for node in table.nodes.values()) == asked + 1
    assert not first.draining


@pytest.mark.system
def test_leader_keeps_serving_if_leadership_transfer_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    """The leader retries the transfer periodically and accepts commands between the attempts."""
    monkeypatch.setattr(Core, "transfer_leadership", lambda *_: False)
    table = Table()
    leader = table.bootstrapped()
    table.nodes[leader.node_id].skew_ms = 120_000
    refuses = 0
    for _ in range(600):
        table.run(0.05)
        refuses += leader.draining
    assert leader.guard.leading
    assert 0 < refuses < 600 / 4


def test_resumed_follower_waits_for_messages_before_it_starts_a_pre_vote() -> None:
    """After a pause the leader's heartbeats may be waiting unread, so an expired timeout does not count at once."""
    table = Table()
    follower = table.followers(table.bootstrapped())[0]
    table.now += 2 * ELECTION_SECONDS[1]
    table.nodes[follower].turn()
    assert not table.take(m.PreVote, follower)
    table.now += RETRY_SECONDS[1] + STEP_SECONDS
    table.nodes[follower].turn()
    assert table.take(m.PreVote, follower)
