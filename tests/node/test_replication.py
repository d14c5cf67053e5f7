"""Tests of replication: acknowledged writes survive reordered, duplicated and stale messages.

PySyncObj's own rules lose acknowledged writes, so the node adds guards, which `docs/internals/consensus.md` lists as G1 to G14.
Each guard is tested with a scenario that needs it, and a control case disables the guard to show the damage.
"""

import random

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from deskraft.node.raft import core as core_module
from deskraft.node.raft import digest_check as digests_module
from deskraft.node.raft import messages as m
from deskraft.node.raft import proposals as requests_module
from deskraft.node.raft.core import Core
from deskraft.node.raft.guards import ProtocolError
from deskraft.node.raft.log import Entry, RaftLog
from deskraft.node.storage import wal
from deskraft.statemachine.protocol import encode_batch
from scripts.tools.members.harness import HarnessNode, Table, envelope, register
from scripts.tools.members.virtual import EPOCH_MS
from tests.node.support.stepped_clusters import install_snapshot


def batch(request_id: int, name: str) -> bytes:
    return encode_batch(EPOCH_MS, [envelope(request_id, register(name))])


def propose(table: Table, leader: Core, *payloads: bytes) -> None:
    """Append entries directly to the leader's log, bypassing its queue and the limit on entries in flight."""
    for payload in payloads:
        leader.guard.engine.propose(payload)
    leader.guard.engine.tick()
    table.nodes[leader.node_id].drain()


# An acknowledgement counts only in the term in which it was sent.


@pytest.mark.parametrize("guarded", [True, False])
def test_ack_from_earlier_term_does_not_commit(guarded: bool) -> None:
    """An ack from the leader's first term arrives two terms later. Control: counting it loses an acknowledged write.

    See guard G1 in docs/internals/consensus.md.
    """
    table = Table(5)
    leader = table.bootstrapped("n1")
    first_term = leader.guard.term
    rest = ("n3", "n4", "n5")
    table.isolate("n1", "n2")
    table.hold = lambda a, b, message: (a, b) == ("n2", "n1") and isinstance(message, m.AppendAnswer)
    propose(table, leader, *(batch(900 + number, f"lost{number}") for number in range(6)))
    table.flow()
    old_answers = [item for item in table.held if isinstance(item[2], m.AppendAnswer)]
    newest = max(message.next_index for _, _, message in old_answers if isinstance(message, m.AppendAnswer))
    assert newest == leader.journal.last_index + 1
    table.hold = lambda _a, _b, _message: False
    assert table.run(5.0, lambda: (now := table.leader()) is not None and now.node_id in rest)
    table.heal()
    assert table.run(5.0, table.agreed)
    leader = table.elect("n1")
    assert leader.guard.term >= first_term + 2
    assert "lost0" not in leader.state.accounts.users
    # n1 leads again but reaches only n3, and then n2's old acknowledgement arrives.
    table.isolate("n1", "n3")
    node = table.nodes["n1"]
    for number in range(3):
        assert node.execute(100 + number, register(f"ann{number}"))
        node.turn()
        table.flow()
    before = leader.guard.commit_index
    for a, b, message in old_answers:
        assert isinstance(message, m.AppendAnswer)
        if not guarded:
            claimed = min(message.next_index, leader.journal.last_index + 1)
            message = m.AppendAnswer(leader.guard.term, 0, claimed, False, message.success)
        table.deliver((a, b, message))
    table.run(0.1)
    if guarded:
        assert leader.guard.commit_index == before
        assert not node.answers.keys() & {100, 101, 102}
        table.heal()
        assert table.run(5.0, lambda: 102 in node.answers)
        assert table.run(2.0, table.agreed)
        assert all(
            f"ann{number}" in core.state.accounts.users for core in table.cores() for number in range(3)
        )
        return
    assert node.answers[100].ok, "the control must answer what only two of five hold"
    table.crash("n1")
    table.crash("n3")
    table.heal()
    assert table.run(5.0, lambda: (now := table.leader()) is not None and now.own_term_applied())
    assert not any("ann0" in core.state.accounts.users for core in table.cores()), "the control must lose it"


