"""Tests of client reads and commands on a member: no stale read, no duplicate effect, and a result by the deadline."""

from collections.abc import Callable

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft import proposals as requests_module
from deskraft.node.raft import proposer
from deskraft.node.raft.command_costs import INITIAL_WINDOW
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Send
from deskraft.node.raft.guards import ProtocolError
from deskraft.node.raft.proposals import PendingCommands, ProposalQueue
from scripts.tools.members.harness import BOOTSTRAP_COMMAND, Table, envelope, register

# Linearizable reads.


@pytest.mark.parametrize("members", [3, 5])
def test_read_on_any_member_sees_all_acknowledged_writes(members: int) -> None:
    """Each member is read right after another member has acknowledged a write.

    See guard G8 in docs/internals/consensus.md.
    """
    table = Table(members)
    table.bootstrapped()
    for number in range(12):
        writer, reader = table.ids[number % members], table.ids[(number + 1) % members]
        assert table.execute(writer, 100 + number, register(f"user{number}")).ok
        table.core(reader).read(number)
        assert table.run(1.0, lambda: number in table.nodes[reader].reads)  # noqa: B023 - The lambda is called within this iteration.
        assert f"user{number}" in table.core(reader).state.accounts.users


def test_read_response_from_before_restart_is_ignored() -> None:
    """The delayed response predates writes that have been acknowledged since."""
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    node = table.nodes[one]
    table.hold = lambda _a, b, message: b == one and isinstance(message, m.ReadAnswer)
    table.core(one).read(1)
    assert table.run(1.0, lambda: bool(table.held))
    late = table.held[0]
    table.break_links(one)
    node.pipeline = None
    assert table.execute(leader.node_id, 50, register("ann")).ok
    node.boot()
    table.heal()
    table.connect(one)
    assert table.run(3.0, lambda: table.core(one).applied_index == leader.applied_index)
    table.held.clear()
    table.core(one).read(2)
    assert table.run(1.0, lambda: bool(table.held))
    table.deliver(late)
    assert 2 not in node.reads
    table.deliver(table.held[0])
    assert 2 in node.reads


def _unproven(core: Core) -> None:
    def request(on_index: Callable[[int], None], _applied: bool, _now: float) -> None:
        on_index(core.guard.commit_index if core.guard.leading else -1)

    core.leader_reads.request = request  # type: ignore[method-assign,assignment]


@pytest.mark.parametrize("guarded", [True, False])
def test_deposed_leader_serves_no_stale_read(guarded: bool) -> None:
    """An isolated leader has been replaced but has not stepped down. Control: without a quorum check it serves a stale read.

    See guard G8 in docs/internals/consensus.md.
    """
    table = Table()
    old = table.bootstrapped()
    if not guarded:
        _unproven(old)
    others = table.followers(old)
    table.isolate(old.node_id)
    assert table.run(3.0, lambda: any(table.core(node_id).guard.leading for node_id in others))
    assert old.guard.leading, "the moment that matters: two believe that they lead"
    old.read(1)
    node = table.nodes[old.node_id]
    node.turn()
    node.turn()
    assert (1 not in node.reads) == guarded
    assert table.execute(others[0], 50, register("ann")).ok
    table.run(3.0)
    assert (1 not in node.reads) == guarded
    table.heal()
    if guarded:
        assert table.run(3.0, lambda: 1 in node.reads)
        assert "ann" in old.state.accounts.users


def test_paused_leader_serves_no_stale_read_after_resuming() -> None:
    """The resumed member still has the leader role when a read arrives. The read waits for the writes committed during the pause."""
    table = Table()
    old = table.bootstrapped()
    node = table.nodes[old.node_id]
    # Simulate a process pause: the node neither receives messages nor runs.
    paused, node.pipeline = node.pipeline, None
    others = table.followers(old)
    for node_id in others:
        table.core(node_id).peer_silent(old.node_id)
    assert table.run(3.0, lambda: any(table.core(node_id).own_term_applied() for node_id in others))
    assert table.execute(others[0], 50, register("ann")).ok
    node.pipeline = paused
    assert old.guard.leading
    old.read(1)
    node.turn()
    assert 1 not in node.reads
    assert table.run(3.0, lambda: 1 in node.reads)
    assert "ann" in old.state.accounts.users


