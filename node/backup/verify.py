"""Offline verification: reads a member's files or a backup completely and replays them with the production code.

A backup is proved with its recovery key. Without it one sees that the file is undamaged, and not who made it or what is in it.

A directory is proved in this order; whatever does not hold is a *fault*, and the verdict is theirs.
1. Identity, journal frames and snapshots have the checksums that they were written with.
2. Replay: from the oldest snapshot that the journal reaches (or from nothing) every entry is applied. At each later snapshot the
   replayed state must have its digest, its checksum and its configuration. So the hash chain is whole from the first of them on.
3. Nothing acknowledged is lost: every outcome that the oldest state or the replay gave under a client's key is still remembered
   under it, the same, until its time is over; and every booking there ever was is still there.
4. Each state is sound by itself (`faults_of_state`), by a count of its own: no two live bookings of a seat overlap, the bitmaps are
   those of the live bookings, and a snapshot of it gives the same state back.
5. Every row of the archive is read, and its rolling hash is the one in the state, and so in the digest that members are compared by.

What it cannot know: entries at the end of a journal may not have been committed; they are replayed like the others and counted as
such. Damage that a member would take for an unfinished write is only noted (`node.storage.wal` says why that must be so).
"""

from __future__ import annotations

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
from deskraft.node.raft.membership import ENTRY_PREFIX
from deskraft.node.storage import backup, data_directory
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

MAX_FAULTS = 50  # of each kind; after that they are only counted


class Examined(Struct):
    """The verdict on a directory or a backup. It is proved when there are no faults, and nothing that could not be looked at."""

    subject: str
    cluster: str = ""
    node_id: str = ""
    index: int = 0  # the last entry replayed, or the backup's
    digest: str = ""
    state_hash: str = ""  # over all rows: a row that changed without an entry has left the digest as it was
    snapshots: int = 0
    entries: int = 0  # replayed
    bookings: int = 0
    outcomes: int = 0  # under clients' keys, that had to be there and were
    notes: list[str] = []
    faults: list[str] = []
    unproved: list[str] = []  # what could not be looked at, and how it can
    trail: dict[int, tuple[int, str]] = {}  # term and digest at each index replayed

    @property
    def proved(self) -> bool:
        """Whether everything holds."""
        return not self.faults and not self.unproved

    def summary(self) -> dict[str, object]:
        """Everything but the trail, for machines."""
        return {name: getattr(self, name) for name in self.__struct_fields__ if name != "trail"}

    def line(self) -> str:
        """A one-line summary of the check."""
        if self.unproved:
            return f"{self.subject}: complete, and undamaged since it was written"
        whose = f"{self.node_id} of {self.cluster}" if self.cluster else "unknown owner"
        return (
            f"{self.subject} ({whose}): entry {self.index}, digest {self.digest or '?'}; {self.bookings} bookings; "
            f"{self.snapshots} snapshots, {self.entries} entries replayed, {self.outcomes} cached outcomes found"
        )


class Replayed(NamedTuple):
    """Where a member's files lead: whose they are, the log as its next start would have it, the state at the log's end, and
    the folder that has each segment of its archive, if any does.
    """

    identity: DiskIdentity
    journal: RaftLog
    state: State
    archive: list[Path | None]


class Failure(NamedTuple):
    """A step that raised during a replay: the exception's type and text."""

    step: Step
    kind: str
    text: str

    def __str__(self) -> str:
        return f"{self.step} raises {self.kind}: {self.text}"


class StepFailedError(Exception):
    """A replay cannot go on, and its state is unusable."""

    def __init__(self, failure: Failure) -> None:
        super().__init__(str(failure))
        self.failure = failure


def examine_backup(path: Path, key: RecoveryKey | None) -> Examined:
    """Open a backup, prove who made it, and check the state in it; without a key only whether it is undamaged."""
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
    # an older one is as genuine as the last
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
    """Fill in the verdict on the folder `examined.subject`, replayed without the steps `skip`. Raises StepFailedError.

    Returns where the files lead; None when they cannot be read to the end. Callers must check the faults first.
    A damaged segment of the archive is no fault in a recovery, which names all survivors as `others`.
    """
    try:
        with ReadOnlyDisk(Path(examined.subject)) as disk:
            return _examine(disk, examined, segment_bytes, others, skip)
    except (StorageError, UnknownVersionError, OSError) as error:
        examined.faults.append(str(error))
    return None


def examine_directories(paths: list[Path], segment_bytes: int = SEGMENT_BYTES) -> list[Examined]:
    """Several members: each separately, and all of them together (`compare`)."""
    examined = [examine_directory(path, segment_bytes) for path in paths]
    compare(examined)
    return examined