def test_ack_beyond_leaders_log_raises_protocol_error() -> None:
    """A follower cannot have entries that the leader lacks, so such an acknowledgement means that the peer is faulty.

    See guard G1 in docs/internals/consensus.md.
    """
    table = Table()
    leader = table.bootstrapped()
    follower = table.followers(leader)[0]
    beyond = m.AppendAnswer(leader.guard.term, 1, leader.journal.last_index + 2, False, True)
    with pytest.raises(ProtocolError):
        leader.receive(follower, beyond)


def test_leader_processes_only_acks_with_new_information() -> None:
    """A follower repeats its last acknowledgement for every heartbeat. Only a new acknowledgement can commit an entry and needs processing."""
    table = Table()
    leader = table.bootstrapped()
    assert table.run(2.0, table.agreed)
    follower = table.followers(leader)[0]
    term, following = leader.guard.term, leader.journal.last_index + 1

    def acknowledge(next_index: int, *, reset: bool = False, success: bool = True) -> bool:
        return leader.receive(follower, m.AppendAnswer(term, 1_000, next_index, reset, success))

    assert not acknowledge(following)
    assert not leader.receive(follower, m.AppendAnswer(term - 1, 1_000, following, False, True))
    table.isolate(leader.node_id)
    propose(table, leader, batch(900, "ann"))
    assert acknowledge(following + 1)
    assert not acknowledge(following + 1)
    assert acknowledge(following, reset=True, success=False)


# Truncation and commit rules, tested on a single follower that receives hand-built messages.


def log_of(length: int, term: int = 1) -> list[Entry]:
    """Return `length` log entries of the given term, starting at index 2."""
    return [(b"\x00" + batch(index, f"user{index}"), index, term) for index in range(2, length + 2)]


def append(
    log: list[Entry], start: int, end: int, commit: int, *, term: int = 1, sequence: int = 1
) -> m.AppendEntries:
    """Return an `AppendEntries` message with the entries from index `start` up to but excluding `end`."""
    previous_term = log[start - 3][2] if start > 2 else 0
    return m.AppendEntries(term, sequence, commit, start - 1, previous_term, log[start - 2 : end - 2])


def follower() -> tuple[Table, HarnessNode]:
    table = Table()
    return table, table.nodes["n2"]


def send(table: Table, message: m.AppendEntries) -> m.AppendAnswer:
    # Advance the clock, because a follower suppresses an immediately repeated acknowledgement.
    table.now += 0.1
    table.deliver(("n1", "n2", message))
    *_, (_, _, answer) = table.take(m.AppendAnswer, "n2")
    assert isinstance(answer, m.AppendAnswer)
    return answer


def _neutralised(core: Core) -> None:
    def strip(message: m.AppendEntries) -> tuple[int, int, list[Entry]]:
        return message.previous_index, message.previous_term, message.entries

    core.guard._strip = strip  # type: ignore[method-assign]


@pytest.mark.parametrize("guarded", [True, False])
@pytest.mark.parametrize(("start", "end"), [(2, 5), (3, 4), (2, 2), (5, 5), (2, 8)])
def test_resent_append_does_not_truncate_matching_entries(start: int, end: int, guarded: bool) -> None:
    """A duplicate of an old message leaves newer entries intact. Control: without the guard they are truncated.

    See guard G2 in docs/internals/consensus.md.
    """
    table, node = follower()
    log = log_of(10)
    send(table, append(log, 2, 12, 1))
    if not guarded:
        _neutralised(node.alive)
    table.deliver(("n1", "n2", append(log, start, end, 1)))
    journal = node.alive.journal
    if guarded:
        assert journal.entries[1:] == log
        assert RaftLog.replay(node.frames)[0].entries == journal.entries
    elif start != end:
        assert journal.last_index < 11, "the control must truncate"


def test_ack_and_commit_index_cover_only_entries_verified_by_message() -> None:
    """For an old, short message, neither the acknowledgement nor the commit index goes beyond the message's last entry.

    See guards G2 and G3 in docs/internals/consensus.md.
    """
    table, node = follower()
    log = log_of(10)
    send(table, append(log, 2, 12, 1))
    answer = send(table, append(log, 2, 5, 11, sequence=7))
    assert (answer.sequence, answer.success, answer.next_index) == (7, True, 5)
    assert node.alive.guard.commit_index == 4
    answer = send(table, append(log, 5, 5, 11, sequence=8))
    assert answer.next_index == 5
    assert node.alive.guard.commit_index == 4
    answer = send(table, append(log, 12, 12, 11, sequence=9))
    assert answer.next_index == 12
    assert node.alive.guard.commit_index == 11
    assert node.alive.applied_index == 11


