"""The pipeline alone, over a disk in memory: what leaves when, what an installation may take away, when a snapshot is due."""

from __future__ import annotations

import errno
import gc
import random
import weakref
from collections.abc import Callable
from itertools import pairwise

import pytest

from deskraft.node import pipeline
from deskraft.node.errors import FailStopError
from deskraft.node.pipeline import OnJournal, OnThread, Pipeline, Sequence, Work
from deskraft.node.raft import consistency_check, engine
from deskraft.node.raft import core as core_module
from deskraft.node.raft import messages as m
from deskraft.node.raft.log import NO_OP, Entry
from deskraft.node.raft.membership import ConfigurationAt, Introduction, bootstrap_configuration
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.disk_space import LAST_SEGMENTS, MEASURE_SECONDS, WARN_AGAIN_SECONDS
from deskraft.node.storage.disk_watch import LIMITS, Limits
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.node.storage.wal import frame_size_bytes
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.state import State
from scripts.tools.members.harness import BOOTSTRAP_COMMAND as FIRST_COMMAND
from scripts.tools.members.harness import envelope, real_clock_afterwards
from scripts.tools.members.virtual import SteppedMember
from scripts.tools.simulator.disk import SimDisk

__all__ = ["real_clock_afterwards"]

IDS = ("n1", "n2", "n3")
BOOTSTRAP_COMMAND = ConfigurationAt(
    0, bootstrap_configuration({node_id: (f"{node_id}:1", f"{node_id}:2") for node_id in IDS})
)
LEADER = "n2"


class Bench(SteppedMember):
    """A port that does nothing by itself: frames wait for `sync`, sequences for `carry_out`."""

    pipeline: Pipeline
    snapshot_every = 10_000

    def __init__(
        self,
        segment_bytes: int = 64 << 10,
        limits: Limits = LIMITS,
        initial_configuration: ConfigurationAt = BOOTSTRAP_COMMAND,
    ) -> None:
        self.now = 1_000.0
        engine.set_clock(lambda: self.now)
        super().__init__("n1", lambda: self.now, initial_configuration)
        self.segment_bytes, self.limits, self.incarnation = segment_bytes, limits, "a disk"
        self.sent: list[tuple[str, m.Message]] = []
        self.sequences: list[Sequence] = []
        self.dropped: list[str] = []
        self.alarms: list[str] = []
        self.stops: list[str] = []
        self.turns = 0
        self.boot()
        if LEADER in initial_configuration.configuration.by_id:
            self.pipeline.core.introduced(LEADER, Introduction(LEADER, "its disk", "a founding", 2, "n2:1"))
        self._sequence_number = 0

    # The port.

    def wall_ms(self) -> int:
        return int(self.now * 1000)

    def make_rng(self) -> random.Random:
        return random.Random(1)

    def send(self, peer_id: str, payload: bytes) -> None:
        self.sent.append((peer_id, m.decode(payload)))

    def run(self, sequence: Sequence) -> None:
        self.sequences.append(sequence)

    def turned(self, applied: bool) -> None:
        self.turn_due = False
        self.turns += 1

    def drop_link(self, peer_id: str, why: str) -> None:
        self.dropped.append(why)

    def alarm(self, message: str) -> None:
        self.alarms.append(message)

    def stopped(self, message: str, cause: BaseException) -> None:
        self.stops.append(message)

    # What a test does.

    def sync(self) -> None:
        """The journal's thread catches up."""
        super().sync()
        if self.turn_due:
            self.pipeline.turn()

    def carry_out(self, before: Callable[[Work], None] = lambda _work: None) -> None:
        """All sequences to their ends, one after the other."""

        def prepare(work: Work) -> None:
            before(work)
            if isinstance(work, OnJournal):
                self.sync()

        while self.sequences:
            self.complete(self.sequences.pop(0), prepare)

    def pass_time(self, seconds: float) -> None:
        """Turns are taken all the time."""
        for _ in range(round(seconds / 0.05)):
            self.now += 0.05
            self.pipeline.turn()

    def append(self, first: int, last: int, commit_index: int, term: int = 1) -> None:
        """The leader sends entries, and a turn is taken."""
        self._sequence_number += 1
        entries: list[Entry] = [(NO_OP, index, term) for index in range(first, last + 1)]
        previous_term = self.pipeline.core.journal.term_at(first - 1)
        assert previous_term is not None
        message = m.AppendEntries(
            term, self._sequence_number, commit_index, first - 1, previous_term, entries
        )
        self.pipeline.receive(LEADER, m.encode(message))
        self.pipeline.turn()

    def offer(self, index: int, term: int = 1) -> bytes:
        """The leader has a snapshot; its bytes. A new leader's term begins with its last entry."""
        disk = SimDisk(random.Random(2))
        head = SnapshotHead((NO_OP, index - 1, 1), (NO_OP, index, term), BOOTSTRAP_COMMAND)
        writer = SnapshotWriter(disk, head, State().freeze())
        writer.write_all()
        data = disk.read(writer.publish())
        name = snapshot_files.snapshot_name(index)
        self.pipeline.core.link_up(LEADER)
        self.pipeline.receive(LEADER, m.encode(m.SnapshotOffer(term, name, index, len(data))))
        return data

    def fetch(self, index: int, data: bytes) -> None:
        """The whole file arrives."""
        self.pipeline.receive(LEADER, m.encode(m.SnapshotChunk(snapshot_files.snapshot_name(index), 0, data)))


