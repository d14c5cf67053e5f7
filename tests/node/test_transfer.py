"""Tests of snapshot transfers that are interrupted while the sender keeps writing newer snapshots."""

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
    """A snapshot sender and a fetcher. Messages are queued until `carry` delivers them or `cut` drops them."""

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
        """Delete old snapshots and trim the log, as the pipeline does after writing a snapshot."""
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
        """Tick the sender, then deliver messages until `chunks` chunks have arrived or the queue is empty. Return the delivered messages."""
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
    """Return a sender and a fetcher with the rate limit disabled, because no time passes while messages are delivered."""
    monkeypatch.setattr(snapshot_transfer, "MAX_BYTES_PER_SECOND", float("inf"))
    return _Pair(tmp_path)


def chunks_of(delivered: list[Message]) -> list[tuple[str, int]]:
    return [(each.name, each.offset_bytes) for each in delivered if isinstance(each, SnapshotChunk)]


def whole_from(delivered: list[Message], name: str, offset_bytes: int) -> bool:
    """Return whether the delivered chunks cover the file from `offset_bytes` to its end, each byte exactly once."""
    for each in delivered:
        if isinstance(each, SnapshotChunk):
            assert (each.name, each.offset_bytes) == (name, offset_bytes)
            offset_bytes += len(each.data)
    return offset_bytes == CHUNKS * CHUNK_BYTES


