"""Tests of `Pipeline` on an in-memory disk: when messages are sent, what a snapshot install may discard, and when snapshots are due."""

import errno
import gc
import weakref
from itertools import pairwise

import pytest

from deskraft.node import pipeline
from deskraft.node.errors import FailStopError
from deskraft.node.pipeline import OnThread, Pipeline, Work
from deskraft.node.raft import consistency_check, log_budget
from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import ConfigurationAt, bootstrap_configuration
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.disk_space import LAST_SEGMENTS, MEASURE_SECONDS, WARN_AGAIN_SECONDS
from deskraft.node.storage.disk_watch import Limits
from deskraft.node.storage.snapshot_files import SnapshotWriter
from deskraft.node.storage.wal import frame_size_bytes
from deskraft.statemachine.accounts.users.model import User
from scripts.tools.members.harness import BOOTSTRAP_COMMAND as FIRST_COMMAND
from scripts.tools.members.harness import envelope
from tests.node.support.controls import planted, with_and_without_fix
from tests.node.support.pipeline import BOOTSTRAP_COMMAND, LEADER, Bench


def with_journal() -> Bench:
    """Return a member whose term is durable, so that it may fetch a snapshot."""
    bench = Bench()
    bench.pipeline.receive(LEADER, m.encode(m.TermNotice(1)))
    bench.pipeline.turn()
    bench.sync()
    return bench


def test_ack_is_sent_only_after_its_journal_frame_is_synced() -> None:
    """An acknowledgement waits until the entries that it covers are durable.

    See guard G7 in docs/internals/consensus.md.
    """
    bench = Bench()
    bench.sync()
    bench.append(2, 5, commit_index=1)
    assert not any(isinstance(message, m.AppendAnswer) for _, message in bench.sent)
    bench.sync()
    assert [message.next_index for _, message in bench.sent if isinstance(message, m.AppendAnswer)] == [6]


def test_nothing_is_acknowledged_after_fail_stop() -> None:
    """No acknowledgement is sent even if a write that began before the failure completes."""
    bench = Bench()
    bench.sync()
    bench.append(2, 5, commit_index=1)
    bench.sent.clear()
    bench.pipeline.fail(FailStopError("enough"))
    bench.sync()
    assert bench.sent == []


def test_heartbeat_wakes_raft_loop_only_if_its_term_is_stale() -> None:
    """A heartbeat carries only the leader and clock readings, and a pipeline turn for each would double an idle cluster's work.
    A stale term needs a response.
    """
    bench = Bench()
    bench.append(2, 5, commit_index=5)
    term = bench.pipeline.core.guard.term
    bench.sync()
    assert not bench.turn_due
    bench.pipeline.receive(LEADER, m.encode(m.Heartbeat(term, True, 0, 5, 0, b"")))
    assert not bench.turn_due
    bench.pipeline.receive(LEADER, m.encode(m.Heartbeat(term - 1, False, 0, 5, 0, b"")))
    assert bench.turn_due
    bench.pipeline.turn()
    assert bench.sent[-1] == (LEADER, m.TermNotice(term))


def test_snapshot_install_replaces_lagging_log() -> None:
    """The pipeline halts during the install, resumes with a new core, and reports completion to the sender."""
    bench = with_journal()
    bench.append(2, 5, commit_index=5)
    old = bench.pipeline.core
    data = bench.offer(8)
    bench.fetch(8, data)
    assert bench.pipeline.halted
    turns = bench.turns
    bench.append(6, 8, commit_index=8)
    assert old.journal.last_index == 5, "nothing is received while it stands still"
    assert bench.turns == turns
    bench.carry_out()
    assert not bench.pipeline.halted
    assert bench.pipeline.core is not old
    assert bench.pipeline.core.applied_index == bench.pipeline.core.journal.last_index == 8
    assert bench.sent[-1] == (LEADER, m.SnapshotWant(snapshot_files.snapshot_name(8), len(data)))
    bench.pipeline.turn()
    assert bench.turns == turns + 1


def test_alarm_about_damaged_snapshot_names_sender_and_remedy() -> None:
    bench = with_journal()
    data = bench.offer(8)
    bench.fetch(8, data[:-20] + bytes(byte ^ 0xFF for byte in data[-20:]))
    bench.carry_out()
    [alarm] = bench.alarms
    assert f"{snapshot_files.snapshot_name(8)} from {LEADER} is damaged" in alarm
    assert alarm.endswith("deskraft cluster snapshot")
    assert "delete" not in alarm
    assert not bench.pipeline.halted


