"""The simulator's invariant checks.

Each term has one leader, members agree on committed entries and on the digest at each index, no acknowledged write is lost, no
linearizable read is stale, no seat is double-booked, and log time does not run ahead of true time.
"""

from collections.abc import Iterable, Mapping

from deskraft.node.raft.log import operations
from deskraft.node.raft.membership import ENTRY_PREFIX, Configuration, decode_entry
from deskraft.node.storage import erasure, snapshot_files
from deskraft.node.storage.wal import scan_journal
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.protocol import decode_batch
from deskraft.statemachine.snapshot.frames import SnapshotError
from deskraft.statemachine.state import State
from scripts.tools.members.virtual import EPOCH_MS, ViolationError
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.workloads.clients import Operation
lazy from scripts.tools.simulator.workloads.product import Product
lazy from scripts.tools.simulator.workloads.sso import Visitors
lazy from scripts.tools.simulator.world import World

MAX_AHEAD_MS = 1_000


class Checker:
    """Records observations during a run, and raises ViolationError when an invariant is violated."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.leaders: dict[int, str] = {}
        self._committed: dict[int, tuple[bytes, int]] = {}
        self.membership_at = 0  # The log index of the latest committed configuration.
        self.configuration: Configuration | None = None  # The latest committed configuration.
        self._digests: dict[int, bytes] = {}
        # By member id: its boot count, and the index up to which its log has been checked.
        self._checked: dict[str, tuple[int, int]] = {}
        self.log_time_promised = True
        self.began_anew = False
        self._checked_at: dict[str, tuple[object, ...]] = {}
        self.newest_answer = 0
        self.newest_read = 0

    @property
    def newest_seen(self) -> int:
        """Return the highest log index that any client has seen. Linearizability orders all later requests after this index."""
        return max(self.newest_answer, self.newest_read)

    def begin_anew(self) -> None:
        """Reset the recorded history after all disks were lost, because the members will bootstrap a new cluster."""
        self.began_anew = True
        self.membership_at, self.configuration = 0, None
        for known in (self.leaders, self._committed, self._digests, self._checked, self._checked_at):
            known.clear()

    def has_committed(self, index: int) -> bool:
        """Return whether any member has committed the entry at `index`."""
        return index in self._committed

    def committed(self, index: int) -> bytes | None:
        """Return the command of the committed entry at `index`, or None if no member has committed that index."""
        entry = self._committed.get(index)
        return None if entry is None else entry[0]

    def check(self, node: SimNode) -> None:
        """Check election safety, agreement on committed entries, and equal digests at equal indexes. Called after every node step."""
        core = node.core
        assert core is not None
        guard = core.guard
        what = (core, node.boots, guard.leading, guard.term, guard.commit_index, core.applied_index)
        if self._checked_at.get(node.node_id) == what:
            return  # Skip the checks if nothing has changed, as after most turns.
        if guard.leading:
            leader = self.leaders.setdefault(guard.term, node.node_id)
            if leader != node.node_id:
                raise ViolationError(f"two leaders in term {guard.term}: {leader} and {node.node_id}")
        # A single voter marks an entry committed before syncing it. Until the sync, no client sees the entry and a crash may lose it.
        commit = min(guard.commit_index, node.durable_index)
        applied, state = core.applied_index, core.state
        if applied > node.durable_index:
            raise ViolationError(
                f"{node.node_id} shows entry {applied}, and has {node.durable_index} on its disk"
            )
        self._checked_at[node.node_id] = what
        boots, start = self._checked.get(node.node_id, (-1, 0))
        if boots != node.boots:
            start = core.journal.first_index
        if commit > start or boots != node.boots:
            self._compare(node, start, commit)
        true_ms = EPOCH_MS + self._world.now * 1000
        if self.log_time_promised and state.now_ms > true_ms + MAX_AHEAD_MS:
            raise ViolationError(f"log time runs {state.now_ms - true_ms:.0f} ms ahead at entry {applied}")
        digest = state.digest
        if self._digests.setdefault(applied, digest) != digest:
            raise ViolationError(f"{node.node_id} has another digest at entry {applied}")

    def _compare(self, node: SimNode, start: int, commit: int) -> None:
        assert node.core is not None
        journal = node.core.journal
        for index in range(max(start + 1, journal.first_index), commit + 1):
            entry = journal.entry_at(index)
            if self._committed.setdefault(index, (entry[0], entry[2])) != (entry[0], entry[2]):
                cluster_id = node.core.applied_membership.configuration.founding
                if self.configuration is not None and self.configuration.founding not in ("", cluster_id):
                    raise ViolationError(
                        f"{node.node_id} belongs to an empty cluster beside data, with another committed entry {index}"
                    )
                raise ViolationError(f"{node.node_id} holds another committed entry {index}")
            if entry[0][:2] == ENTRY_PREFIX and index > self.membership_at:
                self.membership_at, self.configuration = index, decode_entry(entry[0])
        self._checked[node.node_id] = node.boots, max(start, commit)

    def no_place(self, node: SimNode) -> None:
        """Check that a member that stopped as removed or replaced is really absent from the latest committed configuration."""
        member = None if self.configuration is None else self.configuration.by_id.get(node.node_id)
        if member is not None and member.incarnation == node.identity.incarnation:
            raise ViolationError(
                f"{node.node_id} stopped though it belongs to the cluster: {node.stopped_because}"
            )

    def answered(self, operation: Operation, index: int) -> None:
        """Check that an operation took effect at a later log index than any that clients had seen before it was invoked."""
        if index <= operation.floor:
            raise ViolationError(
                f"{operation.key} took effect at entry {index}, before entry {operation.floor}, which had been "
                "answered or read before it was asked"
            )
        self.newest_answer = max(self.newest_answer, index)

    def read(self, node: SimNode, applied: int, floor: int) -> None:
        """Check that a linearizable read, served at index `applied`, is no older than `floor`, the index seen before the read began."""
        if applied < floor:
            raise ViolationError(
                f"stale read on {node.node_id}: entry {applied} after entry {floor} had been seen"
            )
        self.newest_read = max(self.newest_read, applied)

    def must_hold(self, operations: Iterable[Operation], state: State, where: str) -> None:
        """Check that the state or its archive reflects every acknowledged booking and cancellation among the operations."""
        in_state = state.bookings.by_id
        with_archive: Mapping[str, Booking] | None = None  # Loaded lazily, at most once.
        for operation in operations:
            outcome = operation.outcome
            if outcome is None or not isinstance(result := outcome.result, Booking) or not outcome.ok:
                continue
            if (booking := in_state.get(result.id)) is None:
                if with_archive is None:
                    with_archive = self._world.archives.bookings(state)
                booking = with_archive.get(result.id)
            if booking is None or (operation.kind == "cancel" and booking.status != "cancelled"):
                raise ViolationError(
                    f"{where}: acknowledged {operation.kind} {operation.key} is missing (entry {result.revision})"
                )

    def end(self) -> None:
        """Check the end state: one leader, converged members, all requests answered, no acknowledged write lost, no double booking."""
        nodes = self._world.nodes
        if self.configuration is None:
            raise ViolationError("the cluster never formed")
        # A learner without an incarnation may never have been started, if the response to its addition never reached the operator.
        members = {
            member.id for member in self.configuration.members if member.voter or member.incarnation != ""
        }
        members |= {id_ for id_ in self.configuration.by_id if id_ in nodes and nodes[id_].core is not None}
        cores = [node.core for node in nodes.values() if node.core is not None]
        if {core.node_id for core in cores} != members:
            raise ViolationError(
                f"alive: {sorted(core.node_id for core in cores)}, members: {sorted(members)}, "
                f"stopped: { {id_: node.stopped_because for id_, node in nodes.items() if node.stopped_because} }"
            )
        if len({(core.applied_index, core.state.digest) for core in cores}) != 1:
            described = {
                core.node_id: (
                    core.role,
                    core.guard.term,
                    core.applied_index,
                    core.journal.last_index,
                    sorted(core.guard.needs_snapshot),
                )
                for core in cores
            }
            raise ViolationError(f"members did not converge: {described}")
        if len({core.state.checksum() for core in cores}) != 1:
            # The digest covers the applied commands and outcomes, whereas the checksum covers the resulting tables.
            raise ViolationError("members have equal digests and other tables")
        for core in cores:
            if core.alarm:
                raise ViolationError(f"{core.node_id} is still alarmed: {core.alarm}")
            _check_round_trip(core.node_id, core.state)
        for id_, node in sorted(nodes.items()):
            if (
                node.core is not None
                and len(names := snapshot_files.published(node.disk)) > snapshot_files.KEPT
            ):
                raise ViolationError(f"{id_} keeps {names}, though nobody fetches any")
            if node.core is not None:
                self._world.archives.check(node)
            if self._world.settings.short_retention and node.core is not None:
                self._has_forgotten(node, node.core.state)
        if {core.journal.membership for core in cores} != {cores[0].applied_membership}:
            raise ViolationError("members disagree about who they are")
        leaders = [core for core in cores if core.guard.leading]
        if len(leaders) != 1:
            raise ViolationError(f"{len(leaders)} leaders after the calm")
        state = leaders[0].state
        for operation in self._world.operations:
            if operation.outcome is None:
                raise ViolationError(f"{operation.key} was never answered ({operation.attempts} attempts)")
        self.must_hold(self._world.operations, state, "end")
        self._no_overlap(state)

    def _has_forgotten(self, node: SimNode, state: State) -> None:
        """Check that, once an erasure's deadline has passed, no WAL segment or snapshot header holds a command from before the erasure."""
        now_ms = EPOCH_MS + int(self._world.now * 1000)
        overdue = [
            at_ms for at_ms in state.accounts.erased_at_ms if at_ms + erasure.FORGOTTEN_WITHIN_MS < now_ms
        ]
        if not overdue:
            return
        commands: list[bytes] = []
        for _, _, segment in scan_journal(node.disk, self._world.settings.segment_bytes):
            for operation in (each for payload in segment.payloads for each in operations(payload)):
                match operation:
                    case ["a", _, _, command]:
                        commands.append(command)
                    case ["r", previous, last]:
                        commands += [previous[0], last[0]]
        for name in snapshot_files.published(node.disk):
            head, _ = snapshot_files.load(node.disk, name, versions=state.versions)
            commands += [head.previous[0], head.last[0]]
        batches = [each for each in commands if each[:1] == b"\x00" and each[:2] != ENTRY_PREFIX]
        if min((decode_batch(each[1:]).stamp_ms for each in batches), default=now_ms) <= overdue[-1]:
            raise ViolationError(f"the disk of {node.node_id} remembers who was erased")

    def kept(self, product: Product | Visitors) -> None:
        """Run a workload's own end-of-run checks, and raise ViolationError for the first violation."""
        state = next(node.core.state for node in self._world.nodes.values() if node.core is not None)
        found = product.complaints(state)
        if found:
            for line in found:
                self._world.note(line)
            raise ViolationError(f"the product: {found[0]}")

    @staticmethod
    def _no_overlap(state: State) -> None:
        taken: dict[tuple[str, str, int], str] = {}
        for booking in state.bookings.by_id.values():
            if booking.status != "confirmed":
                continue
            for cell in range(booking.start_cell, booking.end_cell):
                place = (booking.space_id, booking.seat_id, cell)
                if place in taken:
                    raise ViolationError(f"{booking.id} and {taken[place]} overlap")
                taken[place] = booking.id


def _check_round_trip(node_id: str, state: State) -> None:
    """Raise `ViolationError` unless a snapshot of the state loads, and gives the same tables."""
    try:
        tables = differences(state)
    except SnapshotError as error:
        raise ViolationError(f"a snapshot of {node_id} does not load: {error}") from error
    if tables:
        raise ViolationError(f"a snapshot of {node_id} gives other tables: {', '.join(tables)}")
