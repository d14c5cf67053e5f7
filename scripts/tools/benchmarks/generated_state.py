"""Writes a changed state into the data directory of a stopped member, without a log, through the production snapshot code."""

from collections.abc import Callable
from pathlib import Path

from deskraft.node.config.cluster_file import Config
from deskraft.node.raft.membership import ENTRY_PREFIX
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.statemachine.state import State

NO_OP = b"\x01"


def directory_of(config: Config, node_id: str) -> Path:
    """Return the member's data directory."""
    return config.data_dir / node_id


def last_index_of(config: Config, node_id: str) -> int:
    """Return the last log index in the journal of a stopped member."""
    disk = RealDisk(directory_of(config, node_id))
    try:
        identity = data_directory.read_identity(disk, config.cluster, node_id, config.initial_configuration)
        opened = data_directory.open_storage(disk, identity)
        opened.log.close()
        return opened.journal.last_index
    finally:
        disk.close()


def age(config: Config, node_id: str, index: int, ahead: int, change: Callable[[State], None]) -> None:
    """Write a snapshot at index `index + ahead` for a stopped member. It holds the state at `index`, after `change`."""
    disk = RealDisk(directory_of(config, node_id))
    try:
        identity = data_directory.read_identity(disk, config.cluster, node_id, config.initial_configuration)
        opened = data_directory.open_storage(disk, identity)
        opened.log.close()
        state, journal = opened.state, opened.journal
        known = opened.head.last_index if opened.head else 0  # A new member has only its bootstrap snapshot.
        for command, at, _ in journal.entries:
            if known < at <= index and command[:1] == b"\x00" and not command.startswith(ENTRY_PREFIX):
                state.apply(at, command[1:])
        change(state)
        term = journal.entry_at(index)[2]
        head = SnapshotHead(
            (NO_OP, index + ahead - 1, term), (NO_OP, index + ahead, term), journal.membership_at(index)
        )
        writer = SnapshotWriter(disk, head, state.freeze())
        writer.write_all()
        writer.publish()
    finally:
        disk.close()
