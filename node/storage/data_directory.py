"""Opens a member's data directory: identity, snapshot and journal, and their consistency.

Identity. `identity.json` is made with the directory, before anything else: whose it is, a random *incarnation* (the name of this life
of the disk, by which the others know a wiped one; `node.raft.membership`), and the configuration that the member was born with. It never
says anything else.

What a start relies upon, it has made durable itself. After a sync that failed, a file or a name may exist only in the kernel's cache, and
the next sync has nothing to write (`node.storage.wal`). So each start writes identity and last segment into new files and renames them. That
changes the directory, whose names go to the disk together: the few that a member has fill one block, and a file system that cannot write its
journal stops altogether. Snapshots need no more, because a file gets its name after its own sync has succeeded.

Opening. The newest snapshot gives the state, the configuration as of its index, and the two log entries it ends with; the journal gives
the log. Three cases: the journal goes on from the snapshot (the usual one); the journal is older or contradicts it (the process died
while a snapshot from the leader was being installed), then the snapshot is the whole log; or entries between them are missing,
then the member stops.

Who the members are is read from snapshot and log. cluster.yml counts until the first leader has written the founding configuration (`check_members`).

After a new snapshot is durable, old ones beyond the last two go, and journal segments that end before the older of them.
After one that was written to forget somebody (`node.storage.erasure`), everything older goes.
"""

from __future__ import annotations

import secrets
import zlib
from collections.abc import Callable, Collection
from pathlib import Path
from typing import NamedTuple

import msgspec

from deskraft.node.errors import CorruptJournalError, StorageError
from deskraft.node.raft.log import FRAME_TARGET_SHARE, RaftLog
from deskraft.node.raft.membership import ConfigurationAt, MemberEntry
from deskraft.node.storage import snapshot_files
from deskraft.node.storage.disk import Disk
from deskraft.node.storage.snapshot_files import FETCH_ANEW, SnapshotHead
from deskraft.node.storage.wal import SEGMENT_BYTES, SegmentedLog, last_marked, mark_last
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSIONS

IDENTITY = "identity.json"
_VERSION = 1
MIGRATE_FIRST = (
    "the data is in the format of release a7b097a, or its migration was interrupted; nothing was changed. "
    "Stop all nodes and run: deskraft migrate --config cluster.yml"
)
_INCARNATION_BYTES = 16


