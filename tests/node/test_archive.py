"""Tests of the archive's segment files and their index, both intact and damaged."""

from contextlib import closing

import pytest
from msgspec.structs import replace

from deskraft.node.archive import segments
from deskraft.node.archive.index import owner_key
from deskraft.node.archive.indexer import INDEX_NAME, Indexer
from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.archive.rows import ArchiveView, Redaction
from tests.node.support.storage import write_archive


def found(archive_disk: RealDisk, view: ArchiveView, ids: str) -> list[int]:
    with closing(Indexer(archive_disk, archive_disk.path)) as indexer:
        indexer.step(view, True)
        assert indexer.covers(view)
        return indexer.search(view, lambda index: index.with_ids(ids, view.rows))


def test_bit_flip_or_truncation_never_yields_wrong_rows(archive_disk: RealDisk) -> None:
    view = write_archive(archive_disk)
    data, rows = segments.read(archive_disk, 0), segments.load(archive_disk, view, 0)
    for at in range(len(data)):
        for harmed in (data[:at], data[:at] + bytes([data[at] ^ 1 << at % 8]) + data[at + 1 :]):
            try:
                read = segments.proved(view, 0, segments.unpack(view, 0, harmed))
            except segments.DamagedSegmentError:
                continue
            assert read == rows


@pytest.mark.parametrize(
    ("ids", "why"), [("uvwxyz", "belongs to another cluster"), ("abcde", "an older copy: it has 1 of 2 rows")]
)
def test_foreign_or_outdated_segment_error_names_the_cause(
    archive_disk: RealDisk, ids: str, why: str
) -> None:
    view = write_archive(archive_disk)
    write_archive(archive_disk, ids)
    with pytest.raises(segments.DamagedSegmentError, match=why):
        segments.load_block(archive_disk, view, 4)


def test_blocks_are_read_without_loading_the_whole_segment(
    archive_disk: RealDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    view = write_archive(archive_disk)
    rows = segments.load(archive_disk, view, 0) + segments.load(archive_disk, view, 1)
    monkeypatch.delattr(segments, "load")
    assert list(segments.load_blocks(archive_disk, view, [0, 3, 4])) == rows
    assert list(segments.load_blocks(archive_disk, view, [3])) == rows[3:4]


def test_row_with_changed_owner_fails_the_hash_check(archive_disk: RealDisk) -> None:
    view = write_archive(archive_disk)
    first, *rest = segments.load(archive_disk, view, 0)
    with pytest.raises(segments.DamagedSegmentError, match="rows that differ"):
        segments.checked(view, 0, segments.pack(view, 0, [replace(first, owner="bob"), *rest]))


def test_archive_rows_on_disk_beyond_expected_count_are_ignored_and_truncated(archive_disk: RealDisk) -> None:
    older = write_archive(archive_disk, "abc")
    assert found(archive_disk, write_archive(archive_disk), "cd") == [2, 3]
    assert found(archive_disk, older, "cd") == [2]
    assert len(segments.load(archive_disk, older, 0)) == 3
    segments.remove_beyond(archive_disk, older)
    segments.redact(archive_disk, older, 0)
    assert segments.name_of(1) not in archive_disk.names()
    assert len(segments.unpack(older, 0, segments.read(archive_disk, 0))) == 3


@pytest.mark.parametrize("before", ["uvwxyz", "abcdx", "abcde", ""])
def test_foreign_forked_stale_or_corrupt_index_is_repaired(archive_disk: RealDisk, before: str) -> None:
    if before:
        found(archive_disk, write_archive(archive_disk, before), "a")
    else:
        (archive_disk.path / INDEX_NAME).write_bytes(b"garbage" * 1000)
    assert found(archive_disk, write_archive(archive_disk), "aefx") == [0, 4, 5]


def test_indexing_fails_on_low_disk_space_and_later_recovers(
    archive_disk: RealDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    view = write_archive(archive_disk)
    with monkeypatch.context() as patch:
        patch.setattr(archive_disk, "free_bytes", lambda: 1 << 20)
        with pytest.raises(StorageError, match="not enough disk space"):
            found(archive_disk, view, "a")
    assert found(archive_disk, view, "a") == [0]


@pytest.mark.parametrize(
    "redaction", [Redaction(1, frozenset({"ann"}), {}), Redaction(1, frozenset(), {"hq": 1 << 30})]
)
def test_erasing_user_removes_their_lookup_keys_from_open_index_files(
    archive_disk: RealDisk, redaction: Redaction
) -> None:
    def remembers(user_id: str) -> bool:
        key = owner_key(user_id, False).to_bytes(8, "big", signed=True)
        return any(key in archive_disk.read(name) for name in archive_disk.names())

    view = write_archive(archive_disk)
    with closing(Indexer(archive_disk, archive_disk.path)) as indexer:
        indexer.step(view, True)
        assert remembers("ann")
        indexer.step(view._replace(redaction=redaction), True)
        assert not remembers("ann")
        assert remembers("bob") == bool(redaction.users)
