"""Writes journal entries, snapshots and archive segments to a disk, without a member."""

from collections.abc import Iterable
from functools import cache

from msgspec import structs

from deskraft.node.archive import segments
from deskraft.node.raft.log import Entry
from deskraft.node.raft.membership import Configuration, ConfigurationAt, bootstrap_configuration
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import Disk, RealDisk
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.statemachine.archive.rows import ArchiveView
from deskraft.statemachine.state import State
from scripts.tools.model import builders
from scripts.tools.model.builders import DAY_MS, SEATS, World

SEGMENT_BYTES = 32 << 10


def cluster_yml(*ids: str, raft_port: int = 7000) -> ConfigurationAt:
    """Return the bootstrap configuration of a cluster.yml that lists the given nodes."""
    return ConfigurationAt(
        0, bootstrap_configuration({id_: (f"{id_}:{raft_port}", f"{id_}:8000") for id_ in ids})
    )


BOOTSTRAP_COMMAND = cluster_yml("n1", "n2", "n3")


BOOTSTRAPPED = Configuration(
    "f" * 32,
    tuple(
        structs.replace(member, incarnation=f"disk of {member.id}")
        for member in BOOTSTRAP_COMMAND.configuration.members
    ),
)


IN_FORCE = ConfigurationAt(1, BOOTSTRAPPED)


IDENTITY = data_directory.DiskIdentity(1, "desks", "n1", "1" * 32, BOOTSTRAP_COMMAND)


def entry(index: int, term: int = 1) -> Entry:
    return b"\x00" + f"command {index} ".encode().ljust(200, b"."), index, term


def append_entries(opened: data_directory.Opened, indexes: Iterable[int], term: int = 1) -> None:
    """Durably append the entries, one frame each, as the journal's thread does."""
    opened.journal.setCurrentTerm(term, "n1")
    for index in indexes:
        opened.journal.add(*entry(index, term))
        flush(opened)


def flush(opened: data_directory.Opened) -> None:
    for payload, max_index in opened.journal.take_frames():
        opened.log.append([payload], max_index, opened.journal.preamble())


@cache
def some_state(index: int) -> State:
    """Return a non-empty state that has been applied up to `index`. The tests share it, so they must not change it."""
    world = builders.World()
    while world.state.index < index:
        world.do(builders.bootstrap_command())
    return world.state


def write_snapshot(
    disk: Disk, opened: data_directory.Opened, index: int, placed: ConfigurationAt = IN_FORCE
) -> str:
    head = SnapshotHead(opened.journal.entry_at(index - 1), opened.journal.entry_at(index), placed)
    writer = SnapshotWriter(disk, head, some_state(index).freeze())
    writer.write_all()
    return writer.publish()


def reopened(disk: Disk) -> data_directory.Opened:
    return data_directory.open_storage(disk, IDENTITY, SEGMENT_BYTES)


def write_archive(disk: RealDisk, ids: str = "abcdef") -> ArchiveView:
    """Write an archive with one booking per character of `ids` to the disk, and return its view. The owners alternate between Ann and Bob."""
    world = World()
    for number, name in enumerate(ids):
        world.booked(name, SEATS[number], user=("ann", "bob")[number % 2])
    world.now_ms += 9 * DAY_MS
    world.batch()
    for number, data in enumerate(segments.contents(disk, world.state.archive.view())):
        segments.write(disk, number, data)
    world.state.archive.release(len(ids))
    return world.state.archive.view()
