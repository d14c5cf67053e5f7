"""Offline verification: reads a member's files or a backup completely and replays them with the production code.

A backup is verified with its recovery key. Without the key it can only be checked for damage, not for its origin or content.

A directory is verified in this order. Each failed check is a *fault*, and any fault fails the verification.

1. The checksums of the identity file, journal frames and snapshots match.
2. Replay: every entry is applied, starting from the oldest snapshot that the journal reaches (or from the empty state).
   At each later snapshot, the replayed state must have that snapshot's digest, checksum and configuration. The hash
   chain is thus unbroken from the first snapshot on.
3. No acknowledged write is lost: every outcome that the oldest state or the replay stored under a client's idempotency
   key is still stored, unchanged, until it expires; and every booking ever made still exists.
4. Each state is internally consistent (`faults_of_state`), by an independent computation: no two live bookings of a
   seat overlap, the bitmaps match the live bookings, and a snapshot round trip gives the same state.
5. Every archive row is read, and their rolling hash equals the hash in the state, which is part of the digest that
   members compare.

Limits: entries at the end of a journal may be uncommitted; they are replayed and counted like the others. Damage that a member
would mistake for a torn write only produces a note (`node.storage.wal` explains why).
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from msgspec import Struct

from deskraft.node.archive import segments
from deskraft.node.errors import StorageError
from deskraft.node.failed_steps import Position, Step, advice, current_step, describe_subject
from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import ENTRY_PREFIX, ConfigurationAt
from deskraft.node.storage import backup, data_directory, diverged_mark
from deskraft.node.storage import snapshot_files as snapshots
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.storage.data_directory import DiskIdentity
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.snapshot_files import SnapshotHead
from deskraft.node.storage.wal import SEGMENT_BYTES, scan_journal
from deskraft.statemachine.accounts.users.model import AccountErased, UserBlocked
from deskraft.statemachine.archive.rows import ArchiveView, Row, decode_facts
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.snapshot.codec import SnapshotError, table_checksums
from deskraft.statemachine.state import Applied, State, restore
from deskraft.statemachine.store.occupancy import day_masks
from deskraft.statemachine.versions import UnknownVersionError

MAX_FAULTS = 50  # The maximum number of faults listed of each kind; the rest are only counted.


class Examined(Struct):
    """The verification report on a data directory or a backup. It passes if there are no faults and no check had to be skipped."""

    subject: str
    cluster: str = ""
    node_id: str = ""
    index: int = 0  # The index of the last replayed entry, or the backup's index.
    digest: str = ""
    # A hash of all rows. It detects rows that changed without a log entry, which the digest does not.
    state_hash: str = ""
    snapshots: int = 0
    entries: int = 0  # The number of replayed entries.
    bookings: int = 0
    outcomes: int = 0  # The number of idempotency records that were expected and found.
    diverged: str = ""  # The details of the folder's `diverged_mark`, or "" if it has none.
    notes: list[str] = []
    faults: list[str] = []
    unproved: list[str] = []  # The checks that could not be made, each with advice on how to make it.
    trail: dict[int, tuple[int, str]] = {}  # The term and digest at each replayed index.

    @property
    def proved(self) -> bool:
        """Whether every check was made and passed."""
        return not self.faults and not self.unproved

    def summary(self) -> dict[str, object]:
        """Return all fields except `trail`, for JSON output."""
        return {name: getattr(self, name) for name in self.__struct_fields__ if name != "trail"}

    def line(self) -> str:
        """Return a one-line summary of the report."""
        if self.unproved:
            return f"{self.subject}: complete, and undamaged since it was written"
        owner = f"{self.node_id} of {self.cluster}" if self.cluster else "unknown owner"
        return (
            f"{self.subject} ({owner}): entry {self.index}, digest {self.digest or '?'}; {self.bookings} bookings; "
            f"{self.snapshots} snapshots, {self.entries} entries replayed, {self.outcomes} cached outcomes found"
        )


class Replayed(NamedTuple):
    """The result of replaying a member's files.

    It holds the member's identity, the log as the next start would load it, the state at the end of the log and, for each
    archive segment, a folder with an intact copy or None.
    """

    identity: DiskIdentity
    journal: RaftLog
    state: State
    archive: list[Path | None]


class Failure(NamedTuple):
    """A step that raised during a replay, with the exception's type and message."""

    step: Step
    kind: str
    text: str

    def __str__(self) -> str:
        return f"{self.step} raises {self.kind}: {self.text}"