class DiskIdentity(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """Whose directory this is, which life of it, and with which configuration it was born.

    Each start writes it anew, and an older program may come back: a field that is added has a default, and is not there until it is used.
    """

    version: int
    cluster: str
    node_id: str
    incarnation: str
    # index 0: from cluster.yml; above: the configuration that a joining member was given
    birth: ConfigurationAt
    crc32: int = 0  # of the file with 0 here: a flipped bit must not pass for another disk

    @property
    def known_index(self) -> int:
        """The newest configuration that this member is known to have heard of when it was made."""
        return self.birth.index


class _Version(msgspec.Struct):
    version: int = 0
    format: int = 0  # the key in its place in format 0, which `deskraft.migration` reads


class Opened(NamedTuple):
    """The content of a member's directory."""

    log: SegmentedLog
    journal: RaftLog
    head: SnapshotHead | None
    state: State


def random_incarnation() -> str:
    """A name for one life of a disk: 128 random bits never come twice."""
    return secrets.token_hex(_INCARNATION_BYTES)


def is_new(disk: Disk) -> bool:
    """Whether no member has used the directory yet (so a joining one must fetch a configuration first)."""
    return IDENTITY not in disk.names()


def read_identity(
    disk: Disk,
    cluster: str,
    node_id: str,
    initial_configuration: ConfigurationAt,
    make_incarnation: Callable[[], str] = random_incarnation,
) -> DiskIdentity:
    """Whose directory it is; written down when it is new. Raises StorageError for another member's or cluster's.

    `birth` is what cluster.yml says (index 0), or what a joining member has fetched (index above 0, for a new directory only).
    """
    if is_new(disk):
        if last_marked(disk) or any(name.endswith((".seg", ".dsk")) for name in disk.names()):
            raise StorageError(f"the directory holds data but no {IDENTITY}; its owner is unknown")
        # Before the identity, so that a member without a journal is distinguished from one that has lost it.
        mark_last(disk, last_marked(disk), 0)
        return _write_identity(
            disk, DiskIdentity(_VERSION, cluster, node_id, make_incarnation(), initial_configuration)
        )
    identity = _parsed(disk.read(IDENTITY))
    if (identity.cluster, identity.node_id) != (cluster, node_id):
        raise StorageError(
            f"the directory belongs to member {identity.node_id} of cluster {identity.cluster}, "
            f"not to {node_id} of {cluster}"
        )
    _write_identity(disk, identity)
    if initial_configuration.index == 0 == identity.birth.index and _voters(initial_configuration) == _voters(
        identity.birth
    ):
        # Until the founding configuration is in the log, members are where cluster.yml says: they may have moved since.
        return msgspec.structs.replace(identity, birth=initial_configuration)
    return identity


def owner_of(disk: Disk) -> DiskIdentity:
    """Whose directory it is, as it is recorded: nothing is written. Raises StorageError."""
    if is_new(disk):
        raise StorageError(f"there is no {IDENTITY}: this is not a member's data directory")
    return _parsed(disk.read(IDENTITY))


def needs_migration(folder: Path) -> bool:
    """Whether the folder has data that only `deskraft migrate` opens. Damage is left for the node to report."""
    try:
        return msgspec.json.decode((folder / IDENTITY).read_bytes(), type=_Version).format != 0
    except (OSError, ValueError):
        return False


def write_identity(
    disk: Disk, cluster: str, member: MemberEntry, initial_configuration: ConfigurationAt
) -> DiskIdentity:
    """Assign the directory to a member that was given its initial configuration."""
    return _write_identity(
        disk, DiskIdentity(_VERSION, cluster, member.id, member.incarnation, initial_configuration)
    )


def _parsed(raw: bytes) -> DiskIdentity:
    try:
        found = msgspec.json.decode(raw, type=_Version)
        if found.format:
            raise StorageError(MIGRATE_FIRST)
        if found.version > _VERSION:
            raise StorageError(f"the data has version {found.version}; this release reads version {_VERSION}")
        identity = msgspec.json.decode(raw, type=DiskIdentity)
    except ValueError as error:  # msgspec's own, or a text that is not UTF-8
        raise StorageError(f"{IDENTITY} is damaged: {error}") from error
    if identity != _sealed(identity):
        raise StorageError(f"{IDENTITY} is damaged: its checksum does not match")
    return identity


def _voters(membership: ConfigurationAt) -> list[str]:
    return sorted(membership.configuration.voters)


def _sealed(identity: DiskIdentity) -> DiskIdentity:
    checksum = zlib.crc32(msgspec.json.encode(msgspec.structs.replace(identity, crc32=0)))
    return msgspec.structs.replace(identity, crc32=checksum)


def _write_identity(disk: Disk, identity: DiskIdentity) -> DiskIdentity:
    """The whole file or none of it, and durable before a vote or an entry can rest on it."""
    identity = _sealed(identity)
    file = disk.create(IDENTITY + ".part")
    file.write(msgspec.json.encode(identity), 0)
    file.sync()
    file.close()
    disk.rename(IDENTITY + ".part", IDENTITY)
    disk.sync_directory()
    return identity


def _refuse_other_voters(bootstrapped_with: list[str], named: ConfigurationAt) -> None:
    if bootstrapped_with != _voters(named):
        # Members that count different majorities could each confirm without the other.
        raise StorageError(
            f"the cluster was bootstrapped with {', '.join(bootstrapped_with)} and cluster.yml names {', '.join(_voters(named))}: "
            "editing the file does not change the members. Put the nodes back as they were"
        )


def check_members(opened: Opened, identity: DiskIdentity, named: ConfigurationAt) -> str:
    """Compare the members that cluster.yml names with those of the log; a warning, or "" when there is nothing to say.

    Raises StorageError while cluster.yml still counts (nothing founded in snapshot or log) and names other voters than at bootstrap.
    """
    latest = opened.journal.membership
    if not latest.configuration.has_cluster_id:
        _refuse_other_voters(_voters(identity.birth), named)
        return ""
    if named.index:
        return ""  # a joining member has no cluster.yml
    ours = {member.id: (member.raft, member.api) for member in latest.configuration.members}
    theirs = {member.id: (member.raft, member.api) for member in named.configuration.members}
    if ours == theirs:
        return ""
    listed = ", ".join(f"{id_} ({raft})" for id_, (raft, _) in sorted(ours.items()))
    return (
        f"the nodes that cluster.yml names are not the members of the cluster (entry {latest.index}): "
        f"{listed}. The file now only sets how this node reaches the nodes it lists; use deskraft "
        "cluster to change the members"
    )


def refuse_unknown_address(opened: Opened, node_id: str, raft: str, api: str) -> None:
    """Raise StorageError when this member is to listen on other ports than those that the cluster knows: nobody would find it.

    Hosts are not compared: one machine may be called otherwise on another.
    """
    latest = opened.journal.membership.configuration
    member = latest.by_id.get(node_id)
    if not latest.has_cluster_id or member is None:
        return
    if (_port(member.raft), _port(member.api)) != (_port(raft), _port(api)):
        raise StorageError(
            f"the cluster has {node_id} registered at {member.raft} (peers) and {member.api} (API), so it "
            f"would be unreachable at {raft} and {api}: restore those addresses, or run deskraft cluster "
            f"move {node_id} --raft {raft} --api {api}. If you have already run that, start it with an "
            "empty folder"
        )


def _port(address: str) -> str:
    return address.rpartition(":")[2]


def demand_journal(disk: Disk) -> None:
    """Raise CorruptJournalError where a member has lived and nothing of its journal is left, as in an incomplete copy of a directory."""
    if not is_new(disk) and last_marked(disk) is None and not any(n.endswith(".seg") for n in disk.names()):
        raise CorruptJournalError(
            "the journal is missing: this member's votes and acknowledged entries are lost"
        )


def open_storage(
    disk: Disk, identity: DiskIdentity, segment_bytes: int = SEGMENT_BYTES, *, versions: range = VERSIONS
) -> Opened:
    """Read everything, for a program that runs `versions`. Raises StorageError (its subclasses name the damaged file)."""
    snapshot_files.remove_unfinished(disk)
    demand_journal(disk)
    log = SegmentedLog(disk, segment_bytes)
    recovered = log.recover()
    try:
        journal, highest = RaftLog.replay([payload for _, payload in recovered])
    except (ValueError, TypeError) as error:
        raise CorruptJournalError(f"the journal cannot be read: {error}") from error
    for (segment_number, _), index in zip(recovered, highest, strict=True):
        log.note_index(segment_number, index)
    journal.base = identity.birth
    journal.frame_target_bytes = log.max_frame_bytes // FRAME_TARGET_SHARE
    names = snapshot_files.published(disk)
    if not names:
        if journal.first_index != 1:
            raise CorruptJournalError(
                f"the journal begins at entry {journal.first_index} and there is no snapshot of the earlier entries"
            )
        return Opened(log, journal, None, State(versions))
    if not recovered:
        # A member journals its term and vote before it can have a snapshot, and starting over leaves a frame as well.
        raise CorruptJournalError(
            f"there is {names[-1]} and no journal: this member's later votes and acknowledged entries are "
            f"lost. Do not delete individual files: {FETCH_ANEW}, or restore a backup"
        )
    head, state = snapshot_files.load(disk, names[-1], versions=versions)
    journal.base = head.placed
    if not journal.align(head.previous, head.last):
        log.start_over(journal.reset_frame(head.previous, head.last), head.last_index)
    return Opened(log, journal, head, state)


def drop_old(disk: Disk, log: SegmentedLog, held: Collection[int] = ()) -> None:
    """After a new snapshot is durable: keep the last two, and the journal back to the older of them.

    Snapshots at the indexes of `held` stay as well: somebody is fetching them. Our own recovery does not need them.
    """
    drop_old_snapshots(disk, held)
    names = snapshot_files.published(disk)
    if len(names) >= snapshot_files.KEPT:
        log.drop_through(snapshot_files.index_of(names[-snapshot_files.KEPT]))


def drop_all_but_newest(disk: Disk, log: SegmentedLog) -> None:
    """Delete all older data, once a new snapshot is durable and the journal has been restarted for it.

    The journal goes first: the newest snapshot and what was said anew are enough at any moment.
    """
    log.drop_before_anew()
    for name in snapshot_files.published(disk)[:-1]:
        disk.remove(name)
    disk.sync_directory()


def drop_old_snapshots(disk: Disk, held: Collection[int]) -> None:
    """Keep the last two, and those at the indexes of `held`."""
    for name in snapshot_files.published(disk)[: -snapshot_files.KEPT]:
        if snapshot_files.index_of(name) not in held:
            disk.remove(name)
