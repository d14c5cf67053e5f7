"""Chooses the state that the migrated cluster starts from, and installs it in each member's folder.

**Choice of state.** Format 0 did not record which entries were committed, and current nodes cannot apply its entries, so a
whole log is replayed into a snapshot. The most up-to-date available log is chosen, as in an election (Ongaro & Ousterhout 2014,
5.4.1). Its uncommitted tail is kept: those clients got no response, so either outcome is valid. Its last configuration defines
the members.

**Why members can be migrated separately.** The new cluster id is a hash of the converted state and configuration, and members
reject peers with another cluster id. The cluster therefore serves requests only if a majority of the voters arrived at the same
state. None of them had a more up-to-date log, so that state contains every acknowledged write. Entries without commands, which
every election appends, do not change the id.

**Migrating again.** If no majority has the same id, each member is migrated again with copies of the others' folders. A folder
that has received entries since its migration is never replaced, so at most one of the resulting clusters ever serves requests.

The log continues at the next multiple of INDEX_STRIDE, above every index that a client has seen. Incarnations and sessions are preserved.
"""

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
from deskraft.node.storage.new_cluster import make_member
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.snapshot_files import FETCH_ANEW, SnapshotHead
from deskraft.node.storage.wal import scan_journal
from deskraft.statemachine.event_log import INDEX_STRIDE
from deskraft.statemachine.state import State


@dataclass(frozen=True)
class Migration:
    """The result of a migration. `unseen` lists the voters whose logs were not read, and `notes` describes damaged folders."""

    migrated: list[Folder]
    source: str
    index: int
    cluster_id: str
    users: int
    bookings: int
    unseen: list[str]
    notes: list[str]


def is_needed(folders: Sequence[Folder], copies: Sequence[Folder]) -> bool:
    """Return whether any folder may need migrating. This takes no lock, so it is safe while nodes are running."""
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
                raise StorageError(f"{copy.path} has no complete old files: copy that node's folder again")
        for folder in folders:
            folder.resume()
        best, unseen, notes = _most_up_to_date([*folders, *copies], progress)
        progress(f"converting the state of {best.identity.node_id}")
        state = convert(best.state)
        head = _first_snapshot_head(best, state)
        cluster_id = head.placed.configuration.founding if head else ""
        pending = [
            folder for folder in folders if folder.stage != "current" or folder.cluster_id != cluster_id
        ]
        identities = {}
        for folder in pending:
            if folder.old_files is None or (folder.stage == "current" and _has_served(disks[folder])):
                raise StorageError(
                    f"{folder.path} already belongs to a cluster in the current format, and these files produce a "
                    "different state; nothing was changed. For each node that is not in that cluster: "
                    f"{FETCH_ANEW}"
                )
            identities[folder] = files0.read_identity(folder.old_files)
        for folder, identity in identities.items():
            progress(f"{folder.node_id}: writing the new files")
            if head is None:
                _make_empty_member(folder, identity)
            else:
                member = MemberEntry(
                    identity.node_id, raft="", api="", voter=False, incarnation=identity.incarnation
                )
                make_member(folder.empty_draft(), identity.cluster, member, head, state)
        # Install only after all drafts are written, so that a full disk leaves the old files in place.
        for folder, identity in identities.items():
            folder.install_draft(identity)
    users, bookings = len(best.state.users), len(best.state.bookings)
    return Migration(
        pending, best.identity.node_id, best.last_index, cluster_id, users, bookings, unseen, notes
    )


def _most_up_to_date(folders: Sequence[Folder], progress: Progress) -> tuple[Replayed, list[str], list[str]]:
    """Return the most up-to-date replayed log, the voters whose logs were not read, and the errors of damaged folders.

    Damaged folders are tolerated if the readable ones are a majority of the voters.
    """
    best: Replayed | None = None
    identities: list[files0.Identity] = []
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
        identities.append(replayed.identity)
        origins.add((replayed.identity.cluster, replayed.configuration.founding))
        if best is None or (replayed.last_term, replayed.last_index) > (best.last_term, best.last_index):
            best = replayed
        del replayed  # Keep at most two states in memory.
    if (
        len({name for name, _ in origins}) > 1
        or len({cluster_id for _, cluster_id in origins if cluster_id}) > 1
    ):
        raise StorageError(
            "these folders belong to different clusters: move away those that are not of this one"
        )
    if best is not None:
        members = best.configuration
        voters_read = {
            identity.node_id
            for identity in identities
            if members.counts(identity.node_id, identity.incarnation)
        }
        if not damage or len(voters_read) >= members.majority:
            return best, [voter for voter in members.voters if voter not in voters_read], damage
    raise StorageError(
        f"{'; '.join(damage) or 'the old files are missing'}. "
        "Add copies of the folders of a majority of the voters with --from, or restore a backup"
    )


def _first_snapshot_head(best: Replayed, state: State) -> SnapshotHead | None:
    """Return the snapshot header at which the new log starts, or None if the members never formed a cluster and so start empty."""
    if not best.configuration.has_cluster_id:
        if best.state.index:
            raise StorageError(
                "this data is older than release a7b097a: start the cluster once with that release, stop it, and repeat"
            )
        return None
    cluster_id_hash = blake2b(state.checksum(), digest_size=16, person=b"deskraft.migrate")
    cluster_id_hash.update(msgspec.msgpack.encode(best.configuration))
    configuration = Configuration(cluster_id_hash.hexdigest(), best.configuration.members)
    index = (best.state.index // INDEX_STRIDE + 1) * INDEX_STRIDE
    last = (ENTRY_PREFIX[:1] + encode_entry(configuration), index, 1)
    return SnapshotHead((NO_OP, index - 1, 1), last, ConfigurationAt(index, configuration))


def _make_empty_member(folder: Folder, old: files0.Identity) -> None:
    with closing(RealDisk(folder.empty_draft())) as disk:
        data_directory.read_identity(disk, old.cluster, old.node_id, old.birth, lambda: old.incarnation)


def _has_served(disk: RealDisk) -> bool:
    """Return whether a migrated folder has received any log entry since its migration."""
    log, _ = RaftLog.replay([payload for _, _, segment in scan_journal(disk) for payload in segment.payloads])
    return log.last_index > max(data_directory.owner_of(disk).birth.index, 1)
