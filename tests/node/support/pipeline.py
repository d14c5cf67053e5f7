"""One member's pipeline, with the test in the place of its leader, its disk's thread and its clock."""

import random
from collections.abc import Callable

from deskraft.node.pipeline import OnJournal, Pipeline, Sequence, Work
from deskraft.node.raft import engine
from deskraft.node.raft import messages as m
from deskraft.node.raft.log import NO_OP, Entry
from deskraft.node.raft.membership import ConfigurationAt, Introduction, bootstrap_configuration
from deskraft.node.storage import snapshot_files
from deskraft.node.storage.disk_watch import LIMITS, Limits
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.statemachine.state import State
from scripts.tools.members.virtual import SteppedMember
from scripts.tools.simulator.disk import SimDisk

IDS = ("n1", "n2", "n3")
BOOTSTRAP_COMMAND = ConfigurationAt(
    0, bootstrap_configuration({node_id: (f"{node_id}:1", f"{node_id}:2") for node_id in IDS})
)
LEADER = "n2"


class Bench(SteppedMember):
    """A manually stepped pipeline host. Journal frames wait for `sync`, and background sequences wait for `carry_out`."""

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

    # Callbacks that the pipeline calls on its host.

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

    # Helpers for tests.

    def sync(self) -> None:
        """Make all submitted journal frames durable, then run a pipeline turn if one is due."""
        super().sync()
        if self.turn_due:
            self.pipeline.turn()

    def carry_out(self, before: Callable[[Work], None] = lambda _work: None) -> None:
        """Run all queued sequences to completion, in order. Call `before` ahead of each work item."""

        def prepare(work: Work) -> None:
            before(work)
            if isinstance(work, OnJournal):
                self.sync()

        while self.sequences:
            self.complete(self.sequences.pop(0), prepare)

    def pass_time(self, seconds: float) -> None:
        """Advance the clock by `seconds`, running a pipeline turn every 50 ms."""
        for _ in range(round(seconds / 0.05)):
            self.now += 0.05
            self.pipeline.turn()

    def append(self, first: int, last: int, commit_index: int, term: int = 1) -> None:
        """Deliver the entries `first` to `last` from the leader, then run a pipeline turn."""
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
        """Deliver the leader's offer of a snapshot at `index`, and return the snapshot's bytes. Only its last entry has the given `term`."""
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
        """Deliver `data` as the first chunk of the snapshot at `index`."""
        self.pipeline.receive(LEADER, m.encode(m.SnapshotChunk(snapshot_files.snapshot_name(index), 0, data)))