def test_new_leader_serves_no_read_before_applying_its_first_entry() -> None:
    """A new leader's commit index may lag behind its predecessor's until it commits an entry of its own term."""
    table = Table()
    old = table.bootstrapped()
    table.hold = lambda _a, _b, message: isinstance(message, m.AppendAnswer)
    table.crash(old.node_id)
    others = table.followers(old)
    assert table.run(3.0, lambda: any(table.core(node_id).guard.leading for node_id in others))
    new = table.leader()
    assert new is not None
    other = next(node_id for node_id in others if node_id != new.node_id)
    new.read(1)
    table.core(other).read(2)
    table.run(0.4)
    assert not table.nodes[new.node_id].reads
    assert not table.nodes[other].reads
    assert not new.own_term_applied()
    table.hold = lambda _a, _b, _message: False
    assert table.run(2.0, lambda: 1 in table.nodes[new.node_id].reads and 2 in table.nodes[other].reads)


def test_concurrent_reads_share_leadership_confirmation_rounds() -> None:
    """A thousand reads on each of three members need only a handful of probe messages."""
    table = Table()
    leader = table.bootstrapped()
    rounds, sent = leader.leader_reads.rounds, len(table.log)
    for token in range(1000):
        for core in table.cores():
            core.read(token)
    assert table.run(1.0, lambda: all(len(node.reads) == 1000 for node in table.nodes.values()))
    assert leader.leader_reads.rounds - rounds <= 4
    about_reads = (m.ReadProbe, m.ReadProof, m.ReadRequest, m.ReadAnswer)
    assert sum(isinstance(message, about_reads) for _, _, _, message in table.log[sent:]) <= 24


def test_read_arriving_during_confirmation_round_waits_for_next_round() -> None:
    """The round in progress may have started before a write that this read must see."""
    table = Table()
    leader = table.bootstrapped()
    node = table.nodes[leader.node_id]
    table.hold = lambda _a, _b, message: isinstance(message, m.ReadProof)
    leader.read(1)
    table.run(0.03)
    assert table.execute(leader.node_id, 50, register("ann")).ok
    leader.read(2)
    node.turn()
    first_round = list(table.held)
    table.held.clear()
    for item in first_round:
        table.deliver(item)
    node.turn()
    assert 1 in node.reads
    assert 2 not in node.reads
    table.hold = lambda _a, _b, _message: False
    assert table.run(1.0, lambda: 2 in node.reads)


def test_lost_read_messages_are_retried() -> None:
    """For each message type of the read protocol, two messages are lost, and the read still completes within a second."""
    for kind in (m.ReadRequest, m.ReadProbe, m.ReadProof, m.ReadAnswer):
        table = Table(5)
        leader = table.bootstrapped()
        one = table.followers(leader)[0]
        lost: list[m.Message] = []

        def lose(
            _a: str, _b: str, message: m.Message, lost: list[m.Message] = lost, kind: type = kind
        ) -> bool:
            if isinstance(message, kind) and len(lost) < 2:
                lost.append(message)
                return True
            return False

        table.hold = lose
        table.core(one).read(9)
        assert table.run(1.0, lambda: 9 in table.nodes[one].reads), kind  # noqa: B023 - The lambda is called within this iteration.
        assert lost


def test_leadership_confirmation_from_wrong_round_or_term_does_not_complete_read() -> None:
    """Proofs from another round or term, and duplicate proofs from one voter, do not complete the read."""
    table = Table(5)
    leader = table.bootstrapped()
    node = table.nodes[leader.node_id]
    table.hold = lambda _a, _b, message: isinstance(message, m.ReadProof)
    leader.read(1)
    table.run(0.03)
    proofs = [message for _, _, message in table.held if isinstance(message, m.ReadProof)]
    term, number = proofs[0].term, proofs[0].round
    one, two, *_ = table.followers(leader)
    for peer_id, proof in (
        (one, m.ReadProof(term, number - 1)),
        (two, m.ReadProof(term, number - 1)),
        (one, m.ReadProof(term - 1, number)),
        (two, m.ReadProof(term + 1, number)),
        (one, m.ReadProof(term, number)),
        (one, m.ReadProof(term, number)),
    ):
        leader.receive(peer_id, proof)
    node.turn()
    assert 1 not in node.reads
    leader.receive(two, m.ReadProof(term, number))
    node.turn()
    assert 1 in node.reads