def test_overlapping_append_adds_only_new_entries() -> None:
    """If the follower already has some of the entries, it appends the rest and truncates nothing.

    See guard G2 in docs/internals/consensus.md.
    """
    table, node = follower()
    log = log_of(10)
    send(table, append(log, 2, 7, 1))
    written = len(node.frames)
    assert send(table, append(log, 3, 12, 1)).next_index == 12
    assert node.alive.journal.entries[1:] == log
    assert len(node.frames) == written + 1
    assert b"\xa1t" not in node.frames[-1], "no truncation is written down"


def test_conflicting_entries_are_replaced_from_first_conflict() -> None:
    """Uncommitted entries of an old term are overwritten, and the matching entries before them are kept."""
    table, node = follower()
    old, new = log_of(10), log_of(4) + log_of(12, term=3)[4:]
    send(table, append(old, 2, 12, 5))
    assert send(table, append(new, 4, 14, 5, term=3)).next_index == 14
    assert node.alive.journal.entries[1:] == new
    assert RaftLog.replay(node.frames)[0].entries == node.alive.journal.entries


def test_unverified_log_tail_is_never_committed() -> None:
    """A mismatching or empty message never advances the commit index over entries that it has not verified.

    See guard G3 in docs/internals/consensus.md.
    """
    table, node = follower()
    stale = log_of(10)
    send(table, append(stale, 2, 12, 1))
    core = node.alive
    mismatch = m.AppendEntries(3, 1, 11, 11, 2, [])
    answer = send(table, mismatch)
    assert (answer.success, answer.reset) == (False, True)
    assert core.guard.commit_index == 1
    beyond = m.AppendEntries(3, 2, 11, 40, 3, [])
    assert not send(table, beyond).success
    assert core.guard.commit_index == 1
    common = m.AppendEntries(3, 3, 11, 1, 0, [])
    assert send(table, common).success
    assert core.guard.commit_index == 1
    assert core.applied_index == 1


@pytest.mark.system
@settings(max_examples=150, deadline=None)
@given(
    st.lists(st.tuples(st.integers(2, 14), st.integers(0, 12), st.integers(1, 30)), min_size=1, max_size=14)
)
def test_any_order_of_one_leaders_appends_is_safe(chunks: list[tuple[int, int, int]]) -> None:
    """In any delivery order, existing entries are kept, and acknowledgements and commits never go beyond the verified entries."""
    table, node = follower()
    log = log_of(13)
    core = node.alive
    for number, (start, count, commit) in enumerate(chunks):
        end = min(start + count, 15)
        start = min(start, end)
        before, commit_before = core.journal.last_index, core.guard.commit_index
        answer = send(table, append(log, start, end, min(commit, 14), sequence=number + 1))
        assert core.journal.entries[1:] == log[: core.journal.last_index - 1]
        assert core.journal.last_index >= before
        assert core.guard.commit_index <= max(commit_before, min(commit, end - 1))
        assert core.guard.commit_index >= commit_before
        assert answer.success == (start - 1 <= before)
        if answer.success:
            assert answer.next_index <= end
        else:
            assert answer.next_index <= core.journal.last_index + 1
    assert RaftLog.replay(node.frames)[0].entries == core.journal.entries


def test_conflict_with_committed_entry_stops_member() -> None:
    """A leader can lack a committed entry only after data loss, so the follower stops with an explanation and keeps its log."""
    for message in (
        m.AppendEntries(3, 1, 1, 4, 1, [(b"\x00x", 5, 3)]),
        m.AppendEntries(3, 1, 1, 5, 3, []),
        m.AppendEntries(3, 1, 1, 3, 2, []),
    ):
        table, node = follower()
        log = log_of(10)
        send(table, append(log, 2, 12, 8))
        table.deliver(("n1", "n2", message))
        assert node.core is None
        assert "committed here" in node.failed
        assert RaftLog.replay(node.frames)[0].last_index == 11, "nothing was removed"


