"""A cluster member with a virtual clock and an in-memory disk, on which tools and tests run the production `Pipeline`.

`VirtualMember` builds the identity, the storage and the core. Its subclasses decide when I/O completes: immediately or on
demand in `SteppedMember` (directed tests, scenarios), and after random delays in the simulator's `SimNode`.
"""

import random
from abc import abstractmethod
from collections.abc import Callable, Iterable

from deskraft.node.errors import FailStopError
from deskraft.node.pipeline import OnJournal, OnThread, Pipeline, Port, Sequence, Work
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Changed, CommandResult, Fail, ReadReady
from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import ConfigurationAt, bootstrap_configuration
from deskraft.node.raft.program import Program
from deskraft.node.raft.proposals import Failure
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk_watch import LIMITS
from deskraft.node.storage.snapshot_files import CorruptSnapshotError, SnapshotHead
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSIONS
from scripts.tools.simulator.disk import SimDisk

EPOCH_MS = 1_800_000_000_000
NEVER = 1 << 40  # A snapshot interval, in entries, that is never reached.


class ViolationError(AssertionError):
    """An invariant was violated."""


def initial_configuration(node_ids: Iterable[str]) -> ConfigurationAt:
    """Return the configuration that a cluster.yml listing these members would produce."""
    return ConfigurationAt(
        0, bootstrap_configuration({id_: (f"{id_}:7000", f"{id_}:8000") for id_ in node_ids})
    )


class VirtualMember(Port):
    """A member with an in-memory disk that survives crashes, and a pipeline that exists only while the member is running."""

    def __init__(self, node_id: str, disk: SimDisk, clock: Callable[[], float]) -> None:
        self.node_id = node_id
        self.disk = disk
        self.clock = clock
        self.pipeline: Pipeline | None = None
        self.program: Program | None = None  # None means the current release.
        self.wants_vote = True
        self.skew_ms = 0  # How far this member's wall clock is ahead of true time.
        self.ungated = False  # Planted defect: release effects before their WAL frames are durable.

    @property
    def core(self) -> Core | None:
        return None if self.pipeline is None else self.pipeline.core

    def wall_ms(self) -> int:
        """Return the true wall-clock time in milliseconds, without this member's skew."""
        return EPOCH_MS + int(self.clock() * 1000)

    @abstractmethod
    def make_rng(self) -> random.Random:
        """Return the random number generator for a new core."""

    def read_identity(self, configuration: ConfigurationAt, incarnation: str) -> None:
        """Load the identity stored on the disk, or create it from the arguments if the disk is empty."""
        self.identity = data_directory.read_identity(
            self.disk, "desks", self.node_id, configuration, lambda: incarnation
        )

    def open_storage(self, segment_bytes: int) -> data_directory.Opened:
        """Recover the log and the state."""
        versions = self.program.versions if self.program else VERSIONS
        opened = data_directory.open_storage(self.disk, self.identity, segment_bytes, versions=versions)
        self.log = opened.log
        self.durable_index = opened.journal.last_index  # the last entry that would survive a crash now
        self.submitted = 0  # The sequence number of the last submitted WAL frame.
        return opened

    def core_factory(self) -> Callable[..., Core]:
        """Return the callable that builds the core: `Core`, or a subclass that takes the same arguments."""
        return Core

    def make_core(self, journal: RaftLog, state: State, head: SnapshotHead | None) -> Core:
        return self.core_factory()(
            node_id=self.node_id,
            incarnation=self.identity.incarnation,
            known_index=self.identity.known_index,
            wants_vote=self.wants_vote,
            program=self.program,
            journal=journal,
            state=state,
            applied_index=head.last_index if head else 1,
            restored=(head.previous, head.last) if head else None,
            monotonic=self.clock,
            wall_ms=lambda: self.wall_ms() + self.skew_ms,
            rng=self.make_rng(),
        )

    def snapshot(self) -> None:
        """Write a snapshot of everything applied."""
        if self.pipeline is not None:
            self.pipeline.snapshot()

    def flush(self) -> None:
        """Do nothing, because outgoing messages are not buffered."""

    def turned(self, applied: bool) -> None:
        if self.ungated and self.pipeline is not None:
            self.pipeline.synced(self.submitted)

    def installed(self) -> None:
        assert self.core is not None
        self.durable_index = self.core.journal.last_index

    def drop_link(self, peer_id: str, why: str) -> None:
        raise ViolationError(f"{self.node_id} drops {peer_id}, a correct member: {why}")


