"""The port through which `api` meets the cluster.

`Replica` is what a request handler may do; `node.member.Member` is the real one, and tests of the API bring their
own. All times are seconds, all indexes are log indexes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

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
from deskraft.wire.cluster import ClusterStatus

if TYPE_CHECKING:
    from deskraft.node.archive.reader import ArchiveReader

# Reasons of `not_ready_because` for which the node still serves the page and stale reads.
NO_LEADER = "no leader is known"
READS_FAIL = "no linearizable read has succeeded recently"


class DiskFullError(UnavailableError):
    """Nothing was executed: it would make the state grow, and fewer than a quorum of the members have their reserve of disk."""


class NotYetError(UnavailableError):
    """Nothing was executed: it came with a later version than the one that the cluster works by, which waits for these members."""

    def __init__(self, version: int, members: list[str]) -> None:
        what = (
            f"{', '.join(members)} to run a newer release"
            if members
            else "its leader, or for an administrator to release the upgrade hold"
        )
        super().__init__(f"this needs cluster version {version}, and the upgrade is waiting for {what}")
        self.members = members


class OutcomeUnknownError(Exception):
    """The command may or may not take effect. Retry with the same idempotency key to learn which."""


class OverloadedError(Exception):
    """Nothing was executed: a queue is at its limit. Retry after a moment."""


class ChangeRefusedError(Exception):
    """Nothing was changed; `code` is stable (see `node.raft.membership.RefusedChangeError`), the text is for people."""

    def __init__(self, code: str, detail: str) -> None:
        super().__init__(detail)
        self.code = code
        self.detail = detail


class ChangeResult(Struct, frozen=True):
    """The change is in force. `index` is that of the configuration that holds it, old when it was so already."""

    index: int


class Statistics(Struct, frozen=True):
    """Counters and gauges of the node for `/metrics`; counters only grow while the process lives."""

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
    archive_damaged: tuple[int, ...] = ()  # the numbers of these segments


class Replica(Protocol):
    """One node's view of the replicated state."""

    @property
    def state(self) -> State:
        """The local state machine. Never keep it across an `await`: an installed snapshot replaces it."""
        ...

    @property
    def archive(self) -> ArchiveReader:
        """The bookings that have left the state."""
        ...

    @property
    def applied_index(self) -> int:
        """The index that `state` reflects."""
        ...

    @property
    def stopping(self) -> bool:
        """Whether a graceful stop has begun."""
        ...

    def now_ms(self) -> int:
        """The cluster's clock (median of the voters' clocks), never behind the state's."""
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
        """Carry out one command exactly once and wait until this node has applied it.

        Without `key` the node makes one for its own retries. Raises UnavailableError (DiskFullError, NotYetError), OutcomeUnknownError or
        OverloadedError; every answer of the state machine, refusals included, is returned.
        With `origin` (from version 2 on) what it does enters the security log.
        """
        ...

    async def read_index(self, timeout_seconds: float) -> int:
        """Wait until `state` reflects everything acknowledged before the call (a linearizable read); its index.

        Raises UnavailableError.
        """
        ...

    def receipt(self, index: int) -> bytes | None:
        """The digest of the state when entry `index` had been applied; None for what is forgotten or not applied yet."""
        ...

    @property
    def oldest_receipt(self) -> int:
        """The lowest index that `receipt` knows."""
        ...

    async def wait_until_applied(self, index: int, timeout_seconds: float) -> None:
        """Wait until `applied_index >= index`. Raises UnavailableError."""
        ...

    async def change_members(self, change: Change, timeout_seconds: float) -> ChangeResult:
        """Have the leader change who belongs to the cluster, and wait until the change is applied there.

        A change that is in force already is not made again. Raises ChangeRefusedError, UnavailableError or OutcomeUnknownError.
        """
        ...

    async def transfer_leadership(self, to: str | None, timeout_seconds: float) -> str:
        """Have that voter lead, or the most caught-up other one; the id of the leader that there is now.

        Raises ChangeRefusedError or UnavailableError.
        """
        ...

    async def write_snapshot(self, timeout_seconds: float) -> int:
        """Have this node write a snapshot of what it has applied; the index of it, or of the one it had already.

        Raises UnavailableError when it takes longer; the writing goes on.
        """
        ...

    def backup(self) -> tuple[BackupHead, FrozenState]:
        """The state as it is now, and what a backup of it says of itself. Costs nothing until it is walked."""
        ...

    def status(self) -> ClusterStatus:
        """This node's current view of the cluster; no peer is contacted."""
        ...

    def sightings(self) -> list[ObservedEvent]:
        """The cluster events observed since this process started, newest first."""
        ...

    def members_without_segment(self, segment: int) -> set[str]:
        """Those, this one included, that are known to have no sound copy of a segment of the archive. The others are being asked."""
        ...

    def not_ready_because(self) -> str | None:
        """None when this node can serve (born, a leader known, lag bounded, reads work), or why not."""
        ...

    def use_certificate(self, certificate: Certificate) -> list[str]:
        """Show the other members that certificate from now on.

        When TLS between members is required by it and was not before, and some are linked in clear or not at all: these, and nothing was changed.
        """
        ...

    @property
    def measurements(self) -> Measurements:
        """Histograms of the node for `/metrics`."""
        ...

    def statistics(self) -> Statistics:
        """Counters and gauges now."""
        ...


def node_key(request_id: int) -> str:
    """The idempotency key of a request that has none. It has no fingerprint, so no client may name it: their keys are printable."""
    return f"node\t{request_id:x}"