def test_replaced_state_is_freed_without_garbage_collection() -> None:
    """The garbage collector never visits long-lived objects, and a state can take a gigabyte, so no reference cycle may keep it alive."""
    bench = with_journal()
    bench.append(2, 5, commit_index=5)
    old = bench.pipeline.core
    state = weakref.ref(old.state)
    gc.disable()
    try:
        bench.fetch(8, bench.offer(8))
        bench.carry_out()
        assert bench.pipeline.core is not old
        assert state() is None
        assert len(old.journal) == 1
    finally:
        gc.enable()


def test_log_that_matches_snapshot_is_kept() -> None:
    """Entries after the snapshot were acknowledged and may have been committed as a result, so they stay (Raft, figure 13, rule 6)."""
    bench = with_journal()
    bench.append(2, 10, commit_index=5)
    old = bench.pipeline.core
    data = bench.offer(8)
    bench.fetch(8, data)
    bench.carry_out()
    assert bench.pipeline.core is old
    assert old.journal.last_index == 10
    assert bench.sent[-1] == (LEADER, m.SnapshotWant(snapshot_files.snapshot_name(8), len(data)))
    bench.append(11, 12, commit_index=12)
    bench.sync()
    bench.disk.crash()
    identity = data_directory.read_identity(bench.disk, "desks", "n1", BOOTSTRAP_COMMAND)
    assert data_directory.open_storage(bench.disk, identity, 64 << 10).journal.last_index == 12


def test_log_that_conflicts_with_snapshot_is_replaced() -> None:
    """Uncommitted entries from a deposed leader are discarded."""
    bench = with_journal()
    bench.append(2, 10, commit_index=5)
    data = bench.offer(8, term=2)
    bench.fetch(8, data)
    bench.carry_out()
    assert bench.pipeline.core.journal.last_index == 8
    assert bench.pipeline.core.journal.last_term == 2


def test_downloaded_snapshot_is_discarded_if_log_has_passed_its_index() -> None:
    """The log passed the snapshot's index during the transfer, so the pipeline neither halts nor installs the snapshot."""
    bench = with_journal()
    bench.append(2, 5, commit_index=5)
    data = bench.offer(8)
    bench.fetch(8, data[:100])
    bench.append(6, 9, commit_index=9)
    rest = m.SnapshotChunk(snapshot_files.snapshot_name(8), 100, data[100:])
    bench.pipeline.receive(LEADER, m.encode(rest))
    assert not bench.pipeline.halted
    assert not bench.sequences
    assert not snapshot_files.published(bench.disk)


def test_local_snapshot_supersedes_partial_download_at_same_index() -> None:
    """The log reaches the index of the snapshot being fetched. Both snapshots have the same file name, so their writes must not interleave."""
    bench = with_journal()
    bench.append(2, 5, commit_index=5)
    data = bench.offer(8)
    bench.fetch(8, data[:100])
    bench.append(6, 8, commit_index=8)
    bench.sync()
    bench.pipeline.snapshot()
    rest = m.SnapshotChunk(snapshot_files.snapshot_name(8), 100, data[100:])
    bench.carry_out(lambda _work: bench.pipeline.receive(LEADER, m.encode(rest)))
    assert not bench.pipeline.halted
    head, _ = snapshot_files.load(bench.disk, snapshot_files.published(bench.disk)[-1])
    assert head.last_index == 8


def test_snapshot_is_written_off_the_event_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    """A slow or hung disk would otherwise block the loop and delay the leader's heartbeats, so followers would start an election."""
    written: list[int] = []
    write = SnapshotWriter.write

    def counted(writer: SnapshotWriter, data: bytes) -> None:
        written.append(len(data))
        write(writer, data)

    monkeypatch.setattr(SnapshotWriter, "write", counted)
    bench = Bench()
    bench.append(2, 40, commit_index=40)
    bench.sync()
    bench.pipeline.snapshot()
    before = 0

    def only_there(work: Work) -> None:
        nonlocal before
        assert len(written) - before <= isinstance(was[0], OnThread)
        before, was[0] = len(written), work

    was: list[Work | None] = [None]
    bench.carry_out(only_there)
    assert len(written) >= 2


def test_snapshot_install_waits_for_local_snapshot_to_abort() -> None:
    """Only one snapshot operation uses the disk at a time, and the local snapshot is abandoned because it is obsolete."""
    bench = Bench()
    bench.append(2, 5, commit_index=5)
    bench.sync()
    bench.pipeline.snapshot()
    writing = bench.sequences.pop()
    work = bench.pipeline.advance(writing)
    assert isinstance(work, OnThread)
    work = bench.pipeline.advance(writing, work.task())
    bench.fetch(8, bench.offer(8))
    installing = bench.sequences.pop()
    for _ in range(3):
        assert isinstance(bench.pipeline.advance(installing), pipeline.Pause)
    while work is not None:
        work = bench.pipeline.advance(writing, work.task() if isinstance(work, OnThread) else None)
    assert isinstance(bench.pipeline.advance(installing), pipeline.OnJournal)
    assert not [name for name in bench.disk.names() if name == f"{snapshot_files.snapshot_name(5)}.part"]