class SteppedMember(VirtualMember):
    """A member with instant I/O: the WAL is synced after each turn unless `disk_waits` is set, and background work runs inline."""

    segment_bytes = 64 << 10
    snapshot_every = NEVER
    limits = LIMITS

    def __init__(self, node_id: str, clock: Callable[[], float], configuration: ConfigurationAt) -> None:
        super().__init__(node_id, SimDisk(random.Random(node_id)), clock)
        self.configuration = configuration  # Read from cluster.yml, or fetched from a peer when joining.
        self.incarnation = f"disk of {node_id}"
        self.disk_waits = False
        self.installs = 0
        self.answers: dict[int, Outcome] = {}
        self.failures: dict[int, Failure] = {}
        self.reads: dict[int, int] = {}  # read indexes by token
        self.changes: dict[int, Changed] = {}
        self._defect: BaseException | None = None

    @property
    def alive(self) -> Core:
        """Return the core. Raise ValueError if the member is down."""
        if self.core is None:
            raise ValueError(f"{self.node_id} is down" + (f": {self.failed}" if self.failed else ""))
        return self.core

    def boot(self) -> Core:
        """Start the member from the contents of its disk, and return its core."""
        self.read_identity(self.configuration, self.incarnation)
        opened = self.open_storage(self.segment_bytes)
        self.unsynced: list[tuple[bytes, int, bytes]] = []
        self.failed = ""  # The error message, if the member has fail-stopped.
        self.frozen = self.turn_due = False
        self.pipeline = Pipeline(self, self.disk, opened, self.snapshot_every, self.clock, self.limits)
        return self.pipeline.core

    def wipe(self) -> None:
        """Replace the disk by an empty one."""
        self.disk = SimDisk(random.Random(self.node_id))
        self.incarnation += " again"

    def turn(self) -> None:
        """Run pipeline turns until the pipeline requests no further turn."""
        self.turn_due = True
        while self.turn_due and self.pipeline is not None and not self.frozen:
            self.turn_due = False
            self.pipeline.turn()
            # Re-raise here, because the pipeline discards every error after its first.
            if self._defect is not None:
                raise self._defect
            if not self.disk_waits:
                self.sync()

    def write(self) -> None:
        """Make the submitted WAL frames durable without notifying the pipeline."""
        if self.unsynced and self.core is not None:
            for payload, max_index, preamble in self.unsynced:
                self.log.append([payload], max_index, preamble)
            self.unsynced = []
            self.durable_index = self.core.journal.last_index

    def sync(self) -> None:
        """Make the submitted WAL frames durable, and release the messages and responses that waited for them."""
        self.write()
        if self.pipeline is not None:
            self.pipeline.synced(self.submitted)

    def receive(self, peer_id: str, message: m.Message) -> None:
        if self.pipeline is not None:
            self.pipeline.receive(peer_id, m.encode(message))
            self.turn()

    # The remaining methods of the `Port` interface; subclasses implement `send`.

    def submit(self, payload: bytes, max_index: int, preamble: bytes) -> int:
        self.submitted += 1
        self.unsynced.append((payload, max_index, preamble))
        return self.submitted

    def perform(self, effect: CommandResult | Fail | ReadReady | Changed) -> None:
        match effect:
            case CommandResult(id_) | Fail(id_) if id_ in self.answers or id_ in self.failures:
                raise ViolationError(f"{self.node_id} answers request {id_} twice")
            case ReadReady(token) if token in self.reads:
                raise ViolationError(f"{self.node_id} answers read {token} twice")
            case CommandResult(id_, outcome):
                self.answers[id_] = outcome
            case Fail(id_, failure):
                self.failures[id_] = failure
            case ReadReady(token, index):
                self.reads[token] = index
            case Changed(id_):
                self.changes[id_] = effect

    def run(self, sequence: Sequence) -> None:
        self.complete(sequence, lambda _work: None)

    def complete(self, sequence: Sequence, before: Callable[[Work], None]) -> None:
        """Run all work items of a background sequence inline, calling `before` ahead of each item."""
        pipeline = self.pipeline
        assert pipeline is not None
        work = pipeline.advance(sequence)
        while work is not None:
            before(work)
            if isinstance(work, OnJournal):
                self.write()
            try:
                result = work.task() if isinstance(work, OnJournal | OnThread) else None
            except (OSError, CorruptSnapshotError) as error:
                work = pipeline.advance(sequence, error=error)
            else:
                work = pipeline.advance(sequence, result)

    def wake(self) -> None:
        self.turn_due = True

    def installed(self) -> None:
        super().installed()
        self.installs += 1

    def note(self, message: str) -> None:
        """Log a message. The default implementation discards it."""

    def alarm(self, message: str) -> None:
        self.note(f"alarm: {message}")

    def stopped(self, message: str, cause: BaseException) -> None:
        if not isinstance(cause, FailStopError):
            self._defect = cause
            raise cause
        self.pipeline, self.failed = None, message
