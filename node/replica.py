"""The interface through which `api` accesses the cluster.

`Replica` defines the operations available to request handlers. `node.member.Member` is the production implementation; API tests
supply their own. All durations are in seconds, and all indexes are log indexes.
"""

from typing import Protocol

from msgspec import Struct

from deskraft.node.errors import UnavailableError as UnavailableError
from deskraft.node.measured_core import Measurements
from deskraft.node.observed_events import ObservedEvent
from deskraft.node.raft.membership import Change
from deskraft.node.storage.backup import BackupHead
from deskraft.node.transport.certificates import Certificate
from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import FrozenState, State
from deskraft.wire.cluster import ClusterStatus, ConditionView
lazy from deskraft.node.archive.reader import ArchiveReader

# Results of `not_ready_because` with which the node still serves the web page and stale reads.
NO_LEADER = "no leader is known"
READS_FAIL = "no linearizable read has succeeded recently"


class DiskFullError(UnavailableError):
    """Nothing was executed for lack of disk space: on a quorum of the members for a command, or on this member for a snapshot."""


class NotYetError(UnavailableError):
    """The command was not executed: it needs a later cluster version. `members` lists the members that block the upgrade."""

    def __init__(self, version: int, members: list[str]) -> None:
        blocker = (
            f"{', '.join(members)} to run a newer release"
            if members
            else "its leader, or for an administrator to release the upgrade hold"
        )
        super().__init__(f"this needs cluster version {version}, and the upgrade is waiting for {blocker}")
        self.members = members


class OutcomeUnknownError(Exception):
    """The command may or may not take effect. Retry with the same idempotency key to get the outcome."""


class OverloadedError(Exception):
    """Nothing was executed: a queue is at its limit. Retry after a moment."""


class ChangeRefusedError(Exception):
    """A membership change or leadership transfer was refused, and nothing was changed.

    `code` is stable (see `node.raft.membership.RefusedChangeError`); `detail` is a human-readable message.
    """

    def __init__(self, code: str, detail: str) -> None:
        super().__init__(detail)
        self.code = code
        self.detail = detail


class ChangeResult(Struct, frozen=True):
    """A successful membership change. `index` is that of the resulting configuration; an older index if nothing had to change."""

    index: int


class Statistics(Struct, frozen=True):
    """The node's counters and gauges for `/metrics`. Counters never decrease during the life of the process."""

    journal_bytes: int
    journal_syncs: int
    journal_sync_seconds: float
    entries_applied: int
    commands_applied: int
    snapshots_written: int
    snapshots_installed: int
    elections: int
    leader_changes: int
    read_rounds: int
    commands_pending: int
    snapshot_index: int
    disk_free_bytes: int
    disk_reserve_bytes: int
    disk_low: bool
    may_grow: bool
    clock_skew_seconds: float
    archive_rows: int = 0
    archive_pending_rows: int = 0
    archive_indexed_rows: int = 0
    archive_damaged_segments: int = 0
    archive_missing_rows: int = 0
    archive_blocks_snapshots: bool = False
    archive_fetched_segments: int = 0
    archive_damaged: tuple[int, ...] = ()  # The numbers of the damaged archive segments.
    time_ahead_seconds: float = 0.0  # How far log time is ahead of the median of the clocks.
    disagreement: str = ""  # See `Core.disagreement`.
    clock_alarm: str = ""  # See `Core.clock_alarm`.
    condition: ConditionView | None = None
    recent_sync_seconds: float | None = None  # See `RecentSyncs.usual_seconds`.
    archive_blocking_damage_seconds: float = 0.0  # See `ArchiveKeeper.blocking_damage_seconds`.


class LeaderHost(Protocol):
    """The part of a member's interface that all of the leader's background work uses."""

    @property
    def state(self) -> State:
        """The member's current state machine; see `Replica`."""
        ...

    @property
    def is_active_leader(self) -> bool:
        """Whether this member leads, has applied an entry of its own term, and is not about to step down."""
        ...

    def now_ms(self) -> int:
        """Return the cluster's clock in Unix milliseconds; see `Replica`."""
        ...

    async def read_index(self, timeout_seconds: float) -> int:
        """Wait until a linearizable read can be served, and return the read index; see `Replica`."""
        ...