@pytest.mark.parametrize(
    ("members", "terms_ahead", "at_once"), [(3, 0, True), (3, 1, False), (3, -1, False), (5, 0, False)]
)
def test_read_request_from_follower_in_same_term_counts_as_one_leadership_confirmation(
    members: int, terms_ahead: int, at_once: bool
) -> None:
    table = Table(members)
    leader = table.bootstrapped()
    leader.receive(table.followers(leader)[0], m.ReadRequest(7, leader.guard.term + terms_ahead))
    sent = [effect.message for effect in leader.take_effects() if isinstance(effect, Send)]
    assert (m.ReadAnswer(7, leader.guard.commit_index) in sent) == at_once


def test_learner_read_request_does_not_confirm_leadership() -> None:
    leader = Table().bootstrapped()
    leader.receive("learner", m.ReadRequest(7, leader.guard.term))
    assert {type(effect.message) for effect in leader.take_effects() if isinstance(effect, Send)} == {
        m.ReadProbe
    }


def test_read_response_does_not_complete_later_reads() -> None:
    """Read requests overlap, and a later read may have started after a write that the first response does not cover."""
    table = Table()
    node = table.nodes[one := table.followers(table.bootstrapped())[0]]
    table.hold = lambda _a, _b, message: isinstance(message, m.ReadAnswer)
    for token in (1, 2, 3):
        table.core(one).read(token)
        table.run(0.03)
    first, _, third = table.held
    table.deliver(first)
    assert list(node.reads) == [1]
    table.deliver(third)
    assert list(node.reads) == [1, 2, 3]


@pytest.mark.parametrize("on_leader", [True, False])
def test_read_over_slow_link_takes_one_round_trip(on_leader: bool) -> None:
    """A read takes one round trip even while other reads are in flight."""
    table = Table()
    leader = table.bootstrapped()
    round_trip = 0.15
    table.latency_seconds = round_trip / 2
    reader = leader.node_id if on_leader else table.followers(leader)[0]
    for token in range(4):
        table.run(0.02)
        table.core(reader).read(token)
    assert table.run(1.2 * round_trip, lambda: len(table.nodes[reader].reads) == 4)


# Client commands: retries, deadlines and overload.


@pytest.mark.parametrize("lost", range(24))
def test_command_takes_effect_once_whichever_message_is_lost(lost: int) -> None:
    """The n-th message after submission is lost and its connection breaks, as transports guarantee. The command succeeds once."""
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    count = 0

    def strike(a: str, b: str, _message: m.Message) -> bool:
        nonlocal count
        count += 1
        if count - 1 != lost:
            return False
        table.cut((a, b))
        table.core(a).link_down(b)
        table.core(b).peer_silent(a)
        return True

    table.hold = strike
    assert table.nodes[one].execute(50, register("ann"))
    table.run(0.3)
    for a in table.ids:
        for b in table.ids:
            if a != b and (a, b) not in table.links:
                table.links.add((a, b))
                table.core(a).link_up(b)
    assert table.run(4.0, lambda: 50 in table.nodes[one].answers)
    assert table.nodes[one].answers[50].ok, "a second effect would be refused as login-taken"
    assert table.run(3.0, table.agreed)


def test_command_is_resent_to_next_leader_with_same_idempotency_key() -> None:
    """The leader crashes before logging the command. The next leader gets the same bytes, so the idempotency key prevents a second effect."""
    table = Table()
    old = table.bootstrapped()
    one = table.followers(old)[0]
    node = table.nodes[one]
    table.hold = lambda a, b, message: isinstance(message, m.Forward)
    assert node.execute(50, register("ann"), key="my key")
    table.run(0.05)
    (first,) = table.held
    table.hold = lambda _a, _b, _message: False
    table.crash(old.node_id)
    assert table.run(3.0, lambda: 50 in node.answers)
    new = table.leader()
    assert new is not None
    assert isinstance(first[2], m.Forward)
    assert first[2].envelopes == [envelope(50, register("ann"), key="my key")]
    table.restart(old.node_id)
    assert table.run(3.0, table.agreed)
    again = table.execute(old.node_id, 51, register("ann"), key="my key")
    assert (again.ok, again.index) == (True, node.answers[50].index), "the same outcome, not a second effect"


