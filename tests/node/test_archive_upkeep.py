"""Tests of a node's detection of archive damage, and of fair archive access for concurrent callers."""

import asyncio
import errno
import sqlite3
from collections.abc import Iterator
from contextlib import closing, suppress
from itertools import count
from pathlib import Path
from unittest.mock import Mock

import pytest

from deskraft.node.archive import fair_queue, reader, segments
from deskraft.node.archive.indexer import INDEX_NAME, Indexer
from deskraft.node.archive.keeper import ArchiveKeeper
from deskraft.node.replica import UnavailableError
from deskraft.node.sequences import OnThread, Sequence
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.accounts.users.model import EraseAccount
from deskraft.statemachine.state import State
from scripts.tools.model.builders import DAY_MS, FREE_CELL, World


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[RealDisk]:
    with closing(RealDisk(tmp_path)) as made:
        yield made


@pytest.fixture
def state(disk: RealDisk) -> State:
    """Return a state with one archived row each for Ann and Bob. Ann's account was erased after the segment was written."""
    world = World()
    world.booked("a", "A1")
    world.booked("b", "A2", user="bob")
    world.now_ms += 9 * DAY_MS
    world.batch()
    segments.write(disk, 0, segments.content(disk, world.state.archive.view(), 0))
    world.state.archive.release(2)
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    return world.state


def run(sequence: Sequence) -> None:
    result = None
    with suppress(StopIteration):
        while isinstance(work := sequence.send(result), OnThread):
            result = work.task()


def test_stale_segment_does_not_restore_erased_user(disk: RealDisk, state: State) -> None:
    keeper = ArchiveKeeper(
        Mock(run=run), disk, Mock(low=False), lambda: Mock(state=state), Mock(), lambda: 0.0
    )
    keeper.tick(state.now_ms)
    assert [row.owner for row in segments.unpack(state.archive.view(), 0, segments.read(disk, 0))] == [
        "",
        "bob",
    ]


@pytest.mark.parametrize("number", [errno.EIO, errno.EACCES, errno.EBADMSG])
def test_segment_read_error_is_reported_as_damaged_segment(number: int) -> None:
    with pytest.raises(segments.DamagedSegmentError, match="cannot be read"):
        segments.read(Mock(read=Mock(side_effect=OSError(number, "no"))), 0)


def harm_index(disk: RealDisk, statement: str) -> None:
    with closing(sqlite3.connect(disk.path / INDEX_NAME)) as other, other:
        assert other.execute(statement).rowcount


@pytest.mark.parametrize(
    "harm",
    [
        "UPDATE by_id SET key = key + 1 WHERE number = 1",
        "UPDATE by_owner SET status = 1",
        "UPDATE by_owner SET number = 0",
        "DELETE FROM by_day",
        "UPDATE taken SET period = 0",
    ],
)
def test_index_check_detects_damage_that_sqlite_misses(disk: RealDisk, state: State, harm: str) -> None:
    view = state.archive.view()
    with closing(Indexer(disk, disk.path)) as indexer:
        for _ in range(2):
            indexer.step(view, True)
            indexer.check(view, 0)
            assert indexer.covers(view)
            harm_index(disk, harm)
            indexer.check(view, 0)
            assert not indexer.covers(view)


async def test_lookup_succeeds_when_one_index_copy_lacks_the_row(
    disk: RealDisk, state: State, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "WAIT_SECONDS", 30.0)
    view = state.archive.view()
    with closing(reader.ArchiveReader(disk, disk.path, Mock())) as archive:
        assert await archive.with_ids(view, ["b"])
        harm_index(disk, "DELETE FROM by_id")
        assert await archive.with_ids(view, ["b"])


async def test_closed_reader_reports_that_it_is_closed(disk: RealDisk, state: State) -> None:
    archive = reader.ArchiveReader(disk, disk.path, Mock())
    archive.close()
    with pytest.raises(UnavailableError, match="has closed its archive"):
        await archive.segment(state.archive.view(), 0)


async def test_background_check_restores_rows_missing_in_both_index_copies(
    disk: RealDisk, state: State, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "WAIT_SECONDS", 30.0)
    monkeypatch.setattr(reader, "POLL_SECONDS", 0.01)
    view = state.archive.view()
    with closing(reader.ArchiveReader(disk, disk.path, Mock())) as archive:
        assert await archive.with_ids(view, ["b"])
        harm_index(disk, "DELETE FROM by_id")
        harm_index(disk, "DELETE FROM by_id_mirror")
        found = await archive.with_ids(view, ["b"])
        assert not found
        upkeep = asyncio.create_task(archive.keep_up(lambda: state, count(0, reader.CHECK_EVERY_MS).__next__))
        async with asyncio.timeout(30):
            while not found:
                with suppress(UnavailableError):
                    found = await archive.with_ids(view, ["b"])
        upkeep.cancel()


def test_delayed_older_snapshot_does_not_shorten_the_segment(disk: RealDisk) -> None:
    world = World()
    world.booked("a")
    world.booked("b", start=FREE_CELL + 5 * 288, grid=world.grid((FREE_CELL + 5 * 288, 1)))
    keeper = ArchiveKeeper(Mock(), disk, Mock(), lambda: Mock(state=world.state), Mock(), lambda: 0.0)
    views = []
    for _ in range(2):
        world.now_ms += 8 * DAY_MS
        world.batch()
        views.append(world.state.archive.view())
    newer, older = keeper.store(views[1], 2), keeper.store(views[0], 1)
    writing = next(newer)
    next(older)  # The older write waits for the newer write to finish.
    writing.task()
    assert next(newer, None) is None
    for work in older:
        work.task()
    assert len(segments.unpack(views[1], 0, segments.read(disk, 0))) == keeper.stored == 2


async def test_flood_of_reads_from_one_caller_does_not_starve_others(
    disk: RealDisk, state: State, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "WAIT_SECONDS", 30.0)
    monkeypatch.setattr(reader, "READ_THREADS", 1)
    monkeypatch.setattr(fair_queue, "MAX_READS", 4)
    view, served = state.archive.view(), list[str]()

    async def read(caller: str) -> None:
        fair_queue.CALLER.set(caller)
        with suppress(UnavailableError):
            await archive.with_ids(view, ["b"])
            served.append(caller)

    with closing(reader.ArchiveReader(disk, disk.path, Mock())) as archive:
        await archive.with_ids(view, ["b"])
        await asyncio.gather(*map(read, "aaaaaaaab"), archive.segment(view, 0))
        assert served.count("a") < 8 and "b" in served
        assert not archive._turns._lines


@pytest.mark.parametrize("harm", ["number = 0.5", "position = 0.5", "number = 1"])
async def test_read_ahead_on_damaged_index_caches_only_correct_rows(
    disk: RealDisk, monkeypatch: pytest.MonkeyPatch, harm: str
) -> None:
    monkeypatch.setattr(reader, "WAIT_SECONDS", 30.0)
    world = World()
    world.booked("a", "A1")
    world.booked("b", "A2")
    world.now_ms += 9 * DAY_MS
    world.batch()
    with closing(reader.ArchiveReader(disk, disk.path, Mock())) as archive:
        rows = await archive.with_ids(world.state.archive.view(), ["a", "b"])
        harm_index(disk, f"UPDATE by_owner SET {harm} WHERE position = 0")
        await archive.read_ahead(world.state)  # Must not raise: an exception here would stop the node.
        assert archive.newest.of(world.state, "ann") == {0: rows["a"], 1: rows["b"]}