def test_progress_counts_the_arriving_chunk_and_ends_with_the_senders_link(pair: _Pair) -> None:
    pair.lagging.present = {SENDER}
    pair.publish(1_000)
    assert pair.fetcher.progress(pair.lagging, lambda _: 0) == ""
    pair.carry(2)
    assert pair.fetcher.progress(pair.lagging, lambda _: 0).endswith("from n1: 33 % of 1.5 MiB")
    assert "41 %" in pair.fetcher.progress(pair.lagging, lambda _: CHUNK_BYTES // 2)
    pair.lagging.present.clear()
    assert pair.fetcher.progress(pair.lagging, lambda _: 0) == ""


def test_interrupted_transfer_resumes_despite_newer_snapshots(pair: _Pair) -> None:
    """The sender retains the file and offers it again, so a slow member does not restart with every new snapshot."""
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
def test_rate_limited_transfer_sends_one_chunk_per_tick(tmp_path: Path, cut_after: int) -> None:
    """A peer that has acknowledged every chunk sent so far is not mistaken for a peer that has the whole file."""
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


def test_sender_stops_retaining_snapshot_when_peer_stops_requesting_it(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.carry(2)
    assert pair.held() == {1_000}
    pair.cut(HOLD_SECONDS)
    assert pair.held() == set()


def test_sender_stops_retaining_snapshot_when_peer_no_longer_needs_it(pair: _Pair) -> None:
    """The peer was removed or this node lost leadership. The next leader sends its own snapshots."""
    pair.publish(1_000)
    pair.carry(2)
    pair.leader.guard.needs_snapshot.clear()
    assert pair.held() == set()


def test_request_for_just_deleted_snapshot_is_ignored(pair: _Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.publish(1_000)
    names = snapshot_files.published(pair.disks[SENDER])
    monkeypatch.setattr(snapshot_files, "published", lambda _: names)
    pair.disks[SENDER].remove(names[0])
    want = SnapshotWant(names[0], 0)
    pair.sender.on_want(cast(Core, pair.leader), FETCHER, want, pair.now)
    assert (pair.waiting, pair.held()) == ([], set())


def test_sender_stops_retaining_snapshot_when_log_kept_for_it_grows_too_large(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.carry(2)
    pair.leader.applied_index = 1_000 + MAX_HELD_ENTRIES
    assert pair.held() == {1_000}
    pair.leader.applied_index += 1
    assert pair.held() == set()
    pair.leader.applied_index -= 1
    pair.leader.journal.size_bytes = MAX_HELD_BYTES + 1
    assert pair.held() == set()


def test_transfer_restarts_with_newer_snapshot_if_log_was_trimmed(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.carry(2)
    data = pair.publish(2_000)
    pair.leader.journal.first_index = 1_500
    pair.cut()
    assert whole_from(pair.carry(100), snapshot_name(2_000), 0)
    assert pair.disks[FETCHER].read(snapshot_name(2_000) + ".part") == data
    assert snapshot_name(1_000) + ".part" not in pair.disks[FETCHER].names()


def refuse_fetched_file(pair: _Pair) -> None:
    assert pair.fetcher.ready is not None
    pair.fetcher.ready.abandon()
    pair.fetcher.ready = None


def test_peer_that_refuses_a_snapshot_gets_the_newer_one(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.carry(100)
    refuse_fetched_file(pair)
    pair.cut()
    assert whole_from(pair.carry(100), snapshot_name(1_000), 0), "the file may have been damaged on its way"
    refuse_fetched_file(pair)
    pair.publish(2_000)
    pair.cut()
    assert chunks_of(pair.carry(100)) == []
    assert pair.held() == set()
    pair.cut()
    assert whole_from(pair.carry(100), snapshot_name(2_000), 0)


def test_progress_of_an_empty_snapshot_file_is_zero(pair: _Pair) -> None:
    pair.lagging.present = {SENDER}
    pair.fetcher.on_offer(pair.lagging, SENDER, SnapshotOffer(1, snapshot_name(1_000), 1_000, 0))
    assert "from n1: 0 %" in pair.fetcher.progress(pair.lagging, lambda _: 0)


def test_new_leader_resumes_transfer_of_same_snapshot(pair: _Pair) -> None:
    """Snapshots at the same index are byte-identical, so any member can resume the transfer. Another index restarts it."""
    pair.publish(1_000)
    pair.carry(3)
    pair.cut()
    # A new sender has no record of the earlier transfer.
    pair.sender = SnapshotSender(pair.disks[SENDER], pair._post)
    assert chunks_of(pair.carry(1)) == [(snapshot_name(1_000), 3 * CHUNK_BYTES)]
    assert snapshot_transfer.OFFER_AGAIN_SECONDS < HOLD_SECONDS


def test_request_from_offset_zero_restarts_transfer(pair: _Pair) -> None:
    """The peer lost its partial file and requests offset 0 without a new offer. The sender must not treat the transfer as complete."""
    pair.publish(1_000)
    pair.carry(CHUNKS - 1)
    pair.cut(0.0)
    pair.sender.on_want(cast(Core, pair.leader), FETCHER, SnapshotWant(snapshot_name(1_000), 0), pair.now)
    assert pair.shipped == []
    assert chunks_of([message for _, message in pair.waiting])[0] == (snapshot_name(1_000), 0)


def test_chunk_size_recovers_on_high_latency_link(pair: _Pair) -> None:
    """Slow chunks halve the chunk size. Once the delay is only round-trip latency, the size grows again, because small chunks
    would need more round trips.
    """
    pair.publish(1_000)
    sizes = []
    for seconds in (0.6, 0.6, 0.6, 0.2, 0.2, 0.2, 0.2):
        sizes += [len(each.data) for each in pair.carry(1) if isinstance(each, SnapshotChunk)]
        pair.now += seconds
    assert sizes == [CHUNK_BYTES >> halvings for halvings in (0, 1, 2, 3, 2, 1, 0)]


def test_chunks_are_pipelined_on_high_latency_link(pair: _Pair) -> None:
    """The first chunk measures the link's speed. The remaining chunks are sent without waiting for each response, in two round trips."""
    pair.publish(1_000)
    trips = 0
    while pair.fetcher.ready is None:
        trips += 1
        pair.carry(len([each for _, each in pair.waiting if isinstance(each, SnapshotChunk)]) or 1)
        pair.now += 0.1
    assert trips < CHUNKS


@pytest.mark.parametrize("bytes_per_second", [60_000, 300_000, 100_000_000])
def test_slow_link_gets_few_duplicate_bytes_and_no_long_silence(pair: _Pair, bytes_per_second: int) -> None:
    """Repeated offers must not cause a chunk that is still in flight to be sent again and again.

    No chunk may take so long that a receiver of release 0.8.0, which counts only whole frames, considers the link dead.
    """
    pair.publish(1_000)
    sent_bytes, longest, free_at = 0, 0.0, pair.now
    under_way: list[tuple[float, Message]] = []
    end = pair.now + 1.5 * CHUNKS * CHUNK_BYTES / bytes_per_second + 20.0
    while pair.fetcher.ready is None:
        assert pair.now < end, "it makes no progress"
        pair.sender.tick(cast(Core, pair.leader), pair.now)
        for _, message in pair.waiting:
            if isinstance(message, SnapshotWant):  # Requests from the fetcher to the sender are not delayed.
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
                if message.offset_bytes:  # Ignore the first chunk, which measures the link's speed.
                    longest = max(longest, len(message.data) / bytes_per_second)
                pair.fetcher.on_chunk(SENDER, message)
        pair.now += 0.01
    assert longest < 4.0
    assert sent_bytes < 1.6 * CHUNKS * CHUNK_BYTES


def test_snapshot_offer_is_answered_once_link_to_sender_is_up(pair: _Pair) -> None:
    pair.publish(1_000)
    pair.lagging.linked = set()
    assert [type(each) for each in pair.carry(CHUNKS)] == [SnapshotOffer]
    pair.fetcher.tick(pair.lagging)
    assert not pair.waiting
    pair.lagging.linked = {SENDER}
    pair.fetcher.tick(pair.lagging)
    pair.fetcher.tick(pair.lagging)
    assert pair.waiting == [(SENDER, SnapshotWant(snapshot_name(1_000), 0))]