def compare(examined: list[Examined]) -> None:
    """Add the faults that two members have together: digests where both logs have the same entry, and rows when all the same was done to both.

    By the log matching property (Ongaro & Ousterhout 2014, 5.3) an entry of the same index and term is the same, with all before
    it; so must be the digest. Ends that differ in their terms were not committed in one of the two, and prove nothing.
    """
    for one, other in pairwise(each for each in examined if each.trail):
        shared = (
            index
            for index in one.trail.keys() & other.trail.keys()
            if one.trail[index][0] == other.trail[index][0]
        )
        index = max(shared, default=None)
        if one.cluster != other.cluster:
            other.notes.append(f"belongs to a different cluster than {one.subject}: not compared")
        elif index is None:
            other.notes.append(f"no entry in common with {one.subject}: not compared")
        elif one.trail[index] != other.trail[index]:
            other.faults.append(
                f"the digest at entry {index} is {other.trail[index][1]}, and that of {one.subject} {one.trail[index][1]}"
            )
        elif one.digest == other.digest and one.state_hash != other.state_hash:
            other.faults.append(
                f"its rows differ from those of {one.subject} after the same entries: one of them has a wrong "
                "state. Compare with a third member"
            )


def _examine(
    disk: ReadOnlyDisk,
    examined: Examined,
    segment_bytes: int,
    others: Sequence[Path],
    skip: Collection[Position],
) -> Replayed | None:
    identity = data_directory.owner_of(disk)
    examined.cluster, examined.node_id = identity.cluster, identity.node_id
    data_directory.demand_journal(disk)
    scanned = scan_journal(disk, segment_bytes)
    if scanned and scanned[-1][2].torn_bytes:
        examined.notes.append(
            f"{scanned[-1][2].torn_bytes} bytes of an unfinished write at the journal's end: it was never acknowledged"
        )
    journal, _ = RaftLog.replay([payload for _, _, each in scanned for payload in each.payloads])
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
        replay.reach(name, head, state)
        membership = head.placed
        if name == names[-1]:
            journal.align(head.previous, head.last)  # what contradicts the snapshot is no part of the log
    replay.finish()
    journal.base = membership
    _sum_up(examined, replay.state)
    archive = _examine_archive(disk, examined, replay.state, replay.gone, others)
    return Replayed(identity, journal, replay.state, archive)


def _examine_archive(
    disk: ReadOnlyDisk, examined: Examined, state: State, gone: set[str], others: Sequence[Path]
) -> list[Path | None]:
    """The folder of each segment. `gone`: the bookings that have left the state during the replay."""
    view, folders = state.archive.view(), list[Path | None]()
    damage, unreadable = [], view.lost_rows
    for number in view.segments:
        try:
            folder, rows = Path(examined.subject), segments.load(disk, view, number)
        except segments.DamagedSegmentError as error:
            if (copy := _intact_copy(others, view, number)) is None:
                damage.append(
                    f"{error}: a running member fetches it from the others. {segments.last_resort(number)}"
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
        examined.faults += _shortened([f"booking {each} is lost" for each in sorted(gone)])
    return folders


def _intact_copy(folders: Sequence[Path], view: ArchiveView, segment: int) -> tuple[Path, list[Row]] | None:
    for folder in folders:
        # Faults of that folder are reported by its own check.
        with suppress(StorageError, OSError), ReadOnlyDisk(folder) as disk:
            return folder, segments.load(disk, view, segment)
    return None


class _Replay:
    """A state that is led through the journal, and compared with each snapshot on the way."""

    def __init__(self, journal: RaftLog, examined: Examined, skip: Collection[Position]) -> None:
        self._skip = skip
        self._journal = journal
        self._examined = examined
        self.state = State()
        self._at = 1  # the last entry applied: every log begins with one that never reaches the state
        self._begun = journal.first_index == 1
        # by scope and key: until when, and what
        self._promised: dict[tuple[str, str], tuple[int, Outcome]] = {}
        self._bookings: set[str] = set()
        self.gone: set[str] = set()  # of these, what a later state did not have

    def reach(self, name: str, head: SnapshotHead, state: State) -> None:
        """Go on to a snapshot and compare; begin there when the journal does not lead to it."""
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
                ours, theirs = table_checksums(self.state), table_checksums(state)
                tables = ", ".join(table for table in ours if ours[table] != theirs[table]) or "the header"
                examined.faults.append(f"{name}: differs from the replayed state in: {tables}")
            membership = (
                None if head.last_index < journal.base.index else journal.membership_at(head.last_index)
            )
            if membership is not None and membership.index and membership != head.placed:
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
        """Go on to the journal's end."""
        self._advance(self._journal.last_index)
        self._keep_promises()
        self._check("the journal's end", self.state)

    def _advance(self, index: int) -> None:
        for at in range(self._at + 1, index + 1):
            command, _, term = self._journal.entry_at(at)
            if command[:1] == b"\x00" and command[:2] != ENTRY_PREFIX:  # others carry no commands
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
        known = self.state.remembered(scope, key)
        if known is not None and known.lasting and known.outcome == outcome:
            self._promised.setdefault((scope, key), (known.expires_at_ms, outcome))
        if outcome.ok and isinstance(outcome.result, Booking):
            self._bookings.add(outcome.result.id)

    def _note_promises(self, state: State) -> None:
        self._bookings.update(state.bookings.by_id)
        for known in state.idempotency.outcomes.values():
            if known.lasting:
                self._promised.setdefault((known.scope, known.key), (known.expires_at_ms, known.outcome))

    def _release_promises(self, user_id: str, *, erased: bool) -> None:
        """The rules drop a user's idempotency records when the account is erased or blocked."""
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
    """Invariant violations in a state, checked from its bookings independently of the code that made them."""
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
    examined.notes += [f"{describe_subject(each)} is suspended" for each in state.timers.suspended]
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
