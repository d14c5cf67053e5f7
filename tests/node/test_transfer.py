"""Fetching a snapshot over cuts, while the sender goes on writing new ones."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from deskraft.node import snapshot_transfer
from deskraft.node.raft.core import Core
from deskraft.node.raft.messages import Message, SnapshotChunk, SnapshotOffer, SnapshotWant
from deskraft.node.snapshot_transfer import (
    CHUNK_BYTES,
    HOLD_SECONDS,
    MAX_HELD_BYTES,
    MAX_HELD_ENTRIES,
    SnapshotFetcher,
    SnapshotSender,
)
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.disk_space import DiskSpace
from deskraft.node.storage.snapshot_files import snapshot_name
from deskraft.node.storage.wal import SegmentedLog

CHUNKS = 6
SENDER, FETCHER = "n1", "n2"


class _Pair:
    """A sender and a fetcher; messages wait until they are carried, or are lost by a cut."""

    def __init__(self, folder: Path) -> None:
        self.disks = {name: RealDisk(folder / name) for name in (SENDER, FETCHER)}
        self.shipped: list[int] = []
        self.now = 100.0
        self.waiting: list[tuple[str, Message]] = []
        self.leader: Any = SimpleNamespace(
            guard=SimpleNamespace(needs_snapshot={FETCHER}, term=1),
            linked={FETCHER},
            applied_index=1_000,
            state=SimpleNamespace(archive=SimpleNamespace(given_up_at=0)),
            journal=SimpleNamespace(first_index=900, size_bytes=0),
            snapshot_shipped=lambda _, index: self.shipped.append(index),
        )
        self.lagging: Any = SimpleNamespace(guard=SimpleNamespace(term=1, commit_index=10), linked={SENDER})
        self.sender = SnapshotSender(self.disks[SENDER], self._post)
        self.fetcher = SnapshotFetcher(
            self.disks[FETCHER],
            self._post,
            DiskSpace(self.disks[FETCHER], 1, lambda: self.now, lambda _: None),
        )

    def _post(self, peer_id: str, message: Message) -> None:
        self.waiting.append((peer_id, message))

    def publish(self, index: int) -> bytes:
        data = b"".join(bytes([index % 251, number]) * (CHUNK_BYTES // 2) for number in range(CHUNKS))
        file = self.disks[SENDER].create(snapshot_name(index))
        file.write(data, 0)
        file.close()
        self.leader.applied_index = max(self.leader.applied_index, index)
        return data

    def drop_old(self) -> None:
        """As the pipeline does after a new snapshot."""
        held = self.held()
        log = cast(SegmentedLog, SimpleNamespace(drop_through=lambda _: None))
        data_directory.drop_old(self.disks[SENDER], log, held)
        newest = snapshot_files.index_of(snapshot_files.published(self.disks[SENDER])[-1])
        self.leader.journal.first_index = min([newest, *held])

    def held(self) -> set[int]:
        return self.sender.held_indexes(cast(Core, self.leader), self.now)

    def cut(self, seconds: float = 5.0) -> None:
        self.waiting.clear()
        self.now += seconds

    def carry(self, chunks: int) -> list[Message]:
        """Let the sender look, and deliver until that many chunks have arrived or nothing is under way; what was delivered."""
        delivered: list[Message] = []
        self.sender.tick(cast(Core, self.leader), self.now)
        while self.waiting and sum(isinstance(each, SnapshotChunk) for each in delivered) < chunks:
            _, message = self.waiting.pop(0)
            delivered.append(message)
            match message:
                case SnapshotOffer():
                    self.fetcher.on_offer(cast(Core, self.lagging), SENDER, message)
                case SnapshotChunk():
                    self.fetcher.on_chunk(SENDER, message)
                case SnapshotWant():
                    self.sender.on_want(cast(Core, self.leader), FETCHER, message, self.now)
        return delivered


@pytest.fixture
def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> _Pair:
    """Without the rate limit: no time passes while messages are carried."""
    monkeypatch.setattr(snapshot_transfer, "MAX_BYTES_PER_SECOND", float("inf"))
    return _Pair(tmp_path)


def chunks_of(delivered: list[Message]) -> list[tuple[str, int]]:
    return [(each.name, each.offset_bytes) for each in delivered if isinstance(each, SnapshotChunk)]


def whole_from(delivered: list[Message], name: str, offset_bytes: int) -> bool:
    """Whether that is the file from there to its end, each byte once."""
    for each in delivered:
        if isinstance(each, SnapshotChunk):
            assert (each.name, each.offset_bytes) == (name, offset_bytes)
            offset_bytes += len(each.data)
    return offset_bytes == CHUNKS * CHUNK_BYTES


def test_a_cut_goes_on_where_it_stopped_though_newer_snapshots_were_written(pair: _Pair) -> None:
    """The same file is offered again and is still there, so a slow member is not overtaken for ever."""
    data = pair.publish(1_000)
    assert chunks_of(pair.carry(2)) == [(snapshot_name(1_000), number * CHUNK_BYTES) for number in range(2)]
    for index in (2_000, 3_000, 4_000):
        pair.publish(index)
        pair.drop_old()
        pair.cut()
    assert snapshot_files.published(pair.disks[SENDER]) == [
        snapshot_name(index) for index in (1_000, 3_000, 4_000)
    ]
    assert pair.leader.journal.first_index == 1_000, "entries behind what is being fetched are still needed"
    assert whole_from(pair.carry(100), snapshot_name(1_000), 2 * CHUNK_BYTES)
    assert pair.fetcher.ready is not None
    assert pair.disks[FETCHER].read(snapshot_name(1_000) + ".part") == data
    pair.fetcher.installed()
    pair.carry(0)
    pair.carry(100)
    assert pair.shipped == [1_000]
    assert pair.held() == set()
    pair.publish(5_000)
    pair.drop_old()
    assert snapshot_files.published(pair.disks[SENDER]) == [snapshot_name(4_000), snapshot_name(5_000)]


@pytest.mark.parametrize("cut_after", [0, 2, CHUNKS - 1])
def test_a_fast_link_gets_a_piece_for_each_tick(tmp_path: Path, cut_after: int) -> None:
    """A peer that has everything sent so far is not taken for one that has the file."""
    pair = _Pair(tmp_path)
    data = pair.publish(1_000)
    for number in range(CHUNKS):
        if number == cut_after:
            pair.cut(snapshot_transfer.OFFER_AGAIN_SECONDS)
        assert len(chunks_of(pair.carry(100))) == 1
        assert pair.shipped == []
        pair.now += 0.01
    while not pair.fetcher.ready:
        assert pair.carry(100)
        pair.now += 0.01
    assert pair.disks[FETCHER].read(snapshot_name(1_000) + ".part") == data
    pair.fetcher.installed()
    pair.carry(100)
    pair.now += 0.01
    pair.carry(100)
    assert pair.shipped == [1_000]


def test_what_nobody_asks_for_any_more_is_not_held(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.carry(2)
    assert pair.held() == {1_000}
    pair.cut(HOLD_SECONDS)
    assert pair.held() == set()


def test_nothing_is_held_for_who_needs_no_snapshot_any_more(pair: _Pair) -> None:
    """It was forgotten, or we lead no more: whoever leads next has snapshots of its own."""
    pair.publish(1_000)
    pair.carry(2)
    pair.leader.guard.needs_snapshot.clear()
    assert pair.held() == set()


def test_a_piece_of_a_file_that_is_dropped_this_moment_is_not_sent(
    pair: _Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.publish(1_000)
    names = snapshot_files.published(pair.disks[SENDER])
    monkeypatch.setattr(snapshot_files, "published", lambda _: names)
    pair.disks[SENDER].remove(names[0])
    want = SnapshotWant(names[0], 0)
    pair.sender.on_want(cast(Core, pair.leader), FETCHER, want, pair.now)
    assert (pair.waiting, pair.held()) == ([], set())


def test_no_more_of_the_log_is_held_than_memory_allows(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.carry(2)
    pair.leader.applied_index = 1_000 + MAX_HELD_ENTRIES
    assert pair.held() == {1_000}
    pair.leader.applied_index += 1
    assert pair.held() == set()
    pair.leader.applied_index -= 1
    pair.leader.journal.size_bytes = MAX_HELD_BYTES + 1
    assert pair.held() == set()


def test_a_log_that_no_longer_goes_on_from_there_means_a_new_beginning(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.carry(2)
    data = pair.publish(2_000)
    pair.leader.journal.first_index = 1_500
    pair.cut()
    assert whole_from(pair.carry(100), snapshot_name(2_000), 0)
    assert pair.disks[FETCHER].read(snapshot_name(2_000) + ".part") == data
    assert snapshot_name(1_000) + ".part" not in pair.disks[FETCHER].names()


def test_another_leader_with_the_same_snapshot_goes_on(pair: _Pair) -> None:
    """Equal states have equal bytes, so a file of the same index goes on from any member; one of another index begins anew."""
    pair.publish(1_000)
    pair.carry(3)
    pair.cut()
    pair.sender = SnapshotSender(pair.disks[SENDER], pair._post)  # it knows of no fetch
    assert chunks_of(pair.carry(1)) == [(snapshot_name(1_000), 3 * CHUNK_BYTES)]
    assert snapshot_transfer.OFFER_AGAIN_SECONDS < HOLD_SECONDS


def test_who_begins_anew_is_not_taken_for_one_who_has_it_all(pair: _Pair) -> None:
    """It has lost what it had, and asks from the beginning although nothing was offered again."""
    pair.publish(1_000)
    pair.carry(CHUNKS - 1)
    pair.cut(0.0)
    pair.sender.on_want(cast(Core, pair.leader), FETCHER, SnapshotWant(snapshot_name(1_000), 0), pair.now)
    assert pair.shipped == []
    assert chunks_of([message for _, message in pair.waiting])[0] == (snapshot_name(1_000), 0)


def test_a_distant_peer_gets_large_pieces_again(pair: _Pair) -> None:
    """A few chunks were held up; from then on what takes time is the way there and back, and small chunks would only need more of it."""
    pair.publish(1_000)
    sizes = []
    for seconds in (0.6, 0.6, 0.6, 0.2, 0.2, 0.2, 0.2):
        sizes += [len(each.data) for each in pair.carry(1) if isinstance(each, SnapshotChunk)]
        pair.now += seconds
    assert sizes == [CHUNK_BYTES >> halvings for halvings in (0, 1, 2, 3, 2, 1, 0)]


def test_a_distant_peer_does_not_wait_for_each_piece(pair: _Pair) -> None:
    """Chunks follow each other without an answer: the first finds out that the link is quick, and all others need two ways there and back."""
    pair.publish(1_000)
    trips = 0
    while pair.fetcher.ready is None:
        trips += 1
        pair.carry(len([each for _, each in pair.waiting if isinstance(each, SnapshotChunk)]) or 1)
        pair.now += 0.1
    assert trips < CHUNKS


@pytest.mark.parametrize("bytes_per_second", [60_000, 300_000, 100_000_000])
def test_a_slow_link_carries_each_byte_about_once_and_is_never_long_silent(
    pair: _Pair, bytes_per_second: int
) -> None:
    """Offers that come while a chunk is still on its way must not bring that chunk again and again, nor may one chunk take so long that the
    receiver takes the link for dead (`node.asyncio_driver.REDIAL_AFTER_SECONDS`)."""
    pair.publish(1_000)
    sent_bytes, longest, free_at = 0, 0.0, pair.now
    under_way: list[tuple[float, Message]] = []
    end = pair.now + 1.5 * CHUNKS * CHUNK_BYTES / bytes_per_second + 20.0
    while pair.fetcher.ready is None:
        assert pair.now < end, "it makes no progress"
        pair.sender.tick(cast(Core, pair.leader), pair.now)
        for _, message in pair.waiting:
            if isinstance(message, SnapshotWant):  # the way back is not slow
                pair.sender.on_want(cast(Core, pair.leader), FETCHER, message, pair.now)
        for _, message in pair.waiting:
            if isinstance(message, SnapshotOffer | SnapshotChunk):
                size_bytes = len(message.data) if isinstance(message, SnapshotChunk) else 50
                free_at = max(free_at, pair.now) + size_bytes / bytes_per_second
                sent_bytes += size_bytes
                under_way.append((free_at, message))
        pair.waiting.clear()
        while under_way and under_way[0][0] <= pair.now:
            _, message = under_way.pop(0)
            if isinstance(message, SnapshotOffer):
                pair.fetcher.on_offer(cast(Core, pair.lagging), SENDER, message)
            elif isinstance(message, SnapshotChunk):
                if message.offset_bytes:  # the first one finds out how slow it is
                    longest = max(longest, len(message.data) / bytes_per_second)
                pair.fetcher.on_chunk(SENDER, message)
        pair.now += 0.01
    assert longest < 4.0
    assert sent_bytes < 1.6 * CHUNKS * CHUNK_BYTES


def test_an_offer_is_answered_as_soon_as_the_link_back_is_up(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.lagging.linked = set()
    assert [type(each) for each in pair.carry(CHUNKS)] == [SnapshotOffer]
    pair.fetcher.tick(pair.lagging)
    assert not pair.waiting
    pair.lagging.linked = {SENDER}
    pair.fetcher.tick(pair.lagging)
    pair.fetcher.tick(pair.lagging)
    assert pair.waiting == [(SENDER, SnapshotWant(snapshot_name(1_000), 0))]