@pytest.mark.parametrize("step", range(5))
def test_fail_stop_aborts_snapshot_install(step: int) -> None:
    """After a fail-stop at any step of the install, no further step runs."""
    bench = with_journal()
    bench.append(2, 5, commit_index=5)
    bench.fetch(8, bench.offer(8))
    seen: list[dict[str, bytes]] = []

    def stop(_work: Work) -> None:
        if len(seen) == step:
            bench.pipeline.fail(FailStopError("enough"))
        seen.append(bench.disk.image())

    bench.carry_out(stop)
    assert len(seen) == min(step + 1, 4)
    assert bench.stops == (["enough"] if step < 4 else [])
    assert bench.pipeline.halted == (step < 4)


@pytest.mark.parametrize("where", ["send", "flush", "turned", "free_bytes"])
def test_error_anywhere_in_pipeline_turn_stops_member(where: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """After an error in sending, flushing, a host callback or a disk space check, the member's state can no longer be trusted."""
    bench = Bench()

    def broken(*_: object) -> None:
        raise OSError(errno.EIO, "Input/output error")

    bench.append(2, 5, commit_index=5)
    monkeypatch.setattr(bench.disk if where == "free_bytes" else bench, where, broken)
    monkeypatch.setattr(bench.pipeline, "_snapshot_every_entries", 1)
    bench.sync()
    bench.now += MEASURE_SECONDS
    bench.append(6, 9, commit_index=9)
    bench.carry_out()
    assert len(bench.stops) == 1
    assert "Input/output error" in bench.stops[0]
    turns = bench.turns
    bench.pipeline.turn()
    assert bench.turns == turns


def test_undecodable_message_closes_only_the_connection() -> None:
    """Invalid bytes from a peer do not stop the member."""
    bench = Bench()
    bench.pipeline.receive(LEADER, b"\xc1nonsense")
    assert len(bench.dropped) == 1
    assert not bench.stops


def test_snapshot_waits_for_disk_space_while_journal_continues(monkeypatch: pytest.MonkeyPatch) -> None:
    """A snapshot that does not fit is postponed with an alarm, and is written once space is free."""
    bench = Bench(segment_bytes=1 << 20)
    room = (LAST_SEGMENTS << 20) - 1
    monkeypatch.setattr(bench.disk, "free_bytes", lambda: room)

    def pass_time_and_append() -> str:
        bench.now += WARN_AGAIN_SECONDS + 1
        first = bench.pipeline.core.journal.last_index + 1
        bench.append(first, first + 5, commit_index=first + 4)
        bench.sync()
        bench.carry_out()  # Run the disk space measurement.
        missing = bench.pipeline.snapshot()
        bench.carry_out()
        return missing

    for _ in range(3):
        assert (
            "the disk has 3 MiB left, and a snapshot waits until there are 4: free some space"
            in pass_time_and_append()
        )
    assert bench.pipeline.snapshots_written == 0
    assert bench.pipeline.core.reserves.low("n1")
    assert len(bench.alarms) == 1 + 3, "one for the reserve, and one for each time"
    assert bench.pipeline.snapshot()
    assert len(bench.alarms) == 4, "it is not said at every turn"
    room += 1 << 20
    assert not pass_time_and_append()
    assert bench.pipeline.snapshots_written == 1
    assert not bench.stops


@pytest.mark.system
def test_journal_size_triggers_snapshots_at_even_intervals(monkeypatch: pytest.MonkeyPatch) -> None:
    """Journal segments that are retained for the previous snapshot do not delay the next snapshot."""
    limit = 8 << 10
    monkeypatch.setattr(pipeline, "SNAPSHOT_JOURNAL_BYTES", limit)
    bench = Bench(segment_bytes=2 << 10)
    written, at = 0, [0]
    for number in range(1_500):
        first = bench.pipeline.core.journal.last_index + 1
        bench.append(first, first + 5, commit_index=first - 1)
        written += sum(frame_size_bytes(len(payload)) for payload, _, _ in bench.unsynced)
        bench.sync()
        bench.carry_out()
        if bench.pipeline.snapshots_written == len(at):
            at.append(written)
        assert number or not bench.pipeline.snapshots_written
    gaps = [later - earlier for earlier, later in pairwise(at)]
    assert len(gaps) >= 8
    assert limit // 2 <= min(gaps) <= max(gaps) <= 2 * limit, gaps


def test_state_checksum_is_computed_incrementally_and_ignores_later_writes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Rows are hashed in chunks from a view frozen at the comparison index, so later changes do not affect the checksum."""
    monkeypatch.setattr(consistency_check, "CHECK_EVERY_ENTRIES", 4)
    bench = Bench()
    state = bench.pipeline.core.state
    for number in range(2_000):
        state.accounts.put_user(User(f"u{number}", f"u{number}", f"u{number}", "h" * 100, "user", 0, "1.0"))
    before = state.checksum()
    bench.append(2, 5, commit_index=5)
    bench.sync()
    chunks: list[Work] = []

    def change(work: Work) -> None:
        chunks.append(work)
        number = 2_000 - len(chunks)
        state.accounts.put_user(User(f"u{number}", f"u{number}", f"u{number}", "later", "user", 0, "2.0"))

    bench.carry_out(change)
    assert len(chunks) > 3
    assert {type(work) for work in chunks} == {pipeline.Pause}
    assert bench.pipeline.core.consistency.hashes.newest == (4, before)
    assert state.checksum() != before


@pytest.mark.parametrize(("commit_index", "seconds"), [(5, 0.002), (4, pipeline.MAX_PAUSE_SECONDS)])
def test_background_work_waits_briefly_for_a_write_in_flight(commit_index: int, seconds: float) -> None:
    bench = Bench()
    bench.append(2, 5, commit_index=commit_index)
    bench.sync()
    pauses = [work.seconds for work in bench.pipeline._pause(0.002) if isinstance(work, pipeline.Pause)]
    assert sum(pauses) == pytest.approx(seconds)


def test_snapshot_install_cancels_state_checksum() -> None:
    """The view being hashed belongs to the state that the install has replaced."""
    bench = with_journal()
    bench.append(2, 5, commit_index=5)
    old = bench.pipeline.core
    old.consistency.applied(consistency_check.CHECK_EVERY_ENTRIES)
    bench.pipeline.turn()
    walk = bench.sequences.pop()
    bench.fetch(8, bench.offer(8))
    bench.carry_out()
    assert bench.pipeline.core is not old
    assert bench.pipeline.advance(walk) is None
    assert old.consistency.hashes.newest == bench.pipeline.core.consistency.hashes.newest == (0, b"")


# Slow and hung disks.


@pytest.mark.parametrize(
    "limits", [Limits(held_turns=1), Limits(held_turns=2), Limits(held_turns=30), Limits(unsynced_bytes=1)]
)
def test_unsynced_work_is_bounded_by_backpressure(limits: Limits) -> None:
    """While too much waits for a disk sync, the member accepts no entries and refuses forwarded commands. It resumes after the sync."""
    bench = Bench(limits=limits)
    first = 2
    for _ in range(100):
        bench.append(first, first, commit_index=1)
        first = bench.pipeline.core.journal.last_index + 1
    assert bench.pipeline.congested
    assert len(bench.unsynced) <= limits.held_turns
    assert len(bench.pipeline._hold_back) <= limits.held_turns + 1
    bench.pipeline.receive(LEADER, m.encode(m.Forward([7], [b"x"])))
    assert bench.sent[-1] == (LEADER, m.Refused([7], overloaded=True))
    bench.sync()
    assert not bench.pipeline.congested
    before = first
    bench.append(first, first, commit_index=1)
    assert bench.pipeline.core.journal.last_index == before


def test_hung_journal_write_stops_member() -> None:
    """The member stops once `sync_seconds` pass without any pending frame becoming durable, and not earlier."""
    bench = Bench(limits=Limits(sync_seconds=3.0))
    bench.sync()
    bench.pass_time(60.0)
    assert not bench.stops, "nothing waits"
    bench.append(2, 2, commit_index=1)
    bench.pass_time(2.5)
    bench.append(3, 3, commit_index=1)
    frames, bench.unsynced = bench.unsynced, bench.unsynced[:1]
    bench.pipeline.log.append([frames[0][0]], *frames[0][1:])
    bench.pipeline.synced(bench.submitted - 1)
    bench.pass_time(2.5)
    assert not bench.stops, "slow, and it answers"
    bench.pass_time(1.0)
    assert bench.stops == [
        "the disk failed: a call has not returned for 3 s (journal); nothing was confirmed after that"
    ]


def test_hung_snapshot_write_stops_member() -> None:
    """A hung snapshot write would block all later snapshots, and the journal would grow forever."""
    bench = Bench(limits=Limits(call_seconds=5.0))
    bench.append(2, 5, commit_index=5)
    bench.sync()
    bench.pipeline.snapshot()
    writing = bench.sequences.pop()
    while isinstance(bench.pipeline.advance(writing), pipeline.Pause):
        pass
    bench.pass_time(4.5)
    assert not bench.stops
    bench.pass_time(1.0)
    assert len(bench.stops) == 1


def test_process_pause_is_not_mistaken_for_hung_disk() -> None:
    """After a one-minute process pause, the disk timeout check runs before the sync completion is delivered, and must not fire."""
    bench = Bench(limits=Limits(sync_seconds=3.0))
    bench.append(2, 2, commit_index=1)
    bench.now += 60.0
    bench.pipeline.turn()
    bench.sync()
    bench.pass_time(5.0)
    assert not bench.stops


def test_single_voter_applies_entries_only_after_sync() -> None:
    """A single voter commits an entry at once, but readers of its state must not see the entry before it is durable."""
    bench = Bench(initial_configuration=ConfigurationAt(0, bootstrap_configuration({"n1": ("n1:1", "n1:2")})))
    for _ in range(40):
        bench.pass_time(0.05)
        bench.sync()
    core = bench.pipeline.core
    assert core.guard.leading
    assert core.applied_index == core.journal.last_index
    assert bench.pipeline.core.execute(1, envelope(1, FIRST_COMMAND), 5.0)
    bench.pass_time(0.2)
    assert core.guard.commit_index == core.journal.last_index > core.applied_index
    assert not core.state.bootstrapped
    bench.sync()
    assert core.applied_index == core.journal.last_index
    assert core.state.bootstrapped


def test_large_snapshots_are_deleted_off_the_journal_thread(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("deskraft.node.pipeline.LARGE_SNAPSHOT_BYTES", 0)
    bench, seen = Bench(), list[tuple[Work, int]]()
    for first in (2, 5, 8):
        bench.append(first, first + 2, commit_index=first + 2)
        bench.sync()
        bench.pipeline.snapshot()
        bench.carry_out(lambda work: seen.append((work, len(snapshot_files.published(bench.disk)))))
    assert {type(work) for work, files in seen if files > snapshot_files.KEPT} == {OnThread}


@pytest.mark.parametrize(("users", "budget"), [(0, 100), (2, 2 * log_budget.ROW_BYTES)])
def test_in_memory_log_is_bounded_by_state_size(
    monkeypatch: pytest.MonkeyPatch, users: int, budget: int
) -> None:
    monkeypatch.setattr(log_budget, "MIN_LOG_BUDGET_BYTES", 100)
    bench = Bench()
    core = bench.pipeline.core
    for name in "ab"[:users]:
        core.state.accounts.put_user(User(name, name, name, "h", "user", 0, "1.0"))
    for first in range(2, 1_002, 10):  # Each entry is one byte long.
        bench.append(first, first + 9, commit_index=first + 9)
        bench.sync()
        bench.carry_out()
        assert core.journal.size_bytes <= 1.25 * budget
    assert bench.pipeline.snapshots_written == 1_000 // budget


def test_snapshot_offer_received_before_connection_is_ready_is_accepted_afterwards() -> None:
    bench = with_journal()
    pipeline, name = bench.pipeline, snapshot_files.snapshot_name(50)
    pipeline.core.link_down(LEADER)
    pipeline.receive(LEADER, m.encode(m.SnapshotOffer(1, name, 50, 1)))
    pipeline.core.link_up(LEADER)
    pipeline.turn()
    bench.fetch(50, b"x")
    assert pipeline.halted, "the whole file was accepted, and its installation has begun"


def test_new_member_fetches_no_snapshot_before_its_journal_exists() -> None:
    """After a crash, a snapshot without a journal looks like lost data, and the member would refuse to start."""
    bench = Bench()
    bench.append(2, 2, commit_index=1)
    data = bench.offer(8)
    bench.fetch(8, data)
    bench.pipeline.turn()
    assert not bench.sequences
    assert not any(isinstance(message, m.SnapshotWant) for _, message in bench.sent)
    bench.sync()
    bench.pipeline.turn()
    bench.fetch(8, data)
    bench.carry_out()
    assert bench.pipeline.snapshots_installed == 1


@with_and_without_fix
def test_ignored_pipeline_errors_are_detected(guarded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    with planted(guarded, Pipeline, "fail", lambda *_: None, "0 == 1"):
        test_error_anywhere_in_pipeline_turn_stops_member("send", monkeypatch)