class StepFailedError(Exception):
    """A step raised during a replay, which cannot continue; its state is unusable."""

    def __init__(self, failure: Failure) -> None:
        super().__init__(str(failure))
        self.failure = failure


def examine_backup(path: Path, key: RecoveryKey | None) -> Examined:
    """Decrypt and authenticate a backup, and verify the state in it. Without a key, only check the file for damage."""
    examined = Examined(str(path))
    try:
        if key is None:
            backup.check(path)
            examined.unproved.append(
                "its origin and contents. That requires the recovery key: repeat with --identity KEYFILE or, "
                "for a cluster that never ran deskraft init, with --secret-file FILE"
            )
            return examined
        head, state = backup.read(path, key)
        for _ in backup.archive_of(path, key, state):
            pass
    except (StorageError, OSError) as error:
        examined.faults.append(str(error))
        return examined
    examined.cluster, examined.node_id, examined.index = head.cluster, head.node_id, head.index
    # Show the date, because an outdated backup authenticates just as well as the newest.
    examined.notes.append(f"made {head.made_at:%Y-%m-%d %H:%M:%S} UTC")
    if state.index > head.index:
        examined.faults.append(
            f"its header gives entry {head.index}, but it holds the state at {state.index}"
        )
    _sum_up(examined, state)
    return examined


def examine_directory(path: Path, segment_bytes: int = SEGMENT_BYTES) -> Examined:
    """Read and replay a member's files. Nothing in the directory is changed."""
    examined = Examined(str(path))
    try:
        examine_files(examined, segment_bytes)
    except StepFailedError as error:
        examined.faults.append(f"{error}. {advice(error.failure.step)}")
    return examined


def examine_files(
    examined: Examined, segment_bytes: int, others: Sequence[Path] = (), skip: Collection[Position] = ()
) -> Replayed | None:
    """Replay the folder `examined.subject` without the steps in `skip`, and fill in the report. Raise StepFailedError if
    another step fails.

    Returns the replay result, or None if the files cannot be read to the end. Callers must check the faults first. In a
    recovery, which passes all survivors as `others`, a damaged archive segment is not a fault.
    """
    try:
        with ReadOnlyDisk(Path(examined.subject)) as disk:
            return _examine(disk, examined, segment_bytes, others, skip)
    except (StorageError, UnknownVersionError, OSError) as error:
        examined.faults.append(str(error))
    return None


def examine_directories(paths: list[Path], segment_bytes: int = SEGMENT_BYTES) -> list[Examined]:
    """Verify several members' directories, first separately and then against each other (`compare`)."""
    examined = [examine_directory(path, segment_bytes) for path in paths]
    compare(examined)
    return examined


def compare(examined: list[Examined]) -> None:
    """Compare members' reports pairwise, and add a fault if digests differ at a shared entry, or if rows differ despite equal digests.

    By the log matching property (Ongaro & Ousterhout 2014, 5.3), two logs with an entry of the same index and term are
    identical up to that entry, so their digests must be equal there. Log tails whose terms differ were uncommitted on one of
    the members, and are not compared.
    """
    for first, second in pairwise(report for report in examined if report.trail):
        shared = (
            index
            for index in first.trail.keys() & second.trail.keys()
            if first.trail[index][0] == second.trail[index][0]
        )
        index = max(shared, default=None)
        if first.cluster != second.cluster:
            second.notes.append(f"belongs to a different cluster than {first.subject}: not compared")
        elif index is None:
            second.notes.append(f"no entry in common with {first.subject}: not compared")
        elif first.trail[index] != second.trail[index]:
            second.faults.append(
                f"the digest at entry {index} is {second.trail[index][1]}, and that of {first.subject} {first.trail[index][1]}"
            )
        elif first.digest == second.digest and first.state_hash != second.state_hash:
            second.faults.append(
                f"its rows differ from those of {first.subject} after the same entries: one of them has a wrong "
                "state. Compare with a third node"
            )


