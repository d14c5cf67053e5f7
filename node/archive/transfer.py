"""Segments from one member to another. Any member serves any other; the receiver checks them by the hashes in its own state.

The receiver asks for one chunk at a time and sizes it to the link, so the transfer paces itself and goes on after a cut.
A sender whose log is busy also keeps to `BUSY_BYTES_PER_SECOND`, in chunks that hold up no turn.
"""

from __future__ import annotations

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
ROUND_TRIP_SECONDS = 0.25  # aimed at: longer chunks would hold up heartbeats
RETRY_SECONDS = 1.0
ATTEMPTS = 3  # without an answer; then another member is asked
POLL_SECONDS = 0.01
BUSY_BYTES_PER_SECOND = 4_000_000
BUSY_CHUNK_BYTES = 64 << 10
BUSY_ENTRIES = 2  # applied since the last segment was asked for
STILL_BUSY_ENTRIES = 6  # the same after a paced segment, which takes longer

Send = Callable[[str, Message], None]


class SegmentSender:
    """Holds at most one segment in memory for each peer."""

    def __init__(self, disk: Disk, send: Send, run: Callable[[Sequence], None]) -> None:
        self._disk = disk
        self._send = send
        self._run = run
        self._held: dict[str, tuple[int, bytes, int]] = {}  # segment, content, CRC
        self._loading: set[str] = set()
        self._index = 0  # of the log, when the last segment was asked for
        self._is_busy = False

    def on_want(self, peer_id: str, want: ArchiveWant, view: ArchiveView, index: int) -> None:
        """Answer with a chunk; an empty one when this member does not have the segment. `index` is the applied one."""
        if min(want.segment, want.offset_bytes, want.size_bytes - 1) < 0:
            raise ProtocolError("a peer requested a part of the archive that cannot exist")
        held = self._held.get(peer_id)
        if want.offset_bytes and held is not None and held[0] == want.segment:
            if not self._is_busy or want.offset_bytes < BUSY_CHUNK_BYTES:
                self._respond(peer_id, want)
            elif peer_id not in self._loading:
                self._loading.add(peer_id)
                self._run(self._respond_later(peer_id, want))
        elif peer_id not in self._loading:
            least = STILL_BUSY_ENTRIES if self._is_busy else BUSY_ENTRIES
            self._is_busy, self._index = index - self._index >= least, index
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
    """Fetches one segment at a time."""

    def __init__(self, send: Send, monotonic: Callable[[], float]) -> None:
        self._send = send
        self._monotonic = monotonic
        self._peer_id = ""  # whose answer is awaited
        self._segment = -1
        self._data = bytearray()
        self._crc = 0
        self._chunk_bytes = MIN_ARCHIVE_CHUNK_BYTES
        self._asked_at = 0.0
        self._unanswered = 0
        self.was_answered = False  # the last `fetch`
        self.sender_is_busy = False  # it sends less than it is asked for

    def fetch(self, peer_id: str, segment: int) -> Generator[Work, Any, bytes]:
        """The peer's file, unchecked; empty when it has none or does not answer. What has arrived is kept for the next call."""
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
        """Keep a chunk, and ask for the next."""
        if (peer_id, chunk.segment, chunk.offset_bytes) != (self._peer_id, self._segment, len(self._data)):
            return
        if self._data and chunk.crc != self._crc:
            self._data.clear()  # another file than the one that was begun
        else:
            self._data += chunk.data
        if len(self._data) < chunk.total_bytes:
            self.sender_is_busy = len(chunk.data) == BUSY_CHUNK_BYTES < self._chunk_bytes
        is_fast = self._unanswered == 1 and self._monotonic() - self._asked_at < ROUND_TRIP_SECONDS
        wanted_bytes = self._chunk_bytes * 2 if is_fast else self._chunk_bytes // 2
        self._chunk_bytes = min(max(wanted_bytes, MIN_ARCHIVE_CHUNK_BYTES), MAX_ARCHIVE_CHUNK_BYTES)
        self._crc, self._unanswered = chunk.crc, 0
        if len(self._data) >= chunk.total_bytes:
            self._peer_id = ""
        else:
            self._request()