@pytest.mark.parametrize(
    "entries",
    [
        [(b"\x00x", 7, 1)],
        [(b"\x00x", 5, 1)],
        [(b"\x00x", 6, 9)],
        [(b"\x00x", 6, 1), (b"\x00x", 8, 1)],
        [(b"\x00x", 6, 2), (b"\x00x", 7, 1)],
        [(b"\x02cos\nsystem\n(S'true'\ntR.", 6, 1)],
        [(b"\x03x", 6, 1)],
        [(b"", 6, 1)],
    ],
)
def test_invalid_entries_in_append_raise_protocol_error(entries: list[Entry]) -> None:
    """Index gaps, wrong terms and pickled entry types never reach PySyncObj, and only close the connection."""
    table, node = follower()
    send(table, append(log_of(10), 2, 6, 1))
    before = list(node.alive.journal.entries)
    with pytest.raises(ProtocolError):
        node.alive.receive("n1", m.AppendEntries(2, 1, 1, 5, 1, entries))
    assert node.alive.journal.entries == before


# Command forwarding, log backtracking, snapshots and large entries.


def test_consensus_library_does_not_forward_proposals() -> None:
    """PySyncObj drops a proposal made on a non-leader. The originating node itself resends the command to the next leader.

    See guard G9 in docs/internals/consensus.md.
    """
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    before = table.core(one).journal.last_index
    sent = len(table.log)
    table.core(one).guard.engine.propose(batch(5, "ann"))
    table.run(1.0)
    assert table.core(one).journal.last_index == before
    kinds = {type(message) for _, _, _, message in table.log[sent:]}
    assert kinds <= {m.AppendEntries, m.AppendAnswer, m.Heartbeat}


def _resets_counted_plainly(table: Table) -> None:
    """Make every rejected append, even a stale one, rewind the leader by one entry.

    This disables guard G10 of docs/internals/consensus.md.
    """
    for core in table.cores():
        guard = core.guard

        def on_append_answer(peer_id: str, message: m.AppendAnswer, guard: object = guard) -> bool:
            assert guard.leading and message.term == guard.term  # type: ignore[attr-defined]
            guard.engine.feed(  # type: ignore[attr-defined]
                peer_id,
                {
                    "type": "next_node_idx",
                    "next_node_idx": message.next_index,
                    "reset": message.reset,
                    "success": message.success,
                },
            )
            return True

        def first_index_of_term_at(index: int) -> int:
            return index

        guard.on_append_answer = on_append_answer  # type: ignore[method-assign]
        guard.journal.first_index_of_term_at = first_index_of_term_at  # type: ignore[method-assign]


@pytest.mark.system
@pytest.mark.parametrize("guarded", [True, False])
def test_divergent_follower_catches_up_under_load(guarded: bool) -> None:
    """A follower replaces 300 divergent entries with 300 new entries, under continuous writes and network latency.

    Control: if every rejection rewinds the leader by one entry, backtracking takes far longer. See guard G10 in
    docs/internals/consensus.md.
    """
    table = Table()
    leader = table.bootstrapped("n1")
    table.isolate("n1")
    for number in range(300):
        propose(table, leader, batch(1000 + number, f"never{number}"))
    assert table.run(3.0, lambda: table.leader() is not leader)
    new = table.leader()
    assert new is not None
    for number in range(300):
        propose(table, new, batch(2000 + number, f"user{number}"))
        if number % 50 == 0:
            table.run(0.02)
    table.run(0.5)
    if not guarded:
        _resets_counted_plainly(table)
    table.heal()
    table.latency_seconds = 0.03
    sent = len(table.log)
    began = table.now
    caught_up = 0
    while table.now < began + 4.0 and not caught_up:
        propose(table, new, batch(10_000 + int(table.now * 1000), f"more{int(table.now * 1000)}"))
        table.run(0.01)
        if (
            leader.journal.last_index > 300
            and leader.guard.commit_index > 300
            and leader.journal.last_term == new.guard.term
        ):
            caught_up = sum(
                len(message.entries)
                for _, _, b, message in table.log[sent:]
                if b == "n1" and isinstance(message, m.AppendEntries)
            )
    if guarded:
        assert table.now - began < 0.6
        assert caught_up < 2_000, "entries sent until it had caught up"
        table.latency_seconds = 0.0
        assert table.run(3.0, table.agreed)
    else:
        assert not caught_up, "the control must still be walking back after four seconds"


