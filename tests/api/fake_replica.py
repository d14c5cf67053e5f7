"""An in-memory single-node `Replica` for the API tests.

The fake applies real log entries to a real `State`; only consensus is missing. Tests advance the clock and inject failures
explicitly. The membership starts with the three nodes of the test configuration and follows the rules of
`node.raft.membership`; each change increments the configuration index.
"""

import asyncio
import shutil
import tempfile
import weakref
from datetime import datetime
from functools import cached_property
from itertools import count
from pathlib import Path

from deskraft.node.archive import segments
from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.measured_core import Measurements
from deskraft.node.observed_events import ObservedEvent, ObservedEvents
from deskraft.node.raft.digest_history import DigestHistory
from deskraft.node.raft.membership import (
    Change,
    Configuration,
    ConfigurationAt,
    MemberEntry,
    RefusedChangeError,
    Role,
    changed,
)
from deskraft.node.replica import ChangeRefusedError, ChangeResult, Statistics, UnavailableError, node_key
from deskraft.node.storage.backup import BackupHead
from deskraft.node.storage.disk import RealDisk
from deskraft.node.transport.certificates import Certificate
from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import (
    KEEP_CLIENT_KEY_MS,
    KEEP_NODE_KEY_MS,
    Command,
    Envelope,
    attributed,
    encode_batch,
    encode_envelope,
)
from deskraft.statemachine.state import FrozenState, State
from deskraft.statemachine.versions import VERSION
from deskraft.wire.cluster import ClusterStatus, MemberStatus


