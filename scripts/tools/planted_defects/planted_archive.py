"""Planted defects in the booking archive, for simulations in which bookings are archived within seconds."""

from dataclasses import replace

import msgspec
import pytest

from deskraft.node.archive import segments
from deskraft.node.archive.keeper import ArchiveKeeper, Outcome
from deskraft.node.storage.disk import Disk
from deskraft.node.storage.snapshot_files import SnapshotReceiver
from deskraft.statemachine.archive import sweep
from deskraft.statemachine.archive.rows import ArchiveView, Facts, Row, segment_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.store import BookingStore
from scripts.tools.planted_defects.registry import Control, InWorld
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.settings import Settings

LOST = r"archive-\d+\.arc is (missing|damaged|an older copy)"
ODD_ROW = 3


def settling_soon() -> Settings:
    """Return settings with two busy users whose cancelled bookings are archived within seconds."""
    return Settings(
        archives=True,
        faults=("snapshot",),
        users=2,
        operation_every_seconds=0.05,
        fault_seconds=12.0,
        calm_seconds=6.0,
        snapshot_every=30,
    )


def power_cuts() -> Settings:
    """Return settings with fast archiving and occasional power cuts on all machines."""
    return replace(settling_soon(), faults=("snapshot", "crash_all"))


def installations() -> Settings:
    """Return settings with fast archiving, in which members fall behind and install snapshots."""
    return replace(settling_soon(), faults=("install",))


def erasures() -> Settings:
    """Return settings with fast archiving, in which erased accounts must be purged from disk within seconds."""
    return replace(settling_soon(), short_retention=True, calm_seconds=12.0)


def do_not_sync(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: an archive segment's directory entry is synced, but its content is not."""

    def write(disk: Disk, segment: int, data: bytes) -> None:
        disk.create("archive.part").write(data, 0)
        disk.rename("archive.part", segments.name_of(segment))
        disk.sync_directory()

    patch.setattr(segments, "write", write)


def do_not_store(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: only full archive segments are written to disk."""
    original = ArchiveKeeper.store

    def store(self: ArchiveKeeper, view: ArchiveView, rows: int) -> Outcome:
        return original(self, view, view.span(segment_of(rows)).start)

    patch.setattr(ArchiveKeeper, "store", store)


def do_not_fetch(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a fetched snapshot is installed even if the archive rows that it refers to are missing."""
    original = SnapshotReceiver.publish
    patch.setattr(
        SnapshotReceiver, "publish", lambda self, versions, _rows: original(self, versions, 1 << 60)
    )


def append_twice(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: every member archives each booking twice, so the digests still match."""
    original = sweep._append
    patch.setattr(sweep, "_append", lambda *terms: [original(*terms) for _ in range(2)])


def do_not_append(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: every member skips writing the archive row, so the digests still match."""
    patch.setattr(sweep, "_append", lambda *_: None)


def keep_in_the_state(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: an archived booking also stays in the live state's `by_id` index."""
    original = BookingStore.remove

    def remove(self: BookingStore, booking: Booking, at: int) -> None:
        original(self, booking, at)
        self.by_id[booking.id] = booking

    patch.setattr(BookingStore, "remove", remove)


def change_one_row(node: SimNode) -> None:
    """Plant a defect: member n2 archives one row with the wrong owner."""
    assert node.core is not None
    archive = node.core.state.archive
    original = archive.append

    def append(row: Row, facts: Facts) -> None:
        is_odd = node.node_id == "n2" and archive.mark.rows == ODD_ROW
        original(msgspec.structs.replace(row, owner="somebody") if is_odd else row, facts)

    archive.append = append  # type: ignore[method-assign]  # plants the defect


def do_not_redact(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: an erased account is redacted in reads, but not in the archive files."""
    patch.setattr(segments, "redact", lambda *_: None)


ARCHIVE = [
    Control(
        "rows-not-synced",
        "durability",
        "a snapshot refers to archive rows that a power cut loses",
        "`segments.write` syncs before it renames",
        "the segment is not synced",
        InWorld(power_cuts, patch=do_not_sync),
        LOST,
    ),
    Control(
        "published-before-stored",
        "durability",
        "a snapshot refers to archive rows that are only in memory",
        "`ArchiveKeeper.store` comes before the snapshot",
        "only full segments are written",
        InWorld(power_cuts, patch=do_not_store),
        LOST,
    ),
    Control(
        "installed-before-fetched",
        "durability",
        "a member installs a snapshot without its archive",
        "`SnapshotReceiver.publish` waits for the rows",
        "it does not wait for the rows",
        InWorld(installations, patch=do_not_fetch),
        LOST,
    ),
    Control(
        "settled-twice",
        "the seam",
        "a booking has two rows",
        "`sweep._append` appends one row",
        "it appends two",
        InWorld(settling_soon, patch=append_twice),
        "shows a booking twice",
    ),
    Control(
        "on-both-sides",
        "the seam",
        "a booking is in the state and in the archive",
        "`BookingStore.remove`, in the same entry",
        "the booking stays in `by_id`",
        InWorld(settling_soon, patch=keep_in_the_state),
        "shows a booking twice",
    ),
    Control(
        "on-neither-side",
        "the seam",
        "a booking leaves the state and never reaches the archive",
        "`sweep._append` appends one row",
        "it appends none",
        InWorld(settling_soon, patch=do_not_append),
        "acknowledged .* is missing",
    ),
    Control(
        "one-row-differs",
        "equal members",
        "one member's archive differs in one row",
        "the rolling hash is part of the digest",
        "one member archives another owner",
        InWorld(settling_soon, mutate=change_one_row),
        "another digest",
    ),
    Control(
        "not-redacted",
        "erasure",
        "files keep the rows of an erased account",
        "`segments.redact` runs before a disk counts as erased",
        "the rows are not redacted",
        InWorld(erasures, patch=do_not_redact),
        "remembers who was erased",
    ),
]
