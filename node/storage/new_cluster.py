"""Creates a new cluster's data directories from an old cluster's state, for `restore` and `recover`.

**Old members cannot join.** The new cluster gets its own cluster id and incarnations, which this module, not
the first leader, writes into its first configuration. So from the start it refuses members of the old
cluster, and of any other restore or recovery (`node.raft.membership.check_admission`). All directories are
created at once, because they must share this configuration.

**Log indexes jump ahead.** Clients may have seen later changes of the old cluster that are now lost. New
indexes begin at the next multiple of INDEX_STRIDE, so that no revision, event id or receipt of the old
cluster identifies a change of the new one. Two restores of one backup share their indexes, because a
calendar's `SEQUENCE` holds only 31 bits; deliveries therefore add the event's time. The new cluster id is
also mixed into the digest's hash chain.

**Sessions are revoked.** Log-outs and refresh token rotations may be among the lost changes, and an ended
session must not become valid again. Sessions are kept if nothing was lost (`Origin.keeps_sessions`).

**The audit log records the operation** without a user, because it needs only the files and the secret, not an
account.
"""

import time
from collections.abc import Iterable, Mapping
from contextlib import ExitStack, closing
from hashlib import blake2b
from pathlib import Path

from msgspec import Struct, structs

from deskraft.node.archive import segments
from deskraft.node.config.cluster_file import Config
from deskraft.node.raft.log import NO_OP, Entry, RaftLog
from deskraft.node.raft.membership import (
    ENTRY_PREFIX,
    Configuration,
    ConfigurationAt,
    MemberEntry,
    encode_entry,
)
from deskraft.node.raft.time_leap import PERMIT_ACT, TimeLeap
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.restored_access import announce_ended_feeds
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.node.storage.wal import SegmentedLog
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.revocation import rules as revocation
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.event_log import INDEX_STRIDE
from deskraft.statemachine.state import State

_PERSON = b"deskraft.restore"


class Origin(Struct, frozen=True):
    """The source of a new cluster's state.

    `index` and `term` are those of its last entry. `act` and `detail` go into the audit record.
    """

    index: int
    term: int
    act: str
    detail: str
    keeps_sessions: bool = False
    notes: tuple[tuple[str, str, str], ...] = ()  # Additional audit records, as (act, subject, detail).
    # Selects which credentials are revoked, as a column of the revocation table.
    cause: Cause = Cause.RESTORE
    leap: TimeLeap | None = None  # The leap of log time that the operator has permitted.


class Made(Struct, frozen=True):
    """A newly created cluster: its id (`founding`) and the index at which its log begins."""

    founding: str
    index: int


def make_members(
    config: Config, folders: Mapping[str, Path], state: State, origin: Origin, archive: Iterable[bytes]
) -> Made:
    """Create a data directory for each member of `config.initial_configuration`.

    `folders` maps node ids to new or empty folders. `state` is modified and must not be reused. `archive`
    yields the content of each segment, or b"" for a missing segment.

    Raises StorageError or OSError; some of the folders may then already exist.
    """
    cluster_id = data_directory.random_incarnation()
    entries = tuple(
        MemberEntry(member.id, member.raft, member.api, member.voter, data_directory.random_incarnation())
        for member in config.initial_configuration.configuration.members
    )
    index = (origin.index // INDEX_STRIDE + 1) * INDEX_STRIDE
    configuration = Configuration(cluster_id, entries)
    previous: Entry = (NO_OP, index - 1, origin.term)
    last: Entry = (ENTRY_PREFIX[:1] + encode_entry(configuration), index, origin.term + 1)
    begin = SnapshotHead(previous, last, placed=ConfigurationAt(index, configuration))
    # Use the wall clock, because log time has not advanced since the last entry.
    now_ms = time.time_ns() // 1_000_000
    if origin.cause is Cause.REVOKE_ACCESS:
        announce_ended_feeds(state, index, now_ms)
    if not origin.keeps_sessions:
        _end_sessions(state, origin.cause)
    # An unblocking may be among the lost changes, and nobody could unblock while the cluster was down.
    state.departures.restart_held(max(now_ms, state.now_ms))
    _link_digest(state, cluster_id)
    records = [(origin.act, config.cluster, origin.detail), *origin.notes]
    if (leap := origin.leap) is not None:
        records.append((PERMIT_ACT, config.cluster, f"from {leap.from_date} to {leap.to_date}"))
    for position, (act, subject, detail) in enumerate(records):
        audit.record(state, index, position, actor="", what=act, subject=subject, detail=detail, at_ms=now_ms)
    with ExitStack() as stack:
        disks = [stack.enter_context(closing(RealDisk(folder))) for folder in folders.values()]
        for number, data in enumerate(archive):
            if not data:
                continue
            for disk in disks:
                segments.write(disk, number, data)
    for entry in entries:
        make_member(folders[entry.id], config.cluster, entry, begin, state)
    return Made(cluster_id, index)


def _end_sessions(state: State, cause: Cause) -> None:
    """Revoke the sessions and all other credentials that the old cluster may have revoked later."""
    revocation.revoke_all(state, cause)
    state.registration.unused.clear()  # Users who were warned about inactivity may have logged in since.
    # Keep only the settings of the newest signing key. The first leader detects the missing secret and
    # generates a new key.
    state.signing_keys = [structs.replace(key, secret=b"") for key in state.signing_keys[-1:]]


def _link_digest(state: State, cluster_id: str) -> None:
    """Mix the new cluster id into the digest, so that its hash chain differs from the old cluster's."""
    link = blake2b(state.digest, digest_size=len(state.digest), person=_PERSON)
    link.update(cluster_id.encode())
    state.digest = link.digest()


def make_member(folder: Path, cluster: str, entry: MemberEntry, begin: SnapshotHead, state: State) -> None:
    """Create one member's data directory.

    The identity file is written last, because a member refuses to start without it
    (`data_directory.read_identity`).
    """
    disk = RealDisk(folder)
    try:
        writer = SnapshotWriter(disk, begin, state.freeze())
        writer.write_all()
        writer.publish()
        log = SegmentedLog(disk)
        log.append([RaftLog().reset_frame(begin.previous, begin.last)], begin.last_index, b"")
        log.close()
        data_directory.write_identity(disk, cluster, entry, begin.placed)
    finally:
        disk.close()
