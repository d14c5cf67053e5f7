"""Tests of the optimisations for large archives: columnar report data and rate-limited transfers."""

import asyncio
import os
import sqlite3
import subprocess
import sys
from array import array
from contextlib import closing, suppress
from itertools import count
from unittest.mock import Mock

import pytest

from deskraft.node.archive import columns, pacing, reader, segments, transfer
from deskraft.node.archive.indexer import INDEX_NAME, Indexer
from deskraft.node.errors import StorageError
from deskraft.node.raft.messages import ArchiveChunk, ArchiveWant, Message
from deskraft.node.sequences import Pause, Sequence
from deskraft.node.storage.disk import WRITEBACK_BYTES, RealDisk
from deskraft.statemachine.archive.rows import ArchiveView, Redaction
from scripts.tools.chaos.faults.testbed import _faketime
from tests.node.support.storage import write_archive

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
def test_erased_user_is_hidden_in_report_data_at_once_and_later_removed_from_disk(
    archive_disk: RealDisk, redaction: Redaction, left: list[int]
) -> None:
    def remembers() -> bool:
        return any(array("q", [ANN]).tobytes() in archive_disk.read(name) for name in archive_disk.names())

    with closing(Indexer(archive_disk, archive_disk.path)) as indexer:
        indexer.step(write_archive(archive_disk, "abc"), True)
        indexer.step(view := write_archive(archive_disk), True)
        assert people(indexer, view) == [ANN, BOB] * 2
        view = view._replace(redaction=redaction)
        assert (people(indexer, view), remembers()) == (left, True)
        indexer.step(view, True)
        assert (people(indexer, view), remembers()) == (left, False)


def test_damaged_report_column_raises_and_is_rebuilt(archive_disk: RealDisk) -> None:
    with closing(Indexer(archive_disk, archive_disk.path)) as indexer:
        indexer.step(view := write_archive(archive_disk), True)
        with closing(sqlite3.connect(archive_disk.path / INDEX_NAME)) as other, other:
            ((data,),) = other.execute("SELECT data FROM batches")
            other.execute("UPDATE batches SET data = ?", (data[:-4] + b"rot!",))
        with pytest.raises(StorageError, match="damaged"):
            people(indexer, view)
        indexer.step(view, True)
        assert people(indexer, view) == [ANN, BOB] * 2


def test_segment_sender_is_rate_limited_only_under_load(archive_disk: RealDisk) -> None:
    view, data, got, pauses = (
        write_archive(archive_disk),
        bytes(range(256)) * 8192,
        bytearray(),
        list[float](),
    )
    segments.write(archive_disk, 0, data)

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

    sender = transfer.SegmentSender(archive_disk, send, run)
    for index, seconds in ((50, len(data) / transfer.BUSY_BYTES_PER_SECOND), (50, 0)):
        del got[:], pauses[:]
        while len(got) < len(data):
            sender.on_want("n2", ArchiveWant(0, len(got), 1 << 20), view, index)
        assert got == data
        assert sum(pauses) == pytest.approx(seconds, rel=0.05)


@pytest.mark.parametrize("most", [transfer.BUSY_CHUNK_BYTES, transfer.MAX_ARCHIVE_CHUNK_BYTES])
def test_fetcher_infers_from_small_chunks_that_sender_is_under_load(most: int) -> None:
    data, send = bytes(1 << 20), Mock()
    fetcher = transfer.SegmentFetcher(send, lambda: 0.0)
    for _ in fetcher.fetch("n1", 0):
        want = send.call_args.args[1]
        chunk = data[want.offset_bytes :][: min(most, want.size_bytes)]
        fetcher.on_chunk("n1", ArchiveChunk(0, want.offset_bytes, len(data), 0, chunk))
    assert fetcher.sender_is_busy == (most == transfer.BUSY_CHUNK_BYTES)


@pytest.mark.parametrize("entries", [0, 100])
async def test_archive_indexing_is_throttled_only_under_load(
    archive_disk: RealDisk, monkeypatch: pytest.MonkeyPatch, entries: int
) -> None:
    monkeypatch.setattr(pacing, "FEW_ITEMS", 0)
    monkeypatch.setattr(pacing, "SLICE_SECONDS", 0)
    monkeypatch.setattr(pacing, "sleep", rest := Mock())
    monkeypatch.setattr(reader, "POLL_SECONDS", 0.001)
    view, samples, sampled = write_archive(archive_disk), count(), asyncio.Event()

    def state() -> Mock:
        if number := next(samples):
            sampled.set()
        return Mock(index=number * entries)

    async def step() -> None:
        await sampled.wait()
        await indexed._advance(view, False)

    with closing(reader.ArchiveReader(archive_disk, archive_disk.path, Mock())) as indexed:
        await indexed._watch_load(asyncio.create_task(step()), state)
        assert (indexed.indexed_rows, rest.called) == (view.rows, bool(entries))


@pytest.mark.linux
def test_large_file_starts_writeback_before_sync(
    archive_disk: RealDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "posix_fadvise", advise := Mock())
    with closing(archive_disk.create("large")) as file:
        for at in range(0, 2 * WRITEBACK_BYTES, 50_000):
            file.write(bytes(50_000), at)
    assert [call.args[1:3] for call in advise.call_args_list] == [
        (0, WRITEBACK_BYTES),
        (WRITEBACK_BYTES,) * 2,
    ]


def test_block_reader_caches_offsets_and_handles_rewritten_segment(archive_disk: RealDisk) -> None:
    view, counted = write_archive(archive_disk), Mock(wraps=archive_disk)
    blocks = segments.BlockReader(counted)
    assert blocks.block(view, 0) == blocks.block(view, 0) == segments.load(archive_disk, view, 0)[:3]
    assert counted.read.call_count == 3  # One read for the block offsets, then one per `block` call.
    segments.redact(archive_disk, view._replace(redaction=Redaction(1, frozenset({"ann"}), {})), 0)
    assert [row.owner for row in blocks.block(view, 0)] == ["", "bob", ""]


@pytest.mark.system
@pytest.mark.skipif(not _faketime(), reason="libfaketime is not installed")
def test_rate_limiting_sleep_works_under_libfaketime() -> None:
    faked = {
        "LD_PRELOAD": str(_faketime()),
        "FAKETIME": "+0",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_FORCE_MONOTONIC_FIX": "0",
    }
    program = "from deskraft.node.archive.pacing import *; run_paced(lambda: sum(paced(range(100_000))))"
    subprocess.run([sys.executable, "-c", program], env=os.environ | faked, check=True)