def test_effects_leave_in_order_behind_their_frames() -> None:
    """An acknowledgement rests on the frame of its turn; what comes before that is durable leaves at once (F7)."""
    bench = Bench()
    bench.sync()
    bench.append(2, 5, commit_index=1)
    assert not any(isinstance(message, m.AppendAnswer) for _, message in bench.sent)
    bench.sync()
    assert [message.next_index for _, message in bench.sent if isinstance(message, m.AppendAnswer)] == [6]


def test_nothing_is_acknowledged_after_a_fail_stop() -> None:
    """Not even when a write that began earlier completes."""
    bench = Bench()
    bench.sync()
    bench.append(2, 5, commit_index=1)
    bench.sent.clear()
    bench.pipeline.fail(FailStopError("enough"))
    bench.sync()
    assert bench.sent == []


def test_a_heartbeat_waits_for_the_next_tick() -> None:
    """It says who leads and what the clocks show. A turn for each would double the work of a cluster at rest; one with an old term is answered."""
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


def test_a_lagging_log_is_replaced() -> None:
    """The control of the two below: halted while it is installed, then a new core, and the sender is told."""
    bench = Bench()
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


def test_a_replaced_state_is_freed_without_the_collector() -> None:
    """The collector never looks at what has lived long, and a state can be a gigabyte: no cycle may hold it."""
    bench = Bench()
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


def test_a_log_that_agrees_with_the_snapshot_is_kept() -> None:
    """Entries behind the snapshot's end were acknowledged, perhaps committed by that: they stay (Raft, figure 13, rule 6)."""
    bench = Bench()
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


def test_a_log_that_contradicts_the_snapshot_is_replaced() -> None:
    """What a deposed leader had sent and a majority never had goes."""
    bench = Bench()
    bench.append(2, 10, commit_index=5)
    data = bench.offer(8, term=2)
    bench.fetch(8, data)
    bench.carry_out()
    assert bench.pipeline.core.journal.last_index == 8
    assert bench.pipeline.core.journal.last_term == 2


def test_a_snapshot_that_was_overtaken_is_dropped() -> None:
    """The log went past it while it was fetched: there is nothing to install, and the member never stands still for it."""
    bench = Bench()
    bench.append(2, 5, commit_index=5)
    data = bench.offer(8)
    bench.fetch(8, data[:100])
    bench.append(6, 9, commit_index=9)
    rest = m.SnapshotChunk(snapshot_files.snapshot_name(8), 100, data[100:])
    bench.pipeline.receive(LEADER, m.encode(rest))
    assert not bench.pipeline.halted
    assert not bench.sequences
    assert not snapshot_files.published(bench.disk)


def test_an_unfinished_file_gives_its_name_to_a_snapshot_of_our_own() -> None:
    """The log reaches the very entry of the snapshot that is being fetched: two files of one name would be written into each other."""
    bench = Bench()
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


def test_no_turn_waits_while_a_snapshot_is_written(monkeypatch: pytest.MonkeyPatch) -> None:
    """A disk that is slow, or hangs, would hold up the loop: what a leader says would come late, and others would take it for dead."""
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


def test_an_installation_waits_for_a_snapshot_that_gives_up() -> None:
    """Never two sequences on the disk at a time; the older snapshot is of no use any more."""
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
    assert isinstance(bench.pipeline.advance(installing), OnThread)
    assert not [name for name in bench.disk.names() if name == f"{snapshot_files.snapshot_name(5)}.part"]


@pytest.mark.parametrize("step", range(4))
def test_a_sequence_ends_with_the_member(step: int) -> None:
    """After fail-stop nothing more is written, whichever piece of work it was at."""
    bench = Bench()
    bench.append(2, 5, commit_index=5)
    bench.fetch(8, bench.offer(8))
    seen: list[dict[str, bytes]] = []

    def stop(_work: Work) -> None:
        if len(seen) == step:
            bench.pipeline.fail(FailStopError("enough"))
        seen.append(bench.disk.image())

    bench.carry_out(stop)
    assert len(seen) == min(step + 1, 3)
    assert bench.stops == (["enough"] if step < 3 else [])
    assert bench.pipeline.halted == (step < 3)


