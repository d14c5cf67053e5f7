"""Chooses the state that the members start from, and gives it to each of them.

**Which state.** Format 0 did not record which entries were committed, and today's nodes cannot apply its entries. So a whole log is
replayed into a snapshot. Of the logs at hand the most up to date is taken, as in an election (Ongaro & Ousterhout 2014, 5.4.1). Its
uncommitted tail is kept: those clients got no answer, so either outcome is valid. The members are those of its last configuration.

**Why members can be migrated separately.** The new cluster's founding name is a hash of the converted state and configuration, and members refuse
peers of another founding. So it serves only when a majority of the voters arrived at the same state. None of them had a more up-to-date
log, so that state has every acknowledged write. Entries without commands, which every election leaves, do not change the name.

**Migrating again.** When too few agree, each is migrated again with copies of the others' folders. A folder that has received entries
since its migration is never replaced, so at most one founding ever serves.

The log continues at the next multiple of INDEX_STRIDE, above every index that a client has seen. Incarnations and sessions stay.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from hashlib import blake2b

import msgspec

from deskraft.migration import files0
from deskraft.migration.convert import convert
from deskraft.migration.files0 import Progress, Replayed
from deskraft.migration.folder import Folder
from deskraft.node.errors import StorageError
from deskraft.node.raft.log import NO_OP, RaftLog
from deskraft.node.raft.membership import (
    ENTRY_PREFIX,
    Configuration,
    ConfigurationAt,
    MemberEntry,
    encode_entry,
)
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.new_cluster import INDEX_STRIDE, make_member
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.snapshot_files import FETCH_ANEW, SnapshotHead
from deskraft.node.storage.wal import scan_journal
from deskraft.statemachine.state import State


@dataclass(frozen=True)
class Migration:
    """What was done. `unseen` are the voters whose logs were not read, `notes` is about folders that could not be."""

    migrated: list[Folder]
    source: str
    index: int
    cluster_id: str
    users: int
    bookings: int
    unseen: list[str]
    notes: list[str]


def is_needed(folders: Sequence[Folder], copies: Sequence[Folder]) -> bool:
    """Whether there may be something to do. Takes no lock, so it can be asked beside running nodes."""
    if any(folder.stage != "current" for folder in folders):
        return True
    cluster_ids = {folder.cluster_id for folder in folders if folder.old_files}
    return len(cluster_ids) > (0 if copies else 1)


def migrate(folders: Sequence[Folder], copies: Sequence[Folder], progress: Progress) -> Migration:
    """Migrate `folders`; `copies` of other members' folders are only read. Raises StorageError or OSError."""
    with ExitStack() as locks:
        disks = {folder: locks.enter_context(closing(RealDisk(folder.path))) for folder in folders}
        for copy in copies:
            locks.enter_context(ReadOnlyDisk(copy.path))
            if copy.stage == "interrupted" or copy.old_files is None:
                raise StorageError(f"{copy.path} has no complete old files: copy that member's folder again")
        for folder in folders:
            folder.resume()
        best, unseen, notes = _most_up_to_date([*folders, *copies], progress)
        progress(f"converting the state of {best.identity.node_id}")
        state = convert(best.state)
        head = _first_snapshot_head(best, state)
        cluster_id = head.placed.configuration.founding if head else ""
        due = [each for each in folders if each.stage != "current" or each.cluster_id != cluster_id]
        identities = {}
        for folder in due:
            if folder.old_files is None or (folder.stage == "current" and _has_served(disks[folder])):
                raise StorageError(
                    f"{folder.path} already belongs to a cluster in the current format, and these files produce a "
                    "different state; nothing was changed. For each member that is not in that cluster: "
                    f"{FETCH_ANEW}"
                )
            identities[folder] = files0.read_identity(folder.old_files)
        for folder, identity in identities.items():
            progress(f"{folder.node_id}: writing the new files")
            if head is None:
                _make_empty_member(folder, identity)
            else:
                member = MemberEntry(identity.node_id, "", "", False, identity.incarnation)
                make_member(folder.empty_draft(), identity.cluster, member, head, state)
        for folder, identity in identities.items():  # only now: a full disk has left the old files in place
            folder.install_draft(identity)
    users, bookings = len(best.state.users), len(best.state.bookings)
    return Migration(due, best.identity.node_id, best.last_index, cluster_id, users, bookings, unseen, notes)


def _most_up_to_date(folders: Sequence[Folder], progress: Progress) -> tuple[Replayed, list[str], list[str]]:
    """The best log, the voters whose logs were not read, and why. Damage is tolerated when the rest are a majority."""
    best: Replayed | None = None
    read: list[files0.Identity] = []
    origins: set[tuple[str, str]] = set()
    damage: list[str] = []
    for folder in folders:
        if folder.old_files is None:
            continue
        try:
            replayed = files0.replay_folder(folder.old_files, progress)
        except StorageError as error:
            damage.append(str(error))
            continue
        read.append(replayed.identity)
        origins.add((replayed.identity.cluster, replayed.configuration.founding))
        if best is None or (replayed.last_term, replayed.last_index) > (best.last_term, best.last_index):
            best = replayed
        del replayed  # at most two states are in memory
    if (
        len({name for name, _ in origins}) > 1
        or len({cluster_id for _, cluster_id in origins if cluster_id}) > 1
    ):
        raise StorageError(
            "these folders belong to different clusters: move away those that are not of this one"
        )
    if best is not None:
        members = best.configuration
        seen = {each.node_id for each in read if members.counts(each.node_id, each.incarnation)}
        if not damage or len(seen) >= members.majority:
            return best, [voter for voter in members.voters if voter not in seen], damage
    raise StorageError(
        f"{'; '.join(damage) or 'the old files are missing'}. "
        "Add copies of the folders of a majority of the voters with --from, or restore a backup"
    )


def _first_snapshot_head(best: Replayed, state: State) -> SnapshotHead | None:
    """Where the new log begins; None when the members never formed a cluster, and so begin empty."""
    if not best.configuration.has_cluster_id:
        if best.state.index:
            raise StorageError(
                "this data is older than release a7b097a: start the cluster once with that release, stop it, and repeat"
            )
        return None
    name = blake2b(state.checksum(), digest_size=16, person=b"deskraft.migrate")
    name.update(msgspec.msgpack.encode(best.configuration))
    configuration = Configuration(name.hexdigest(), best.configuration.members)
    index = (best.state.index // INDEX_STRIDE + 1) * INDEX_STRIDE
    last = (ENTRY_PREFIX[:1] + encode_entry(configuration), index, 1)
    return SnapshotHead((NO_OP, index - 1, 1), last, ConfigurationAt(index, configuration))


def _make_empty_member(folder: Folder, old: files0.Identity) -> None:
    with closing(RealDisk(folder.empty_draft())) as disk:
        data_directory.read_identity(disk, old.cluster, old.node_id, old.birth, lambda: old.incarnation)


def _has_served(disk: RealDisk) -> bool:
    """Whether a migrated folder has received any entry."""
    log, _ = RaftLog.replay([payload for _, _, each in scan_journal(disk) for payload in each.payloads])
    return log.last_index > max(data_directory.owner_of(disk).birth.index, 1)