def test_follower_awaiting_snapshot_causes_little_traffic() -> None:
    """A follower behind the trimmed log is hidden from PySyncObj until it has a snapshot. The other members keep serving.

    See guard G11 in docs/internals/consensus.md.
    """
    table = Table()
    leader = table.bootstrapped()
    away = table.followers(leader)[0]
    other = table.followers(leader)[1]
    table.crash(away)
    for number in range(20):
        assert table.execute(other, 100 + number, register(f"user{number}")).ok
    leader.journal.trim_to(leader.journal.last_index - 2)
    table.restart(away)
    assert table.run(2.0, lambda: leader.guard.needs_snapshot == {away})
    sent = len(table.log)
    assert table.nodes[away].execute(500, register("late"), timeout_seconds=20.0)
    table.nodes[away].alive.read(1)
    table.run(3.0)
    assert leader.guard.leading
    to_it = [message for _, _, b, message in table.log[sent:] if b == away]
    assert len(to_it) < 60, "heartbeats and answers, no storm"
    assert not any(isinstance(message, m.AppendEntries) for message in to_it)
    assert not leader.busy
    assert table.execute(other, 300, register("meanwhile")).ok
    install_snapshot(table, away, leader)
    leader.snapshot_shipped(away, table.core(away).journal.last_index)
    assert table.run(3.0, table.agreed)
    assert table.core(away).state.checksum() == leader.state.checksum()
    assert table.run(1.0, lambda: 500 in table.nodes[away].answers)
    assert table.nodes[away].answers[500].ok
    assert 1 in table.nodes[away].reads
    assert not leader.guard.needs_snapshot


def test_leader_clears_its_list_of_followers_needing_snapshot_on_stepping_down() -> None:
    """Each leader detects lagging followers itself. A stale mark would hide a peer from PySyncObj forever."""
    table = Table()
    leader = table.bootstrapped()
    away = table.followers(leader)[0]
    leader.guard.needs_snapshot.add(away)
    leader.elections.sync_visible_peers()
    table.elect(table.followers(leader)[1])
    assert not leader.guard.needs_snapshot
    again = table.elect(leader.node_id)
    assert table.execute(away, 50, register("ann")).ok
    assert again is leader


@pytest.mark.system
def test_entries_at_batch_limit_are_sent_unchunked() -> None:
    """Even with a queue of maximum-size commands, no entry uses PySyncObj's chunked transfer or exceeds the message limit."""
    table = Table(segment_bytes=wal.SEGMENT_BYTES)
    leader = table.bootstrapped()
    away = table.followers(leader)[0]
    table.isolate(away)
    node = table.nodes[leader.node_id]
    padding = "x" * (requests_module.MAX_COMMAND_BYTES - 300)
    data = envelope(1, register("user", padding))
    assert len(data) <= requests_module.MAX_COMMAND_BYTES
    for number in range(100):
        assert node.execute(1000 + number, register(f"user{number}", padding), 60.0, scope=f"u{number}")
    assert table.run(5.0, lambda: len(node.answers) >= 101)
    sizes = [len(command) for command, _, _ in leader.journal.entries]
    assert max(sizes) > requests_module.MAX_BATCH_BYTES
    assert max(sizes) < requests_module.MAX_BATCH_BYTES + requests_module.MAX_COMMAND_BYTES + 100
    table.heal()
    assert table.run(5.0, table.agreed)
    assert max(len(m.encode(message)) for _, _, _, message in table.log) < m.MAX_MESSAGE_BYTES


def test_entry_that_would_be_chunked_raises_and_is_not_sent() -> None:
    """An entry that reaches PySyncObj's chunked transfer raises an error, and no chunk is sent."""
    table = Table()
    leader = table.bootstrapped()
    leader.guard.engine.propose(bytes(5 << 20))
    with pytest.raises(AssertionError, match=r"chunked path|pickled"):
        leader.guard.engine.tick()
    assert not any(isinstance(message, m.AppendEntries) and message.entries for _, _, message in table.wire)


# Every log entry is applied exactly once, even if it is malformed.


@pytest.mark.parametrize(
    "payload",
    [b"", b"\xc0", b"\x93\x01", random.Random(1).randbytes(300), encode_batch(EPOCH_MS, [b"", b"\xff" * 40])],
)
def test_malformed_entry_does_not_block_later_entries(payload: bytes) -> None:
    """All members apply the malformed entry with the same digest, and the next command succeeds."""
    table = Table()
    leader = table.bootstrapped()
    propose(table, leader, payload)
    assert table.run(2.0, lambda: table.agreed() and leader.applied_index == leader.journal.last_index)
    assert table.execute(table.followers(leader)[0], 60, register("ann")).ok
    assert table.run(2.0, table.agreed)