def test_command_logged_by_two_leaders_takes_effect_once() -> None:
    """The old leader's entry survives and the retry is logged after it. Both are applied, but only the first has an effect and a response."""
    table = Table(5)  # With three members, a follower would commit the entry at once.
    old = table.bootstrapped()
    one, other, *_ = table.followers(old)
    node = table.nodes[one]
    # The entry reaches all followers, but the leader gets no acknowledgements and cannot commit it.
    table.hold = lambda _a, b, message: b == old.node_id and isinstance(message, m.AppendAnswer)
    assert node.execute(50, register("ann"))
    assert table.run(1.0, lambda: table.core(other).journal.last_index > old.guard.commit_index)
    table.crash(old.node_id)
    table.hold = lambda _a, _b, _message: False
    assert table.run(3.0, lambda: 50 in node.answers)
    table.run(0.5)
    new = table.leader()
    assert new is not None
    carrying = [
        index for command, index, _ in new.journal.entries if envelope(50, register("ann")) in command
    ]
    assert len(carrying) == 2, "the scenario: it stands in the log twice"
    assert node.answers[50].ok
    assert node.answers[50].index == carrying[0]


def test_timed_out_command_is_unknown_only_if_possibly_logged() -> None:
    """A command that was never sent or always refused is `unavailable`; a command that may be logged is `unknown`. Both fail
    soon after the deadline.
    """
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    # The leader logs the command but is isolated.
    table.isolate(leader.node_id)
    node = table.nodes[leader.node_id]
    assert node.execute(50, register("ann"), 0.5)
    began = table.now
    assert table.run(3.0, lambda: bool(node.failures))
    assert node.failures == {50: "unknown"}
    assert table.now - began < 0.8
    # There is no leader to send the command to.
    table = Table()
    lonely = table.nodes["n1"]
    table.isolate("n1")
    table.run(1.0)
    assert lonely.execute(60, register("ann"), 0.5)
    table.run(1.0)
    assert lonely.failures == {60: "unavailable"}
    # A draining leader refuses the command.
    table = Table()
    leader = table.bootstrapped()
    leader.begin_drain()
    one = table.followers(leader)[0]
    assert table.nodes[one].execute(70, register("ann"), 0.5)
    table.run(1.0)
    assert table.nodes[one].failures == {70: "unavailable"}


def test_full_queue_fails_commands_as_overloaded(monkeypatch: pytest.MonkeyPatch) -> None:
    """The member's own limit rejects commands at once, and the leader's limit fails them by the deadline. None of them is executed."""
    monkeypatch.setattr(requests_module, "MAX_PENDING", 20)
    table = Table()
    leader = table.bootstrapped()
    monkeypatch.setattr(requests_module, "MAX_QUEUED", 0)
    one = table.followers(leader)[0]
    node = table.nodes[one]
    taken = [node.execute(100 + number, register(f"user{number}"), 0.5) for number in range(25)]
    assert taken == [True] * 20 + [False] * 5
    table.run(1.5)
    assert set(node.failures.values()) == {"overloaded"}
    assert len(leader.state.accounts.users) == 1
    monkeypatch.setattr(requests_module, "MAX_QUEUED", 10)
    assert table.execute(one, 200, register("ann")).ok, "afterwards there is room again"