def _examine(
    disk: ReadOnlyDisk,
    examined: Examined,
    segment_bytes: int,
    others: Sequence[Path],
    skip: Collection[Position],
) -> Replayed | None:
    examined.diverged = diverged_mark.read(disk)
    if examined.diverged:
        examined.notes.append(
            f"{diverged_mark.NAME}: this node stopped because its state differed from a majority's "
            f"({examined.diverged}). Its rows may be wrong even if its files are intact"
        )
    identity = data_directory.owner_of(disk)
    examined.cluster, examined.node_id = identity.cluster, identity.node_id
    data_directory.demand_journal(disk)
    scanned = scan_journal(disk, segment_bytes)
    if scanned and scanned[-1][2].torn_bytes:
        examined.notes.append(
            f"{scanned[-1][2].torn_bytes} bytes of an unfinished write at the journal's end: it was never acknowledged"
        )
    journal, _ = RaftLog.replay([payload for _, _, segment in scanned for payload in segment.payloads])
    names = snapshots.published(disk)
    examined.snapshots = len(names)
    if names and not scanned:
        examined.faults.append(f"there is {names[-1]} and no journal: the term and vote are lost")
    if not names and journal.first_index != 1:
        examined.faults.append(f"the journal begins at entry {journal.first_index} and there is no snapshot")
        return None
    replay = _Replay(journal, examined, skip)
    membership = identity.birth
    for name in names:
        head, state = snapshots.load(disk, name)
        replay.reach(name, head, state, identity.birth)
        membership = head.placed
        if name == names[-1]:
            journal.align(head.previous, head.last)  # Discard log entries that contradict the snapshot.
    replay.finish()
    journal.base = membership
    _sum_up(examined, replay.state)
    archive = _examine_archive(disk, examined, replay.state, replay.gone, others)
    return Replayed(identity, journal, replay.state, archive)


def _examine_archive(
    disk: ReadOnlyDisk, examined: Examined, state: State, gone: set[str], others: Sequence[Path]
) -> list[Path | None]:
    """Verify the archive, and return for each segment a folder with an intact copy, or None.

    `gone` holds the ids of the bookings that left the state during the replay; each must be in the archive.
    """
    view, folders = state.archive.view(), list[Path | None]()
    damage, unreadable = [], view.lost_rows
    for number in view.segments:
        try:
            folder, rows = Path(examined.subject), segments.load(disk, view, number)
        except segments.DamagedSegmentError as error:
            if (copy := _intact_copy(others, view, number)) is None:
                damage.append(
                    f"{error}: a running node fetches it from the others. {segments.last_resort(number)}"
                )
                unreadable += len(view.span(number))
                folders.append(None)
                continue
            folder, rows = copy
            examined.notes.append(f"{error}: the copy in {folder} is intact")
        folders.append(folder)
        if gone:
            gone = gone.difference(decode_facts(row.facts).id for row in rows if row.facts)
    (examined.notes if others else examined.faults).extend(_shortened(damage))
    if view.lost_rows:
        examined.notes.append(f"{view.lost_rows} archived rows were given up")
    if len(gone) > unreadable:
        examined.faults += _shortened([f"booking {booking_id} is lost" for booking_id in sorted(gone)])
    return folders


def _intact_copy(folders: Sequence[Path], view: ArchiveView, segment: int) -> tuple[Path, list[Row]] | None:
    for folder in folders:
        # Faults of that folder are reported by its own check.
        with suppress(StorageError, OSError), ReadOnlyDisk(folder) as disk:
            return folder, segments.load(disk, view, segment)
    return None