class FakeReplica:
    """Implements `node.replica.Replica`."""

    def __init__(self, now: str = "2026-11-22T12:00:00+00:00") -> None:
        self.state = State()
        self.state.version = VERSION  # Simulate a cluster that has finished upgrading.
        self.receipts = DigestHistory(0, self.state.digest)
        self.clock_ms = 0
        self.set_clock(now)
        self.stopping = False
        self.failure: Exception | None = None  # If set, `execute` and `read_index` raise this exception.
        # If set, `execute` raises this exception after applying the command.
        self.failure_after: Exception | None = None
        self.hang_seconds = 0.0  # `execute` and `read_index` sleep this long, ignoring their timeout.
        self.commands: list[Command] = []
        self.reads = 0
        self.damage: list[segments.DamagedSegmentError] = []
        self.without_segment = {"n1", "n2", "n3"}
        self.is_founding = False
        self.not_ready: str | None = None
        self.configuration = Configuration(
            "f0",
            tuple(
                MemberEntry(
                    f"n{i}",
                    f"127.0.0.1:{7000 + i}",
                    f"127.0.0.1:{8000 + i}",
                    voter=True,
                    incarnation=f"{i:032x}",
                )
                for i in (1, 2, 3)
            ),
        )
        self.configuration_index = 1
        self.measurements = Measurements()
        self.seen = ObservedEvents("n1", self.now_ms)
        self.leader_id = "n1"
        self.cluster = "test"  # The cluster's name.
        self.programs: dict[str, str] = {}  # Maps a member id to the release that the member runs.
        self.changes: list[Change] = []
        # If set, membership changes, leadership transfers and snapshots raise this exception.
        self.change_failure: Exception | None = None
        self._request_ids = count(1)

    @cached_property
    def disk(self) -> RealDisk:
        """Return a temporary directory that holds only the archive. The directory is created on first use."""
        disk = RealDisk(Path(tempfile.mkdtemp(prefix="deskraft-archive-")))
        disk.close()
        weakref.finalize(self, shutil.rmtree, disk.path, ignore_errors=True)
        return disk

    @cached_property
    def archive(self) -> ArchiveReader:
        return ArchiveReader(self.disk, self.disk.path, self.damage.append)

    def close_archive(self) -> None:
        """Close the archive's index, if a request has opened it."""
        if "archive" in vars(self) and (closed := self.archive.close()):
            closed.result()

    def members_without_segment(self, segment: int) -> set[str]:
        return self.without_segment if any(each.segment == segment for each in self.damage) else set()

    def store_archive(self) -> None:
        """Write the pending archive rows to segment files, as a real node does before a snapshot."""
        view = self.state.archive.view()
        for number, data in enumerate(segments.contents(self.disk, view)):
            segments.write(self.disk, number, data)
        self.state.archive.release(view.rows)

    def set_clock(self, now: str) -> None:
        """Set the cluster's clock to an instant in RFC 3339."""
        self.clock_ms = int(datetime.fromisoformat(now).timestamp() * 1000)

    def advance(self, seconds: float) -> None:
        """Advance the cluster's clock."""
        self.clock_ms += int(seconds * 1000)

    @property
    def applied_index(self) -> int:
        return self.state.index

    def now_ms(self) -> int:
        return max(self.clock_ms, self.state.now_ms)

    def knows_time(self) -> bool:
        return True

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
        if self.hang_seconds:
            await asyncio.sleep(self.hang_seconds)
        if self.failure is not None:
            raise self.failure
        self.commands.append(command)
        request_id = next(self._request_ids)
        envelope = Envelope(
            request_id,
            scope,
            key or node_key(request_id),
            fingerprint,
            KEEP_CLIENT_KEY_MS if key else KEEP_NODE_KEY_MS,
            self.now_ms() + int(timeout_seconds * 1000),
            session_id,
            command,
        )
        applied = self.state.apply(
            self.state.index + 1, encode_batch(self.now_ms(), [encode_envelope(attributed(envelope, origin))])
        )
        self.receipts.note(self.state.index, self.state.digest)
        await asyncio.sleep(0)
        if self.failure_after is not None:
            raise self.failure_after
        return applied.results[0][3]

    async def read_index(self, timeout_seconds: float) -> int:
        self.reads += 1
        if self.hang_seconds:
            await asyncio.sleep(self.hang_seconds)
        if self.failure is not None:
            raise self.failure
        return self.state.index

    def receipt(self, index: int) -> bytes | None:
        return self.receipts.at(index)

    @property
    def oldest_receipt(self) -> int:
        return self.receipts.oldest

    async def wait_until_applied(self, index: int, timeout_seconds: float) -> None:
        deadline = asyncio.get_running_loop().time() + timeout_seconds
        while self.state.index < index:
            if asyncio.get_running_loop().time() >= deadline:
                raise UnavailableError(f"index {index} is not applied yet")
            await asyncio.sleep(0.005)

    async def change_members(self, change: Change, timeout_seconds: float) -> ChangeResult:
        self.changes.append(change)
        await self._obstruct()
        try:
            new = changed(self.configuration, change)
        except RefusedChangeError as error:
            raise ChangeRefusedError(error.code, error.detail) from None
        if new != self.configuration:
            self.configuration = new
            self.configuration_index += 1
        return ChangeResult(self.configuration_index)

    async def transfer_leadership(self, to: str | None, timeout_seconds: float) -> str:
        await self._obstruct()
        target = to or next(each for each in self.configuration.voters if each != self.leader_id)
        if target not in self.configuration.by_id:
            raise ChangeRefusedError("unknown-member", f"the cluster has no node {target}")
        self.leader_id = target
        return target

    async def write_snapshot(self, timeout_seconds: float) -> int:
        await self._obstruct()
        return self.state.index

    async def _obstruct(self) -> None:
        if self.hang_seconds:
            await asyncio.sleep(self.hang_seconds)
        if self.change_failure is not None:
            raise self.change_failure

    def backup(self) -> tuple[BackupHead, FrozenState]:
        placed = ConfigurationAt(self.configuration_index, self.configuration)
        return BackupHead("demo", "n1", self.now_ms(), self.state.index, 1, placed), self.state.freeze()

    def status(self) -> ClusterStatus:
        index, digest = self.state.index, self.state.digest.hex()
        members = [
            MemberStatus(
                seat.id,
                seat.raft,
                seat.api,
                self._role_of(seat),
                True,
                index if seat.id == "n1" else None,
                seat.voter,
                seat.incarnation,
                disk_low=False,
                program=self.programs.get(seat.id, ""),
            )
            for seat in self.configuration.members
        ]
        role: Role = "leader" if self.leader_id == "n1" else "follower"
        return ClusterStatus(
            self.cluster,
            "n1",
            role,
            self.leader_id,
            1,
            index,
            index,
            digest,
            members,
            self.configuration_index,
            self.configuration.founding,
            self.state.version,
            self.state.upgrades_held,
        )

    def _role_of(self, seat: MemberEntry) -> Role:
        if seat.id == self.leader_id:
            return "leader"
        return "follower" if seat.voter else "learner"

    def sightings(self) -> list[ObservedEvent]:
        return self.seen.newest_first()

    def not_ready_because(self) -> str | None:
        return self.not_ready

    def use_certificate(self, certificate: Certificate) -> list[str]:
        return []

    def statistics(self) -> Statistics:
        return Statistics(0, 0, 0.0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, False, True, 0.0)
