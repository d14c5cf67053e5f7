"""Data directories for a new cluster that begins with a state from an old one: what `restore` and `recover` have in common.

**Nobody of the old cluster can join.** The new one is given a founding name and incarnations of its own, written into its first
configuration here and not by its first leader: so from its first moment it refuses members of the old cluster, and of any other
restore or recovery (`node.raft.membership.check_admission`). All its directories are made at once, because they must share them.

**Its log goes on far away.** What the old cluster did after that state is forgotten here and remembered by clients. Indexes begin
at the next multiple of INDEX_STRIDE, so that no revision, event id or receipt ever names two changes; and the digest's chain
gets a link that names the new cluster.

**Sessions end.** Log-outs and changes of refresh tokens may be among what was lost; a session that was ended must not live again.
They stay when nothing is lost (`Origin.keeps_sessions`).

**The audit says so**, in the name of nobody: whoever has the files and the secret needs no account.
"""

from __future__ import annotations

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
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.node.storage.wal import SegmentedLog
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.revocation import rules as revocation
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.state import State

INDEX_STRIDE = 100_000_000  # more entries than a cluster writes between a backup and its loss
_PERSON = b"deskraft.restore"


class Origin(Struct, frozen=True):
    """Where the state comes from: the last entry in it, and what the audit says of the new cluster."""

    index: int
    term: int
    act: str
    detail: str
    keeps_sessions: bool = False
    notes: tuple[tuple[str, str, str], ...] = ()  # further audit records: act, subject, detail
    cause: Cause = Cause.RESTORE  # the column of the revocation table that applies


class Made(Struct, frozen=True):
    """The new cluster: its founding name, and the entry that its log begins with."""

    founding: str
    index: int


def make_members(
    config: Config, folders: Mapping[str, Path], state: State, origin: Origin, archive: Iterable[bytes]
) -> Made:
    """Make the directory of each node of `config`, in `folders` by id, which are new or empty. `state` is changed and used up.
    `archive` has the content of each segment; nothing for one that is missing.

    Raises StorageError or OSError; then some of the folders may have been made.
    """
    cluster_id = data_directory.random_incarnation()
    entries = tuple(
        MemberEntry(
            node_id,
            config.nodes[node_id].raft,
            config.nodes[node_id].api,
            True,
            data_directory.random_incarnation(),
        )
        for node_id in sorted(folders)
    )
    index = (origin.index // INDEX_STRIDE + 1) * INDEX_STRIDE
    configuration = Configuration(cluster_id, entries)
    last: Entry = (ENTRY_PREFIX[:1] + encode_entry(configuration), index, origin.term + 1)
    begin = SnapshotHead((NO_OP, index - 1, origin.term), last, ConfigurationAt(index, configuration))
    if not origin.keeps_sessions:
        _end_sessions(state, origin.cause)
    _link_digest(state, cluster_id)
    now_ms = time.time_ns() // 1_000_000  # the time of the log stands still since its last entry
    audit.record(state, index, 0, "", origin.act, config.cluster, origin.detail, now_ms)
    for position, (act, subject, detail) in enumerate(origin.notes, start=1):
        audit.record(state, index, position, "", act, subject, detail, now_ms)
    with ExitStack() as stack:
        disks = [stack.enter_context(closing(RealDisk(folder))) for folder in folders.values()]
        for number, data in enumerate(archive):
            for disk in disks if data else ():
                segments.write(disk, number, data)
    for entry in entries:
        make_member(folders[entry.id], config.cluster, entry, begin, state)
    return Made(cluster_id, index)


def _end_sessions(state: State, cause: Cause) -> None:
    """End the sessions and all other credentials that may have been revoked since."""
    revocation.revoke_all(state, cause)
    state.registration.unused.clear()  # warned users may have logged in since
    # Only the settings of the signing key stay: the first leader finds it lost, and makes another.
    state.signing_keys = [structs.replace(key, secret=b"") for key in state.signing_keys[-1:]]


def _link_digest(state: State, cluster_id: str) -> None:
    """Give the digest's chain the link that names the new cluster."""
    link = blake2b(state.digest, digest_size=len(state.digest), person=_PERSON)
    link.update(cluster_id.encode())
    state.digest = link.digest()


def make_member(folder: Path, cluster: str, entry: MemberEntry, begin: SnapshotHead, state: State) -> None:
    """One directory. Its identity comes last: without it no member starts there (`data_directory.read_identity`)."""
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
