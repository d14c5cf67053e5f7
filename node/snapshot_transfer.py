"""Snapshots from a leader to a member that is too far behind: a channel of its own beside consensus.

The consensus core never sends a snapshot: it only notices that a peer needs one (F11), and does not see that peer until it has it. The receiver
asks anew with each chunk that has arrived, so the transfer paces itself, and goes on where it stopped after a cut. As much is on its way as the
link carries in about WINDOW_SECONDS: more would hold up heartbeats, and a slow link would be taken for dead. Less would leave a distant one idle.
On a fast link MAX_BYTES_PER_SECOND is the limit.

What a peer is fetching stays what it is offered, and is held: its file is not removed and the log behind it is not trimmed (within bounds), or
a peer that is slower than two snapshots of ours would restart for ever. The log that a connected peer is being sent is held too, or each
snapshot of ours would force one more on it. The receiver verifies the file whole, replaces its own journal and
state by it (`node.pipeline.Pipeline._install`), and confirms by requesting the end-of-file offset.

Another leader has snapshots of other indexes, so after a change of leaders a transfer begins anew; if it happens to have the same one, the
bytes are the same and it goes on. A receiver that restarts begins anew as well.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from typing import NamedTuple

from deskraft.node.raft.core import Core
from deskraft.node.raft.guards import ProtocolError
from deskraft.node.raft.messages import Message, SnapshotChunk, SnapshotOffer, SnapshotWant
from deskraft.node.storage import snapshot_files
from deskraft.node.storage.disk import Disk
from deskraft.node.storage.disk_space import DiskSpace

CHUNK_BYTES = 256 << 10  # the largest chunk, and the first
MIN_CHUNK_BYTES = 8 << 10
MAX_CHUNKS_UNDER_WAY = 4
WINDOW_SECONDS = 0.5
# On a fast link, reading and signing chunks would take all of the leader's event loop. The receiver loads a snapshot more slowly than this.
MAX_BYTES_PER_SECOND = 32 << 20
BURST_SECONDS = 0.002
# After the first offer that nobody answers; doubled for each further one, up to the most.
OFFER_AGAIN_SECONDS = 1.0
MAX_OFFER_AGAIN_SECONDS = 16.0
HOLD_SECONDS = 300.0  # since a peer last asked for a chunk: the longest cut, and the longest installation, that needs no new beginning
# Of the log, kept in memory for a peer that is catching up.
MAX_HELD_ENTRIES = 200_000
MAX_HELD_BYTES = 256 << 20  # beyond it: a member that fetches too slowly starts over with a newer snapshot


def _within_limits(core: Core, indexes: Iterable[int]) -> set[int]:
    """Those from which the log may be kept in memory."""
    if core.journal.size_bytes > MAX_HELD_BYTES:
        return set()
    return {index for index in indexes if index >= core.applied_index - MAX_HELD_ENTRIES}


def backlog_indexes(core: Core) -> set[int]:
    """For each connected peer that this leader is sending a backlog, the entry after which it continues."""
    next_indexes = map(core.guard.backlog_index, core.linked if core.guard.leading else ())
    return _within_limits(core, (index - 1 for index in next_indexes if index > core.journal.first_index))


class _Fetch:
    """The snapshot that a peer is fetching, and the chunks in flight."""

    def __init__(self, name: str, offset_bytes: int, now: float) -> None:
        self.name = name
        self.wanted_at = now
        self.offered_again = False  # nothing was heard of it: what is on its way may be lost
        self.next_offset_bytes = offset_bytes
        self._arrived_bytes = offset_bytes
        self._window_bytes = CHUNK_BYTES
        self.throttled = False  # the next chunk waits for `paced_until`, not for the peer
        self.paced_until = now
        # Those on their way: where each ends, and when it was sent.
        self._chunks: deque[tuple[int, float]] = deque()

    def want(self, offset_bytes: int, now: float) -> None:
        """The peer has everything before that offset. How long the last chunk took says how much may be on its way."""
        sent_at = self.wanted_at if self.offered_again else None
        while self._chunks and self._chunks[0][0] <= offset_bytes:
            sent_at = self._chunks.popleft()[1]
        if self.offered_again or offset_bytes < self._arrived_bytes:  # the latter: it has restarted
            self.offered_again = False
            self._chunks.clear()
            self.next_offset_bytes = offset_bytes
        if sent_at is not None and now - sent_at > WINDOW_SECONDS:
            self._window_bytes = max(self._window_bytes // 2, MIN_CHUNK_BYTES)
        elif sent_at is not None and now - sent_at < WINDOW_SECONDS / 2:
            # Twice as much takes at most twice as long.
            grown_bytes = self._window_bytes + max(offset_bytes - self._arrived_bytes, 0)
            self._window_bytes = min(grown_bytes, MAX_CHUNKS_UNDER_WAY * CHUNK_BYTES)
        self._arrived_bytes = offset_bytes
        self.wanted_at = now

    def next_chunk_bytes(self) -> int:
        """How much to send now; 0: enough is on its way."""
        chunk_bytes = min(self._window_bytes, CHUNK_BYTES)
        on_the_way_bytes = self.next_offset_bytes - self._arrived_bytes
        return chunk_bytes if on_the_way_bytes + chunk_bytes <= self._window_bytes else 0

    def sent(self, size_bytes: int, now: float) -> None:
        """The next chunk is on its way."""
        self.next_offset_bytes += size_bytes
        self.paced_until = max(self.paced_until, now) + size_bytes / MAX_BYTES_PER_SECOND
        self._chunks.append((self.next_offset_bytes, now))

    @property
    def complete(self) -> bool:
        """Whether nothing is on its way."""
        return not self._chunks


class _Offer(NamedTuple):
    """When to offer again unless the peer asks for something, and how long we had waited for that."""

    again_at: float
    waited_seconds: float


class SnapshotSender:
    """The leader's side."""

    def __init__(self, disk: Disk, send: Callable[[str, Message], None]) -> None:
        self._disk = disk
        self._send = send
        self._offers: dict[str, _Offer] = {}
        self._fetches: dict[str, _Fetch] = {}

    def held_indexes(self, core: Core, now: float) -> set[int]:
        """The snapshots that peers are fetching: their files, and the entries behind them, are still needed."""
        self._fetches = {
            peer_id: fetch
            for peer_id, fetch in self._fetches.items()
            if peer_id in core.guard.needs_snapshot and now - fetch.wanted_at < HOLD_SECONDS
        }
        return _within_limits(core, (snapshot_files.index_of(fetch.name) for fetch in self._fetches.values()))

    def _name_for(self, core: Core, peer_id: str, names: list[str]) -> str:
        """The snapshot that the peer is already fetching, if our log continues from it; else the newest."""
        fetch = self._fetches.get(peer_id)
        if fetch is None or fetch.name not in names:
            return names[-1]
        if snapshot_files.index_of(fetch.name) < core.state.archive.given_up_at:
            return names[-1]  # the older one needs a segment that nobody has
        return fetch.name if core.journal.first_index <= snapshot_files.index_of(fetch.name) else names[-1]

    def tick(self, core: Core, now: float) -> None:
        """Offer a snapshot to each peer that needs one and is not fetching, and send chunks that have waited for the rate limit."""
        for peer_id in sorted(core.guard.needs_snapshot):
            if peer_id not in core.linked:
                self._offers.pop(peer_id, None)  # no transfer is in progress
                continue
            offer = self._offers.get(peer_id)
            if offer is not None and now < offer.again_at:
                if (fetch := self._fetches.get(peer_id)) and fetch.throttled:
                    self._send_chunks(core, peer_id, fetch, now)
                continue
            names = snapshot_files.published(self._disk)
            if not names:
                continue  # the first one is being written
            waits = (
                OFFER_AGAIN_SECONDS
                if offer is None
                else min(2 * offer.waited_seconds, MAX_OFFER_AGAIN_SECONDS)
            )
            self._offers[peer_id] = _Offer(now + waits, waits)
            if peer_id in self._fetches:
                self._fetches[peer_id].offered_again = True
                self._fetches[peer_id].throttled = False
            name = self._name_for(core, peer_id, names)
            self._send(
                peer_id,
                SnapshotOffer(
                    core.guard.term, name, snapshot_files.index_of(name), self._disk.size_bytes(name)
                ),
            )

    def on_want(self, core: Core, peer_id: str, message: SnapshotWant, now: float) -> None:
        """Send the next chunks, or let entries follow when the peer has them all."""
        if peer_id not in core.guard.needs_snapshot or message.name not in snapshot_files.published(
            self._disk
        ):
            return
        if message.offset_bytes < 0:
            raise ProtocolError("a peer requested a snapshot chunk at a negative offset")
        fetch = self._fetches.get(peer_id)
        if fetch is None or fetch.name != message.name:
            fetch = self._fetches[peer_id] = _Fetch(message.name, message.offset_bytes, now)
        fetch.want(message.offset_bytes, now)
        self._offers[peer_id] = _Offer(now + OFFER_AGAIN_SECONDS, OFFER_AGAIN_SECONDS)
        self._send_chunks(core, peer_id, fetch, now)

    def _send_chunks(self, core: Core, peer_id: str, fetch: _Fetch, now: float) -> None:
        while chunk_bytes := fetch.next_chunk_bytes():
            fetch.throttled = fetch.paced_until > now + BURST_SECONDS
            if fetch.throttled:
                return
            try:
                data = self._disk.read(fetch.name, fetch.next_offset_bytes, chunk_bytes)
            except FileNotFoundError:
                del self._fetches[peer_id]  # dropped this moment, on the journal's thread: another is offered
                return
            if not data:
                break
            self._send(peer_id, SnapshotChunk(fetch.name, fetch.next_offset_bytes, data))
            fetch.sent(len(data), now)
        if fetch.complete:
            del self._fetches[peer_id]
            core.snapshot_shipped(peer_id, snapshot_files.index_of(fetch.name))