class _Replay:
    """Replays the journal into a state, and compares that state with each snapshot along the way."""

    def __init__(self, journal: RaftLog, examined: Examined, skip: Collection[Position]) -> None:
        self._skip = skip
        self._journal = journal
        self._examined = examined
        self.state = State()
        # The index of the last applied entry. Entry 1 of every log is never applied to the state.
        self._at = 1
        self._begun = journal.first_index == 1
        # Acknowledged outcomes by (scope, idempotency key), each with its expiry time.
        self._promised: dict[tuple[str, str], tuple[int, Outcome]] = {}
        self._bookings: set[str] = set()
        self.gone: set[str] = set()  # The ids in `_bookings` that were missing from a later state.

    def reach(self, name: str, head: SnapshotHead, state: State, joined_with: ConfigurationAt) -> None:
        """Replay up to a snapshot and compare the states. If the journal does not reach the snapshot, continue from the snapshot instead."""
        examined, journal = self._examined, self._journal
        self._check(name, state)
        connects = journal.term_at(head.last_index) == head.last[2] and journal.first_index <= self._at + 1
        if self._begun and connects and self._at <= head.last_index:
            self._advance(head.last_index)
            if (self.state.index, self.state.digest) != (state.index, state.digest):
                examined.faults.append(
                    f"{name}: the digest is {state.digest.hex()} at entry {state.index}; the replay of the journal gives "
                    f"{self.state.digest.hex()} at {self.state.index}"
                )
            elif self.state.checksum() != state.checksum():
                replayed_sums, snapshot_sums = table_checksums(self.state), table_checksums(state)
                tables = (
                    ", ".join(
                        table for table in replayed_sums if replayed_sums[table] != snapshot_sums[table]
                    )
                    or "the header"
                )
                examined.faults.append(f"{name}: differs from the replayed state in: {tables}")
            membership = journal.membership_at(head.last_index)
            # A member that catches up keeps the configuration that it joined with, until its log has a newer one.
            is_catching_up = joined_with.index != 0 and head.placed == joined_with
            if membership.index and membership != head.placed and not is_catching_up:
                examined.faults.append(f"{name}: its configuration differs from the journal's at that entry")
        elif self._begun and self._at > 1:
            examined.notes.append(
                f"{name}: the journal does not lead here from entry {self._at}; replaying from this snapshot"
            )
            self._keep_promises()
        self.state, self._at, self._begun = state, head.last_index, True
        examined.trail[head.last_index] = (head.last[2], state.digest.hex())
        self._note_promises(state)

    def finish(self) -> None:
        """Replay to the end of the journal and run the final checks."""
        self._advance(self._journal.last_index)
        self._keep_promises()
        self._check("the journal's end", self.state)

    def _advance(self, index: int) -> None:
        for at in range(self._at + 1, index + 1):
            command, _, term = self._journal.entry_at(at)
            # No-op and configuration entries carry no commands.
            if command[:1] == b"\x00" and command[:2] != ENTRY_PREFIX:
                applied = self._apply(at, command[1:])
                self._examined.entries += 1
                for _, scope, key, outcome in applied.results:
                    self._promise(scope, key, outcome)
                for _, event in applied.events:
                    if isinstance(event, AccountErased | UserBlocked):
                        self._release_promises(event.user_id, erased=isinstance(event, AccountErased))
            self._examined.trail[at] = (term, self.state.digest.hex())
        self._at = max(self._at, index)

    def _apply(self, index: int, payload: bytes) -> Applied:
        self.state.steps.skip = self._skip
        try:
            return self.state.apply(index, payload)
        except UnknownVersionError:
            raise
        except Exception as error:
            if (step := current_step(self.state)) is None:
                raise
            raise StepFailedError(Failure(step, type(error).__name__, str(error))) from error

    def _promise(self, scope: str, key: str, outcome: Outcome) -> None:
        record = self.state.remembered(scope, key)
        if record is not None and record.lasting and record.outcome == outcome:
            self._promised.setdefault((scope, key), (record.expires_at_ms, outcome))
        if outcome.ok and isinstance(outcome.result, Booking):
            self._bookings.add(outcome.result.id)

    def _note_promises(self, state: State) -> None:
        self._bookings.update(state.bookings.by_id)
        for record in state.idempotency.outcomes.values():
            if record.lasting:
                self._promised.setdefault((record.scope, record.key), (record.expires_at_ms, record.outcome))

    def _release_promises(self, user_id: str, *, erased: bool) -> None:
        """Stop expecting a user's idempotency records that the state machine dropped when the account was erased or blocked."""
        remembered = self.state.remembered
        for scope, key in list(self._promised):
            of_user = scope == user_id or (erased and scope.startswith(("login:", "session:")))
            if of_user and remembered(scope, key) is None:
                del self._promised[scope, key]

    def _keep_promises(self) -> None:
        state, faults = self.state, self._examined.faults
        lost = []
        for name, (until_ms, outcome) in self._promised.items():
            if until_ms <= state.now_ms:
                continue
            if state.outcome_of(*name) == outcome:
                self._examined.outcomes += 1
            else:
                lost.append(
                    f"the acknowledged outcome {outcome.index}.{outcome.position} ({outcome.code}) is lost"
                )
        self.gone |= self._bookings - state.bookings.by_id.keys()
        faults += _shortened(lost)

    def _check(self, where: str, state: State) -> None:
        self._examined.faults += _shortened([f"{where}: {fault}" for fault in faults_of_state(state)])


