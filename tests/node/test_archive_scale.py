"""What keeps a large archive cheap: the columns of reports, and the pace of a transfer."""

from __future__ import annotations

import sqlite3
from array import array
from contextlib import closing, suppress

import pytest

from deskraft.node.archive import columns, segments, transfer
from deskraft.node.archive.indexer import INDEX_NAME, Indexer
from deskraft.node.errors import StorageError
from deskraft.node.raft.messages import ArchiveChunk, ArchiveWant, Message
from deskraft.node.sequences import Pause, Sequence
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.archive.rows import ArchiveView, Redaction
from tests.node.test_archive import archive, disk

__all__ = ["disk"]
ANN, BOB = map(columns.person_key, ("ann", "bob"))


def people(indexer: Indexer, view: ArchiveView) -> list[int]:
    found = indexer.search(
        view, lambda index: index.batches(index.batch_ids("hq", 0, 1 << 30, 9), view.redaction)
    )
    return [person for batch in found for person in batch.people]


@pytest.mark.parametrize(
    ("redaction", "left"),
    [
        (Redaction(1, frozenset({"ann"}), {}), [0, BOB] * 2),
        (Redaction(1, frozenset(), {"hq": 1 << 30}), [0] * 4),
    ],
)
def test_columns_forget_at_once_and_then_in_their_bytes(
    disk: RealDisk, redaction: Redaction, left: list[int]
) -> None:
    def remembers() -> bool:
        return any(array("q", [ANN]).tobytes() in disk.read(name) for name in disk.names())

    with closing(Indexer(disk, disk.path)) as indexer:
        indexer.step(archive(disk, "abc"), True)
        indexer.step(view := archive(disk), True)
        assert people(indexer, view) == [ANN, BOB] * 2
        view = view._replace(redaction=redaction)
        assert (people(indexer, view), remembers()) == (left, True)
        indexer.step(view, True)
        assert (people(indexer, view), remembers()) == (left, False)


def test_a_damaged_column_is_not_counted_but_built_anew(disk: RealDisk) -> None:
    with closing(Indexer(disk, disk.path)) as indexer:
        indexer.step(view := archive(disk), True)
        with closing(sqlite3.connect(disk.path / INDEX_NAME)) as other, other:
            ((data,),) = other.execute("SELECT data FROM batches")
            other.execute("UPDATE batches SET data = ?", (data[:-4] + b"rot!",))
        with pytest.raises(StorageError, match="damaged"):
            people(indexer, view)
        indexer.step(view, True)
        assert people(indexer, view) == [ANN, BOB] * 2


def test_only_a_busy_member_limits_its_rate(disk: RealDisk) -> None:
    view, data, got, pauses = archive(disk), bytes(range(256)) * 8192, bytearray(), list[float]()
    segments.write(disk, 0, data)

    def send(_: str, message: Message) -> None:
        assert isinstance(message, ArchiveChunk)
        got.extend(message.data)

    def run(sequence: Sequence) -> None:
        result = None
        with suppress(StopIteration):
            while True:
                if isinstance(work := sequence.send(result), Pause):
                    pauses.append(work.seconds)
                else:
                    result = work.task()

    sender = transfer.SegmentSender(disk, send, run)
    for index, seconds in ((50, len(data) / transfer.BUSY_BYTES_PER_SECOND), (50, 0)):
        del got[:], pauses[:]
        while len(got) < len(data):
            sender.on_want("n2", ArchiveWant(0, len(got), 1 << 20), view, index)
        assert got == data
        assert sum(pauses) == pytest.approx(seconds, rel=0.05)