@pytest.mark.system
def test_overloaded_leader_eventually_serves_all_retrying_callers(monkeypatch: pytest.MonkeyPatch) -> None:
    """A hundred callers retry after each failure while the log accepts about ten commands a second, and all of them succeed.

    If the queue kept commands whose callers had timed out, only the first few callers would ever succeed.
    """
    monkeypatch.setattr(proposer, "MAX_ENTRIES_IN_FLIGHT", 1)
    monkeypatch.setattr(requests_module, "MAX_BATCH_COMMANDS", 1)
    table = Table()
    leader = table.bootstrapped()
    table.latency_seconds = 0.05
    node = table.nodes[table.followers(leader)[0]]
    # The user names to register, by request ID.
    waiting = {number: f"user{number}" for number in range(1_000, 1_100)}

    def all_have_responses() -> bool:
        for request_id, name in list(waiting.items()):
            if request_id in node.answers:
                assert node.answers[request_id].ok
                del waiting[request_id]
            elif request_id in node.failures:
                del waiting[request_id]
                waiting[request_id + 1_000] = name
                assert node.execute(request_id + 1_000, register(name), 2.1, key=name)
        return not waiting

    for request_id, name in waiting.items():
        assert node.execute(request_id, register(name), 2.1, key=name)
    assert table.run(60.0, all_have_responses), f"{len(waiting)} still wait"
    assert table.run(1.0, table.agreed)
    assert len(leader.state.accounts.users) == 101


def test_deposed_leader_refuses_its_queued_commands() -> None:
    """Queued commands are returned to their senders, which then need not wait for the deadline."""
    queue = ProposalQueue()
    assert queue.add("n2", [1, 2], [b"a", b"b"], 0.0) is None
    assert queue.add("n3", [3], [b"c"], 0.0) is None
    assert queue.refuse_all() == [
        ("n2", m.Refused([1, 2], overloaded=False)),
        ("n3", m.Refused([3], overloaded=False)),
    ]
    assert not queue


def test_leader_queue_is_bounded_in_bytes() -> None:
    """One account may fill half of the queue, and taking a batch frees space again."""
    queue = ProposalQueue()
    large = bytes(requests_module.MAX_COMMAND_BYTES)
    fitting = requests_module.MAX_QUEUED_BYTES // len(large) // 2
    assert queue.add("n2", list(range(fitting)), [large] * fitting, 0.0) is None
    assert queue.add("n2", [900, 901], [b"x", b"y"], 0.0) == m.Refused([900, 901], overloaded=True)
    assert queue.take_batch(3, 0.0, lambda: False) == [large] * INITIAL_WINDOW
    assert queue.add("n2", [900, 901], [b"x", b"y"], 0.0) is None


def test_oversized_or_malformed_forwarded_command_raises_protocol_error() -> None:
    """A faulty peer's forwarded commands must not produce an entry that is too large to store or send."""
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    for ids, envelopes in (
        ([1], [bytes(requests_module.MAX_COMMAND_BYTES + 1)]),
        ([1, 2], [b"x"]),
        ([1], [b"x", b"y"]),
    ):
        with pytest.raises(ProtocolError):
            leader.receive(one, m.Forward(ids, envelopes))
        assert not leader.queue
    assert table.execute(one, 50, register("ann")).ok


def test_late_result_of_expired_command_is_ignored() -> None:
    """A command that failed as `unknown` may still be applied, but its caller gets no second response."""
    sent: list[m.Message] = []
    requests = PendingCommands(lambda _peer, message: sent.append(message), lambda _ids, _envelopes: [])
    assert requests.add(1, b"x", 10.0)
    requests.tick("n2", 1, "n1", {"n2"}, 0.0)
    assert sent == [m.Forward([1], [b"x"])]
    requests.expire(10.0)
    assert requests.failed == [(1, "unknown")]
    assert not requests.done(1)
    requests.on_refused(m.Refused([1], overloaded=False), 11.0)
    requests.tick("n2", 1, "n1", {"n2"}, 12.0)
    assert len(sent) == 1


def test_concurrent_bootstrap_commands_succeed_only_once() -> None:
    """All members submit the bootstrap command at the same time, as they do at a cluster's first start."""
    table = Table()
    table.elect()
    for number, node in enumerate(table.nodes.values()):
        assert node.execute(10 + number, BOOTSTRAP_COMMAND, key=f"birth {number}")
    assert table.run(3.0, lambda: all(node.answers for node in table.nodes.values()))
    outcomes = [outcome for node in table.nodes.values() for outcome in node.answers.values()]
    assert sum(outcome.ok for outcome in outcomes) == 1