def faults_of_state(state: State) -> Iterator[str]:
    """Yield the state's invariant violations, computed from its bookings independently of the code that maintains them."""
    of_seat: dict[tuple[str, str], list[Booking]] = {}
    for booking in state.bookings.by_id.values():
        if booking.status in LIVE:
            of_seat.setdefault((booking.space_id, booking.seat_id), []).append(booking)
    seats = {
        (space_id, seat_id)
        for space_id in state.spaces.by_id
        for seat_id in state.occupancy.seat_ids(space_id)
    }
    for space_id, seat_id in sorted(seats | of_seat.keys()):
        live = sorted(of_seat.get((space_id, seat_id), ()), key=lambda booking: booking.start_cell)
        for first, second in pairwise(live):
            if second.start_cell < first.end_cell:
                yield f"bookings {first.id} and {second.id} of seat {seat_id} in {space_id} overlap"
        taken: dict[int, int] = {}
        for booking in live:
            for day, mask in day_masks(booking.start_cell, booking.end_cell):
                taken[day] = taken.get(day, 0) | mask
        if taken != state.occupancy.seat(space_id, seat_id):
            yield f"the occupancy of seat {seat_id} in {space_id} does not match its bookings"


def _sum_up(examined: Examined, state: State) -> None:
    examined.digest, examined.bookings = state.digest.hex(), state.booking_count
    if (mark := state.archive.mark).rows:
        examined.notes.append(f"{mark.bookings} bookings are archived, hash {mark.hash.hex()[:32]}")
    examined.notes += [f"{describe_subject(subject)} is suspended" for subject in state.timers.suspended]
    state_hash = state.checksum()
    examined.state_hash = state_hash.hex()
    if not examined.index:
        examined.index = state.index
    try:
        if restore(state.freeze().chunks()).checksum() != state_hash:
            examined.faults.append("the state changes after a snapshot round trip")
    except SnapshotError as error:
        examined.faults.append(f"a snapshot of the state cannot be read back: {error}")


def _shortened(faults: list[str]) -> list[str]:
    if len(faults) <= MAX_FAULTS:
        return faults
    return [*faults[:MAX_FAULTS], f"and {len(faults) - MAX_FAULTS} more of this kind"]