@pytest.mark.parametrize("where", ["send", "flush", "turned", "free_bytes"])
def test_whatever_fails_in_a_turn_ends_the_member(where: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Effects, snapshots that are looked after, the owner's own part: after an error in any of them nothing is as it is believed to be."""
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


def test_what_is_no_message_costs_the_link_alone() -> None:
    """A stranger's bytes, and what no correct member sends."""
    bench = Bench()
    bench.pipeline.receive(LEADER, b"\xc1nonsense")
    assert len(bench.dropped) == 1
    assert not bench.stops


def test_a_snapshot_does_not_take_the_room_of_the_journal(monkeypatch: pytest.MonkeyPatch) -> None:
    """Where it does not fit, it waits, and somebody is told; the journal goes on; once there is room it is written."""
    bench = Bench(segment_bytes=1 << 20)
    room = (LAST_SEGMENTS << 20) - 1
    monkeypatch.setattr(bench.disk, "free_bytes", lambda: room)

    def pass_time_and_append() -> str:
        bench.now += WARN_AGAIN_SECONDS + 1
        first = bench.pipeline.core.journal.last_index + 1
        bench.append(first, first + 5, commit_index=first + 4)
        bench.sync()
        bench.carry_out()  # it looks at the disk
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


def test_bytes_of_journal_make_snapshots_due_at_an_even_pace(monkeypatch: pytest.MonkeyPatch) -> None:
    """What is kept for the older snapshot does not put off the next one."""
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


def test_the_state_is_walked_between_turns(monkeypatch: pytest.MonkeyPatch) -> None:
    """Rows are hashed a chunk at a time, as they were at the index of the comparison whatever is applied meanwhile."""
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


def test_an_installation_ends_the_walk() -> None:
    """The view belongs to a state that is no longer this member's."""
    bench = Bench()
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


# A disk that is slow, or answers no more.


@pytest.mark.parametrize(
    "limits", [Limits(gate_turns=1), Limits(gate_turns=2), Limits(gate_turns=30), Limits(unsynced_bytes=1)]
)
def test_the_gate_is_bounded(limits: Limits) -> None:
    """While too much waits for the disk the member takes nothing in; commands of others are refused at once; then it goes on."""
    bench = Bench(limits=limits)
    first = 2
    for _ in range(100):
        bench.append(first, first, commit_index=1)
        first = bench.pipeline.core.journal.last_index + 1
    assert bench.pipeline.congested
    assert len(bench.unsynced) <= limits.gate_turns
    assert len(bench.pipeline._gate) <= limits.gate_turns + 1
    bench.pipeline.receive(LEADER, m.encode(m.Forward([7], [b"x"])))
    assert bench.sent[-1] == (LEADER, m.Refused([7], overloaded=True))
    bench.sync()
    assert not bench.pipeline.congested
    before = first
    bench.append(first, first, commit_index=1)
    assert bench.pipeline.core.journal.last_index == before


def test_a_write_that_never_returns_ends_the_member() -> None:
    """After `sync_seconds` without any frame becoming durable, and not before."""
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


def test_another_call_that_never_returns_ends_the_member() -> None:
    """A snapshot that hangs while it gets its name: there would never be another one, and the journal would grow for ever."""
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


def test_a_loop_that_stood_still_does_not_blame_the_disk() -> None:
    """A process that was stopped for a minute finds the answer of its disk behind the turn that looks for it."""
    bench = Bench(limits=Limits(sync_seconds=3.0))
    bench.append(2, 2, commit_index=1)
    bench.now += 60.0
    bench.pipeline.turn()
    bench.sync()
    bench.pass_time(5.0)
    assert not bench.stops


def test_a_single_voter_shows_what_is_on_its_disk_alone() -> None:
    """It counts as committed at once what it alone has to keep; whoever looks at its state must not see that before the sync."""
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


def test_large_snapshots_are_not_removed_on_the_thread_of_the_journal(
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


@pytest.mark.parametrize(("users", "budget"), [(0, 100), (2, 2 * core_module.ROW_BYTES)])
def test_the_log_in_memory_is_bounded_by_the_state(
    monkeypatch: pytest.MonkeyPatch, users: int, budget: int
) -> None:
    monkeypatch.setattr(core_module, "MIN_LOG_BUDGET_BYTES", 100)
    bench = Bench()
    core = bench.pipeline.core
    for name in "ab"[:users]:
        core.state.accounts.put_user(User(name, name, name, "h", "user", 0, "1.0"))
    for first in range(2, 1_002, 10):  # of one byte each
        bench.append(first, first + 9, commit_index=first + 9)
        bench.sync()
        bench.carry_out()
        assert core.journal.size_bytes <= 1.25 * budget
    assert bench.pipeline.snapshots_written == 1_000 // budget


def test_a_turn_answers_an_offer_that_came_before_the_link() -> None:
    bench = Bench()
    pipeline, name = bench.pipeline, snapshot_files.snapshot_name(50)
    pipeline.core.link_down(LEADER)
    pipeline.receive(LEADER, m.encode(m.SnapshotOffer(1, name, 50, 1)))
    pipeline.core.link_up(LEADER)
    pipeline.turn()
    bench.fetch(50, b"x")
    assert pipeline.halted, "the whole file was accepted, and its installation has begun"