class SnapshotFetcher:
    """The lagging member's side. `ready` names a file that has arrived whole; the pipeline installs it.

    What does not fit on the disk beside the journal's last room is not fetched; it is offered again, and looked at again then.
    """

    def __init__(self, disk: Disk, send: Callable[[str, Message], None], disk_space: DiskSpace) -> None:
        self._disk = disk
        self._send = send
        self._disk_space = disk_space
        self._receiver: snapshot_files.SnapshotReceiver | None = None
        self.ready: snapshot_files.SnapshotReceiver | None = None
        self.ready_from = ""
        # An offer that came before our link to its sender was up.
        self._early_offer: tuple[str, SnapshotOffer] | None = None

    def tick(self, core: Core) -> None:
        """Answer an early offer as soon as possible: its sender waits seconds before repeating it."""
        if self._early_offer is not None and self._early_offer[0] in core.linked:
            self.on_offer(core, *self._early_offer)

    def on_offer(self, core: Core, peer_id: str, message: SnapshotOffer) -> None:
        """Start or resume fetching the file; one at or below our commit index is of no use (F3b)."""
        self._early_offer = None if peer_id in core.linked else (peer_id, message)
        if self._early_offer is not None or message.term < core.guard.term or self.ready is not None:
            return
        if message.index <= core.guard.commit_index:
            self._send(peer_id, SnapshotWant(message.name, message.size_bytes))
            return
        if message.name != snapshot_files.snapshot_name(message.index):
            return  # a name is never taken from the wire as a path
        receiver = self._receiver
        if receiver is None or (receiver.name, receiver.size_bytes) != (message.name, message.size_bytes):
            if receiver is not None:
                receiver.abandon()
                self._receiver = None
            if self._disk_space.shortage("the leader's snapshot", message.size_bytes):
                return
            receiver = self._receiver = snapshot_files.SnapshotReceiver(
                self._disk, message.name, message.size_bytes
            )
        self._send(peer_id, SnapshotWant(message.name, receiver.offset_bytes))

    def on_chunk(self, peer_id: str, message: SnapshotChunk) -> None:
        """Keep a chunk and ask for the next."""
        receiver = self._receiver
        if receiver is None or receiver.name != message.name:
            return
        if message.offset_bytes != receiver.offset_bytes:
            return  # sent twice, because an answer was late
        if self._disk_space.shortage("the leader's snapshot", receiver.size_bytes - receiver.offset_bytes):
            receiver.abandon()  # somebody else has taken the room meanwhile
            self._receiver = None
            return
        receiver.write(message.offset_bytes, message.data)
        if receiver.complete:
            self.ready, self.ready_from, self._receiver = receiver, peer_id, None
        else:
            self._send(peer_id, SnapshotWant(message.name, receiver.offset_bytes))

    def drop_overtaken(self, core: Core) -> None:
        """Give up what the log has overtaken meanwhile: installing it would take entries back that we acknowledged.

        The sender repeats its offer, learns that we have it, and continues with entries.
        """
        for receiver in (self._receiver, self.ready):
            if receiver is not None and snapshot_files.index_of(receiver.name) <= core.guard.commit_index:
                receiver.abandon()
                self._receiver = self.ready = None

    def drop_older_than(self, index: int) -> None:
        """Abandon a fetched snapshot that cannot be installed, in favour of a later one."""
        if self.ready is not None and snapshot_files.index_of(self.ready.name) < index:
            self.ready.abandon()
            self.ready = None

    def installed(self) -> None:
        """The fetched snapshot, or an equal log, is in force: let the sender know."""
        assert self.ready is not None
        self._send(self.ready_from, SnapshotWant(self.ready.name, self.ready.size_bytes))
        self.ready = None
