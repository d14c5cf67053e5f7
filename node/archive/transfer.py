"""Transfers archive segments between members. Any member serves any other; the receiver verifies them against the hashes in its own state.

The receiver requests one chunk at a time and adapts the chunk size to the link, so the transfer paces itself and resumes after
a disconnect. A sender whose log is busy also limits itself to `BUSY_BYTES_PER_SECOND`, in chunks small enough not to delay a
pipeline turn.
"""

import zlib
from collections.abc import Callable, Generator
from typing import Any

from deskraft.node.archive import segments
from deskraft.node.raft.guards import ProtocolError
from deskraft.node.raft.messages import ArchiveChunk, ArchiveWant, Message
from deskraft.node.sequences import OnThread, Pause, Sequence, Work
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.archive.rows import ArchiveView

MIN_ARCHIVE_CHUNK_BYTES = 8 << 10
MAX_ARCHIVE_CHUNK_BYTES = 512 << 10
ROUND_TRIP_SECONDS = 0.25  # The target round-trip time of a chunk; larger chunks would delay heartbeats.
RETRY_SECONDS = 1.0
ATTEMPTS = 3  # After this many unanswered requests, the fetcher tries another member.
POLL_SECONDS = 0.01
BUSY_BYTES_PER_SECOND = 4_000_000
BUSY_CHUNK_BYTES = 64 << 10
# The sender counts as busy if it has applied this many entries since the previous segment request.
BUSY_ENTRIES = 2
# The higher threshold for staying busy after a throttled segment, whose transfer takes longer.
STILL_BUSY_ENTRIES = 6

Send = Callable[[str, Message], None]


class SegmentSender:
    """Serves segment chunks to peers, holding at most one segment in memory per peer."""

    def __init__(self, disk: Disk, send: Send, run: Callable[[Sequence], None]) -> None:
        self._disk = disk
        self._send = send
        self._run = run
        # By peer id: the segment number, its content and its CRC.
        self._held: dict[str, tuple[int, bytes, int]] = {}
        self._loading: set[str] = set()
        self._index = 0  # The applied log index at the time of the last segment request.
        self._is_busy = False

    def on_want(self, peer_id: str, want: ArchiveWant, view: ArchiveView, index: int) -> None:
        """Respond to a peer's request with a chunk, which is empty if this member lacks the segment. `index` is the applied log index."""
        if min(want.segment, want.offset_bytes, want.size_bytes - 1) < 0:
            raise ProtocolError("a peer requested a part of the archive that cannot exist")
        cached = self._held.get(peer_id)
        if want.offset_bytes and cached is not None and cached[0] == want.segment:
            if not self._is_busy or want.offset_bytes < BUSY_CHUNK_BYTES:
                self._respond(peer_id, want)
            elif peer_id not in self._loading:
                self._loading.add(peer_id)
                self._run(self._respond_later(peer_id, want))
        elif peer_id not in self._loading:
            busy_threshold = STILL_BUSY_ENTRIES if self._is_busy else BUSY_ENTRIES
            self._is_busy, self._index = index - self._index >= busy_threshold, index
            self._loading.add(peer_id)
            self._run(self._load(peer_id, want, view))

    def _respond_later(self, peer_id: str, want: ArchiveWant) -> Sequence:
        yield Pause(min(want.size_bytes, BUSY_CHUNK_BYTES) / BUSY_BYTES_PER_SECOND)
        self._loading.discard(peer_id)
        if peer_id in self._held:
            self._respond(peer_id, want)

    def _load(self, peer_id: str, want: ArchiveWant, view: ArchiveView) -> Sequence:
        self._held[peer_id] = yield OnThread(lambda: self._content(view, want.segment))
        self._loading.discard(peer_id)
        self._respond(peer_id, want)

    def _content(self, view: ArchiveView, segment: int) -> tuple[int, bytes, int]:
        try:
            is_pending = segment in view.segments and view.stored < view.span(segment).stop
            data = (
                segments.content(self._disk, view, segment)
                if is_pending
                else segments.read(self._disk, segment)
            )
        except segments.DamagedSegmentError:
            data = b""
        return segment, data, zlib.crc32(data)

    def _respond(self, peer_id: str, want: ArchiveWant) -> None:
        segment, data, crc = self._held[peer_id]
        end = want.offset_bytes + min(
            want.size_bytes, BUSY_CHUNK_BYTES if self._is_busy else MAX_ARCHIVE_CHUNK_BYTES
        )
        if end >= len(data):
            del self._held[peer_id]
        self._send(
            peer_id, ArchiveChunk(segment, want.offset_bytes, len(data), crc, data[want.offset_bytes : end])
        )


class SegmentFetcher:
    """Fetches segments from peers, one at a time."""

    def __init__(self, send: Send, monotonic: Callable[[], float]) -> None:
        self._send = send
        self._monotonic = monotonic
        self._peer_id = ""  # The peer whose response is awaited, or "" if none.
        self._segment = -1
        self._data = bytearray()
        self._crc = 0
        self._chunk_bytes = MIN_ARCHIVE_CHUNK_BYTES
        self._asked_at = 0.0
        self._unanswered = 0
        self.was_answered = False  # Whether the last `fetch` got a complete response from the peer.
        # Whether the peer is throttling, that is, sending smaller chunks than requested.
        self.sender_is_busy = False

    def fetch(self, peer_id: str, segment: int) -> Generator[Work, Any, bytes]:
        """Fetch the peer's segment file, unverified. Return b"" if the peer has none or does not respond.

        Partial data is kept, so that the next call resumes the transfer.
        """
        if segment != self._segment:
            self._data.clear()
        self._peer_id, self._segment, self._unanswered = peer_id, segment, 0
        self.was_answered = False
        self._request()
        while self._peer_id:
            if self._monotonic() > self._asked_at + RETRY_SECONDS:
                if self._unanswered >= ATTEMPTS:
                    self._peer_id = ""
                    return b""
                self._chunk_bytes = MIN_ARCHIVE_CHUNK_BYTES
                self._request()
            yield Pause(POLL_SECONDS)
        self.was_answered = True
        data, self._data = self._data, bytearray()
        return bytes(data)

    def _request(self) -> None:
        self._asked_at = self._monotonic()
        self._unanswered += 1
        self._send(self._peer_id, ArchiveWant(self._segment, len(self._data), self._chunk_bytes))

    def on_chunk(self, peer_id: str, chunk: ArchiveChunk) -> None:
        """Store a received chunk and request the next one."""
        if (peer_id, chunk.segment, chunk.offset_bytes) != (self._peer_id, self._segment, len(self._data)):
            return
        if self._data and chunk.crc != self._crc:
            self._data.clear()  # The sender's file differs from the partly received one, so start over.
        else:
            self._data += chunk.data
        if len(self._data) < chunk.total_bytes:
            self.sender_is_busy = len(chunk.data) == BUSY_CHUNK_BYTES < self._chunk_bytes
        is_fast = self._unanswered == 1 and self._monotonic() - self._asked_at < ROUND_TRIP_SECONDS
        next_chunk_bytes = self._chunk_bytes * 2 if is_fast else self._chunk_bytes // 2
        self._chunk_bytes = min(max(next_chunk_bytes, MIN_ARCHIVE_CHUNK_BYTES), MAX_ARCHIVE_CHUNK_BYTES)
        self._crc, self._unanswered = chunk.crc, 0
        if len(self._data) >= chunk.total_bytes:
            self._peer_id = ""
        else:
            self._request()
