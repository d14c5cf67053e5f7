"""A flipped bit in the archive's index never fails startup or changes a search result."""

import logging
import random
import sqlite3
from contextlib import closing

import pytest

from deskraft.node.archive import index as index_module
from deskraft.node.archive import mirrored
from deskraft.node.archive.index import Index, remove
from deskraft.node.archive.indexer import INDEX_NAME, Indexer
from deskraft.node.archive.row_filter import Wanted
from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.archive.rows import ArchiveView
from scripts.tools.model.builders import FREE_CELL, SEATS
from tests.node.support.storage import write_archive


@pytest.fixture(autouse=True)
def no_syncs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        index_module, "_SCHEMA", "PRAGMA synchronous = OFF;" + index_module._SCHEMA.replace("NORMAL", "OFF")
    )


def responses(archive_disk: RealDisk, view: ArchiveView) -> object:
    """Open the index and return the results of every kind of search. If damage is detected, rebuild the index once and retry."""

    def search(index: Index) -> object:
        return (
            index.with_ids("abcdefx", view.rows),
            [index.owned(user, Wanted("confirmed", "hq"), range(9), 9, view.rows) for user in ("ann", "bob")],
            index.blocks("hq", FREE_CELL, FREE_CELL + 1, FREE_CELL, range(view.rows)),
            index.batches(index.batch_ids("hq", FREE_CELL, FREE_CELL + 1, 1), view.redaction),
            index.taken("hq", list(SEATS), FREE_CELL, FREE_CELL + 288),
            (index.rows, index.hash, index.redactions),
        )

    with closing(Indexer(archive_disk, archive_disk.path)) as indexer:
        indexer.step(view, True)
        try:
            return indexer.search(view, search)
        except StorageError:
            indexer.step(view, True)
            return indexer.search(view, search)


def test_index_of_earlier_release_is_rebuilt_without_warning(
    archive_disk: RealDisk, caplog: pytest.LogCaptureFixture
) -> None:
    view = write_archive(archive_disk)
    expected = responses(archive_disk, view)
    remove(archive_disk.path / INDEX_NAME)
    # The index schema of commit a0419170.
    with closing(sqlite3.connect(archive_disk.path / INDEX_NAME)) as earlier, earlier:
        earlier.execute("CREATE TABLE mark (format, origin, count, hash, redactions)")
        earlier.execute("INSERT INTO mark VALUES (3, ?, 1, ?, 0)", view.hashes[:1] * 2)
    with caplog.at_level(logging.INFO, "deskraft.archive"):
        assert responses(archive_disk, view) == expected
    assert [record.levelname for record in caplog.records] == ["INFO"] and "another release" in caplog.text


def wrong_results(archive_disk: RealDisk, flips: int) -> int:
    """Flip one random bit of the index `flips` times, and return how many flips changed a search result.

    The damaged index lacks the archive's last row, so that it is written to as well as read.
    """
    path, rng = archive_disk.path / INDEX_NAME, random.Random(1)
    responses(archive_disk, write_archive(archive_disk, "abcde"))
    intact, view = path.read_bytes(), write_archive(archive_disk)
    expected = responses(archive_disk, view)
    used, wrong = [at for at, byte in enumerate(intact) if byte], 0
    schema = [at for at in used if at < 4096]
    for number in range(flips):
        data = bytearray(intact)
        data[rng.choice(used[len(schema) :] if number % 4 else schema)] ^= 1 << rng.randrange(8)
        remove(path)
        path.write_bytes(data)
        wrong += responses(archive_disk, view) != expected
    return wrong


@pytest.mark.system
@pytest.mark.parametrize(
    "flips", [300, pytest.param(10_000, marks=[pytest.mark.nightly, pytest.mark.timeout(900)])]
)
def test_index_bit_flip_never_fails_startup_or_changes_results(archive_disk: RealDisk, flips: int) -> None:
    assert wrong_results(archive_disk, flips) == 0


@pytest.mark.system
def test_bit_flips_change_results_if_index_copies_are_not_compared(
    archive_disk: RealDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mirrored, "_require_equal", lambda *_: None)
    assert wrong_results(archive_disk, 60) > 0