def test_undecodable_command_does_not_affect_rest_of_batch() -> None:
    """Forwarded bytes that do not decode have no effect, and the valid commands in the same batch are executed."""
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    good = envelope(71, register("ann"))
    table.deliver((one, leader.node_id, m.Forward([70, 71, 72], [b"\xc1junk", good, b""])))
    assert table.run(2.0, lambda: "ann" in leader.state.accounts.users)
    assert table.run(2.0, table.agreed)


@pytest.mark.system
@settings(max_examples=300, deadline=None)
@given(st.binary(max_size=80))
def test_decoding_random_bytes_raises_only_decode_errors(data: bytes) -> None:
    """`decode` raises only the two exception types that its callers handle."""
    try:
        message = m.decode(data)
    except msgspec.DecodeError, UnicodeDecodeError:
        return
    assert m.decode(m.encode(message)) == message


# Digest comparison between members.


def with_digests(members: int, monkeypatch: pytest.MonkeyPatch) -> tuple[Table, Core]:
    for module in (core_module, digests_module):
        monkeypatch.setattr(module, "CHECKPOINT_EVERY", 8)
    table = Table(members)
    return table, table.bootstrapped("n1")


@pytest.mark.parametrize(("members", "wrong"), [(3, ["n3"]), (3, ["n1"]), (5, ["n2", "n5"])])
def test_minority_with_different_digest_stops(
    members: int, wrong: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A member whose checkpoint digest differs from the majority's stops with an explanation. The majority raises no alarm."""
    table, _ = with_digests(members, monkeypatch)
    alarms: list[str] = []

    def watching() -> bool:
        alarms.extend(core.alarm for core in table.cores() if core.alarm)
        return False

    for number, node_id in enumerate(wrong):
        table.core(node_id).state.digest = bytes([number] * 16)
    right = next(node_id for node_id in table.ids if node_id not in wrong)
    for number in range(8):
        table.nodes[right].execute(200 + number, register(f"user{number}"), 5.0)
        table.run(0.3, watching)
    table.run(2.0, watching)
    assert alarms == []
    for node_id, node in table.nodes.items():
        assert (node.core is None) == (node_id in wrong), node_id
        assert ("cannot be trusted" in node.failed) == (node_id in wrong)


def test_no_member_stops_without_majority_digest(monkeypatch: pytest.MonkeyPatch) -> None:
    """If all three digests differ, any of them may be correct, so every member raises an alarm and none stops."""
    table, _ = with_digests(3, monkeypatch)
    for number, core in enumerate(table.cores()):
        core.state.digest = bytes([number] * 16)
    for number in range(8):
        table.nodes["n1"].execute(200 + number, register(f"user{number}"), 5.0)
        table.run(0.3)
    table.run(1.0)
    assert len(table.cores()) == 3
    assert all("disagree" in core.alarm for core in table.cores())


def test_equal_digests_raise_no_alarm(monkeypatch: pytest.MonkeyPatch) -> None:
    """Control for the digest mismatch tests: with identical states, checkpoints are compared and no member stops."""
    table, _ = with_digests(3, monkeypatch)
    for number in range(20):
        assert table.execute(f"n{number % 3 + 1}", 200 + number, register(f"user{number}")).ok
    table.run(1.0)
    assert len(table.cores()) == 3
    assert not any(core.alarm for core in table.cores())
    assert all(core.digests.newest[0] for core in table.cores())


def test_partitioned_minority_with_equal_state_digests_raises_no_alarm(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Two of five members that reach only each other have no majority, but raise no alarm as long as their digests are equal."""
    table, _ = with_digests(5, monkeypatch)
    for number in range(20):
        assert table.execute("n1", 200 + number, register(f"user{number}")).ok
    core = table.core("n4")
    index, digest = core.digests.newest
    core._heard_at.clear()
    core.digests._reported.clear()
    core.digests.reached(index, digest)
    core.digests.record("n5", index, digest)
    assert core.alarm == ""
    core.digests.record("n5", index, bytes(16))
    assert "disagree" in core.alarm