class Replica(Protocol):
    """One node's view of the replicated state."""

    @property
    def state(self) -> State:
        """The local state machine. Never keep it across an `await`: an installed snapshot replaces it."""
        ...

    @property
    def archive(self) -> ArchiveReader:
        """The reader of past bookings that were moved from the state to the archive on disk."""
        ...

    @property
    def applied_index(self) -> int:
        """The index of the last log entry applied to `state`."""
        ...

    @property
    def stopping(self) -> bool:
        """Whether a graceful stop has begun."""
        ...

    def now_ms(self) -> int:
        """Return the cluster time (the median of the voters' clocks), but never less than the time of the last applied entry."""
        ...

    def knows_time(self) -> bool:
        """Return False while `now_ms` may be far off: no majority's clocks have been heard yet, or their jump is refused."""
        ...

    async def execute(
        self,
        command: Command,
        *,
        scope: str,
        key: str | None,
        fingerprint: bytes,
        session_id: str,
        timeout_seconds: float,
        origin: Origin | None = None,
    ) -> Outcome:
        """Execute a command exactly once, and wait until this node has applied it.

        Without `key`, the node generates an idempotency key for its own retries. With `origin` (from cluster version 2 on), the
        command's actions are recorded in the security log.

        Every outcome of the state machine is returned, including rejections. Raises UnavailableError (DiskFullError,
        NotYetError), OutcomeUnknownError or OverloadedError.
        """
        ...

    async def read_index(self, timeout_seconds: float) -> int:
        """Wait until `state` reflects every write acknowledged before this call (a linearizable read), and return the applied index.

        Raises UnavailableError.
        """
        ...

    def receipt(self, index: int) -> bytes | None:
        """Return the state digest after entry `index`, or None if the digest was evicted or the entry is not applied yet."""
        ...

    @property
    def oldest_receipt(self) -> int:
        """The lowest log index for which `receipt` returns a digest."""
        ...

    async def wait_until_applied(self, index: int, timeout_seconds: float) -> None:
        """Wait until `applied_index >= index`. Raises UnavailableError."""
        ...

    async def change_members(self, change: Change, timeout_seconds: float) -> ChangeResult:
        """Request a membership change from the leader, and wait until the leader has applied it.

        A change that is already in force is not repeated. Raises ChangeRefusedError, UnavailableError or OutcomeUnknownError.
        """
        ...

    async def transfer_leadership(self, to: str | None, timeout_seconds: float) -> str:
        """Transfer leadership to the voter `to`, or to any caught-up voter if `to` is None. Return the new leader's id.

        Raises ChangeRefusedError or UnavailableError.
        """
        ...

    async def write_snapshot(self, timeout_seconds: float) -> int:
        """Write a snapshot of this node's applied state and return its index. If nothing has changed, return the last snapshot's index.

        Raises UnavailableError on timeout; the snapshot is then still written in the background. Raises DiskFullError if
        the snapshot does not fit on this node's disk.
        """
        ...

    def backup(self) -> tuple[BackupHead, FrozenState]:
        """Return a backup header and a frozen view of the current state. The view costs nothing until it is iterated."""
        ...

    def status(self) -> ClusterStatus:
        """Return this node's current view of the cluster, without contacting any peer."""
        ...

    def sightings(self) -> list[ObservedEvent]:
        """Return the cluster events observed since this process started, newest first."""
        ...

    def members_without_segment(self, segment: int) -> set[str]:
        """Return the members, including this node, known to lack an intact copy of an archive segment. The other peers are queried."""
        ...

    @property
    def is_founding(self) -> bool:
        """Whether this node started without data, and the cluster was bootstrapped less than `FOUNDING_MS` ago."""
        ...

    def not_ready_because(self) -> str | None:
        """Return why this node cannot serve requests, or None if it is ready.

        A ready node is bootstrapped, has a known leader and bounded lag, and can serve linearizable reads.
        """
        ...

    def use_certificate(self, certificate: Certificate) -> list[str]:
        """Use the certificate for new peer links, and return [].

        If the certificate's settings newly require TLS while some peers are disconnected or on plaintext links, change nothing
        and return those peers.
        """
        ...

    @property
    def measurements(self) -> Measurements:
        """Histograms of the node for `/metrics`."""
        ...

    def statistics(self) -> Statistics:
        """Return the node's current counters and gauges."""
        ...


def node_key(request_id: int) -> str:
    """Return the idempotency key for a request that came without one.

    Such a request has no fingerprint, so clients must be unable to use its key: the key contains a tab, and client keys are printable.
    """
    return f"node\t{request_id:x}"
