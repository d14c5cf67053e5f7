"""The journal on disk: an append-only sequence of checksummed frames in preallocated segment files.

Why its own format: the stock journal is never synced, has no checksums and is rewritten in place at compaction, which
loses its tail when the process dies in the middle. Here nothing that was synced is ever written again.

Layout. A segment `journal-<number>.seg` is SEGMENT_BYTES of zeros when created; frames are written consecutively, each from the beginning of
a sector of SECTOR_BYTES:

    magic u32 | sequence u64 | length u32 | payload crc32 u32 | header crc32 u32 | payload | zeros up to the end of the sector

The first byte of each sector of a frame is SECTOR_MARK, and the layout above fills the bytes between. So no sector that was written is all
zero, whatever the payload holds. One write is one frame, synced before the next begins. `sequence` counts frames over all segments without gap.
The header has a checksum of its own, so that a flipped bit in the length cannot pose as the end of the log. One frame holds everything that one
turn of the event loop wanted to keep, so a turn is durable as a whole or not at all.

Reading. The first position that holds no valid frame ends the log if (a) only zeros follow: a clean end, or (b) it
is a torn write: the write that was under way when the machine stopped. Because the file held zeros and devices write whole sectors,
a torn frame has at least one sector that is still all zero. A torn end is left out: it was never synced, so never acknowledged.
Everything else (no zero sector, a valid frame further on, a gap in the sequence, damage in an older segment, a file shorter than it was made)
is corruption, and the member stops: continuing would lose acknowledged data.

Starting. What is read may exist only in the page cache: the process died before it had synced, or a sync **failed**, and then Linux marks
the pages clean and keeps them, so that a later sync succeeds and writes nothing (Rebello et al., "Can Applications Recover from fsync
Failures?", USENIX ATC 2020). Only the last segment can be so, because the failure ends the process. Recovery therefore writes the frames of the
last segment into a new file, syncs it and renames it into place, before anything depends on them. That needs nothing of the file system (O_DIRECT
would), keeps more than the medium may have, and never writes in place.

Missing files. A segment gets its name with its first frame in it, so an empty one has lost its content. The name of the empty file
`journal-<number>.last` says which segment is the last that frames were confirmed in; it is renamed after that segment is durable and before the
first of them is confirmed. So the last segment cannot be missing unnoticed, and a member's directory has had such a file since before its identity.

Frames share blocks of the file system (4 KiB), not sectors. That is safe where a device leaves each sector old or new when a write fails or is
cut short: both hold the same bytes of the frames before. A sector that it destroys cannot be read, or fails its checksum: the member stops, and
forgets nothing silently. A block for each frame would make journals of small frames five times as large for that case alone.

Limits. A frame of which every sector is written but whose last sync never returned is taken as written: more durable than promised. Damage
to the very last frame that clears a whole sector cannot be distinguished from a torn write, and neither can a device that confirms a write
of which it has kept a part (a Linux loop device over a full file system does).
"""

from __future__ import annotations

import errno
import struct
import threading
import zlib
from dataclasses import dataclass

from deskraft.node.errors import CorruptJournalError
from deskraft.node.storage.disk import Disk, File

SEGMENT_BYTES = 8 << 20  # beyond it: the next segment begins
SECTOR_BYTES = 512
SECTOR_MARK = b"\xd5"  # more than one bit, so that no single flip makes it zero
_SHARE_BYTES = SECTOR_BYTES - len(SECTOR_MARK)  # of a frame in each sector
_MAGIC = 0x444B_5231  # "DKR1"
_HEADER = struct.Struct("<IQIII")
_HEADER_BODY = struct.Struct("<IQII")
HEADER_BYTES = _HEADER.size
SPARE_SHARE = 8  # of a segment is written before the next one is prepared, and before that is tried again
_SPARE = "journal-spare.tmp"
_PREFIX, _SUFFIX, _LAST_SUFFIX = "journal-", ".seg", ".last"


def encode_frame(sequence: int, payload: bytes) -> bytes:
    """One frame as it stands on disk: whole sectors."""
    body = _HEADER_BODY.pack(_MAGIC, sequence, len(payload), zlib.crc32(payload))
    frame = body + zlib.crc32(body).to_bytes(4, "little") + payload
    chunks = [SECTOR_MARK + frame[at : at + _SHARE_BYTES] for at in range(0, len(frame), _SHARE_BYTES)]
    return b"".join(chunks).ljust(len(chunks) * SECTOR_BYTES, b"\0")


def frame_size_bytes(payload_bytes: int) -> int:
    """The on-disk size of a frame with such a payload."""
    return -(-(HEADER_BYTES + payload_bytes) // _SHARE_BYTES) * SECTOR_BYTES


def _header_at(data: bytes, offset: int) -> tuple[int, int, int] | None:
    """(sequence, length, payload crc32) of the whole header at `offset`, or None."""
    raw = data[offset + 1 : offset + 1 + HEADER_BYTES]
    if len(raw) < HEADER_BYTES:
        return None
    magic, sequence, length, payload_crc, header_crc = _HEADER.unpack(raw)
    return (sequence, length, payload_crc) if magic == _MAGIC and zlib.crc32(raw[:-4]) == header_crc else None


def _frame_at(data: bytes, offset: int) -> tuple[int, bytes] | None:
    """(sequence, payload) of the valid frame at `offset`, or None."""
    header = _header_at(data, offset)
    if header is None:
        return None
    sequence, length, payload_crc = header
    starts = range(offset, offset + frame_size_bytes(length), SECTOR_BYTES)
    if starts.stop > len(data) or data[offset : starts.stop : SECTOR_BYTES] != SECTOR_MARK * len(starts):
        return None
    body = b"".join([data[start + 1 : start + SECTOR_BYTES] for start in starts])
    payload = body[HEADER_BYTES : HEADER_BYTES + length]
    if zlib.crc32(payload) != payload_crc or any(body[HEADER_BYTES + length :]):
        return None
    return sequence, payload


def _whole_frame_behind(data: bytes, offset: int, end: int, sequence: int | None) -> bool:
    """Whether a valid frame of that number or a later one begins between `offset` and `end`."""
    for start in range(offset + SECTOR_BYTES, end, SECTOR_BYTES):
        found = _frame_at(data, start)
        if found is not None and (sequence is None or found[0] >= sequence):
            return True
    return False


@dataclass(frozen=True, slots=True)
class ScannedSegment:
    """A segment's contents: payloads in order, where they end, and how many bytes of a torn write follow."""

    payloads: list[bytes]
    next_sequence: int
    end_bytes: int
    torn_bytes: int


def scan_segment(name: str, data: bytes, first_sequence: int | None, is_last: bool) -> ScannedSegment:
    """Read a segment by the rules above. `first_sequence` None accepts any start (older segments were dropped).

    Raises CorruptJournalError.
    """
    payloads: list[bytes] = []
    offset = 0
    sequence = first_sequence
    while (frame := _frame_at(data, offset)) is not None:
        if sequence is not None and frame[0] != sequence:
            raise CorruptJournalError(
                f"{name}: frame {frame[0]} at byte {offset} where frame {sequence} was expected"
            )
        sequence = frame[0] + 1
        payloads.append(frame[1])
        offset += frame_size_bytes(len(frame[1]))
    rest = data[offset:].rstrip(b"\0")
    if rest:
        _demand_torn(name, data, offset, offset + len(rest), sequence, is_last)
    return ScannedSegment(payloads, sequence or 0, offset, len(rest))


def _demand_torn(
    name: str, data: bytes, offset: int, rest_end: int, sequence: int | None, is_last: bool
) -> None:
    """Raise CorruptJournalError unless what stands at `offset` is a write that was under way when the machine stopped."""
    if _whole_frame_behind(data, offset, rest_end, sequence):
        raise CorruptJournalError(f"{name}: the frame at byte {offset} is damaged, and intact ones follow it")
    header = _header_at(data, offset)
    end = rest_end if header is None else offset + frame_size_bytes(header[1])
    if rest_end > end:
        # One write is one frame and only the last write can be torn, so nothing ever follows a torn frame.
        raise CorruptJournalError(f"{name}: the frame at byte {offset} is damaged, and more follows it")
    sectors = [data[start : start + SECTOR_BYTES] for start in range(offset, end, SECTOR_BYTES)]
    written = [sector for sector in sectors if any(sector)]
    marked = all(sector.startswith(SECTOR_MARK) for sector in written)
    if not is_last or not marked or len(written) == len(sectors):
        raise CorruptJournalError(f"{name}: the frame at byte {offset} is damaged (checksum)")


def segment_name(number: int) -> str:
    """File name of a segment; names sort as numbers do."""
    return f"{_PREFIX}{number:010d}{_SUFFIX}"


def last_marked(disk: Disk) -> int | None:
    """Number of the last segment in which frames were confirmed: 0 where none were yet, None where nothing says it."""
    names = [name for name in disk.names() if name.startswith(_PREFIX) and name.endswith(_LAST_SUFFIX)]
    return int(names[-1][len(_PREFIX) : -len(_LAST_SUFFIX)]) if names else None


def mark_last(disk: Disk, old: int | None, number: int) -> None:
    """Note, durably, that frames were confirmed in that segment; `old` is what `last_marked` says."""
    new = f"{_PREFIX}{number:010d}{_LAST_SUFFIX}"
    if old is None:
        disk.create(new).close()
    elif old != number:
        disk.rename(f"{_PREFIX}{old:010d}{_LAST_SUFFIX}", new)
    disk.sync_directory()


def scan_journal(disk: Disk, segment_bytes: int = SEGMENT_BYTES) -> list[tuple[int, str, ScannedSegment]]:
    """Read all segments in order: number, name, content. Writes nothing. Raises CorruptJournalError."""
    names = [name for name in disk.names() if name.startswith(_PREFIX) and name.endswith(_SUFFIX)]
    scanned: list[tuple[int, str, ScannedSegment]] = []
    sequence: int | None = None
    for position, name in enumerate(names):
        data = disk.read(name)
        if len(data) < segment_bytes:
            # It had its full size before it had its name, so what is missing was there, and may have ended between two frames.
            raise CorruptJournalError(f"{name}: {len(data)} bytes of {segment_bytes} are left of it")
        segment = scan_segment(name, data, sequence, is_last=position == len(names) - 1)
        number = int(name[len(_PREFIX) : -len(_SUFFIX)])
        if scanned and number != scanned[-1][0] + 1:
            raise CorruptJournalError(f"a segment is missing between {scanned[-1][1]} and {name}")
        if not segment.payloads:
            raise CorruptJournalError(f"{name}: all of its content is lost")
        scanned.append((number, name, segment))
        sequence = segment.next_sequence
    _demand_last(last_marked(disk), scanned)
    return scanned


def _demand_last(marked: int | None, scanned: list[tuple[int, str, ScannedSegment]]) -> None:
    """Raise CorruptJournalError when the journal ends before the segment in which frames were confirmed last."""
    if marked is None:
        # The process may have died between the first frame of all and its confirmation.
        if len(scanned) > 1 or any(len(segment.payloads) > 1 for _, _, segment in scanned):
            raise CorruptJournalError(
                f"the journal lacks the file {_PREFIX}…{_LAST_SUFFIX}, which records where it ends"
            )
    elif marked > (scanned[-1][0] if scanned else 0):
        raise CorruptJournalError(
            f"the journal's last segment, {segment_name(marked)}, is missing: the votes and acknowledged entries in it are lost"
        )


@dataclass(slots=True)
class _Segment:
    name: str
    number: int
    max_index: int = 0


class SegmentedLog:
    """The append side. `append` blocks until durable and is called by one thread at a time.

    `max_index` of a segment is the highest log index written in it, which decides when it may be dropped.
    """

    def __init__(self, disk: Disk, segment_bytes: int = SEGMENT_BYTES) -> None:
        self._disk = disk
        self.segment_bytes = segment_bytes
        self.max_frame_bytes = segment_bytes // 2
        self._segments: list[_Segment] = []
        self._file: File | None = None
        self._offset = 0
        self._sequence = 1
        self._marked: int | None = None
        self._anew = 0  # the segment from which the journal can be read alone: see `begin_anew`
        self._spare_lock = threading.Lock()
        self._has_spare = False
        self._spare_from = segment_bytes // SPARE_SHARE
        self.torn_bytes = 0

    @property
    def size_bytes(self) -> int:
        """Bytes used, full segments counted whole."""
        return max(0, len(self._segments) - 1) * self.segment_bytes + self._offset

    def recover(self) -> list[tuple[int, bytes]]:
        """Every payload with the number of its segment, in order, all of them durable; a torn end is left out. Once, before `append`."""
        scanned = scan_journal(self._disk, self.segment_bytes)
        self._marked = last_marked(self._disk)
        if scanned:
            self._segments = [_Segment(name, number) for number, name, _ in scanned]
            number, name, last = scanned[-1]
            self._sequence = last.next_sequence
            self.torn_bytes = last.torn_bytes
            first = last.next_sequence - len(last.payloads)
            self._begin_file(
                name, b"".join(encode_frame(first + place, each) for place, each in enumerate(last.payloads))
            )
            self._mark_last(number)
        return [(number, payload) for number, _, segment in scanned for payload in segment.payloads]

    def note_index(self, segment_number: int, index: int) -> None:
        """Called by recovery to record which log indexes are in which segment."""
        for segment in reversed(self._segments):
            if segment.number == segment_number:
                segment.max_index = max(segment.max_index, index)
                return

    def takes(self, payload: bytes) -> bool:
        """Whether one frame can hold that much."""
        return HEADER_BYTES + len(payload) <= self.max_frame_bytes

    def append(self, payloads: list[bytes], max_index: int, preamble: bytes) -> None:
        """Write payloads durably as *one* frame; `max_index` is the highest log index in them, or 0.

        One frame, because a group of frames written together can be torn out of order, and then a whole frame behind a
        damaged one would look like corruption. When a new segment begins, `preamble` (what a reader must know if the older
        segments are gone) comes first. Without any payload the disk is only made to answer.
        """
        body = b"".join(payloads)
        if HEADER_BYTES + len(body) + len(preamble) > self.max_frame_bytes:
            raise ValueError(f"a frame of {len(body)} bytes is over the limit of {self.max_frame_bytes}")
        if self._file is None or self._offset + frame_size_bytes(len(body)) > self.segment_bytes:
            self._rotate(preamble + body)
        elif body:
            self._write(body)
        else:
            # Zeros over the zeros behind the last frame: a write like any other, and no reader finds a difference.
            self._file.write_durably(bytes(SECTOR_BYTES), self._offset)
        self._segments[-1].max_index = max(self._segments[-1].max_index, max_index)

    def _write(self, body: bytes) -> None:
        assert self._file is not None
        frame = encode_frame(self._sequence, body)
        self._file.write_durably(frame, self._offset)
        self._sequence += 1
        self._offset += len(frame)

    def wants_spare(self) -> bool:
        """Whether the next segment should be prepared now: early, so that no append waits for it, and so that there is room for some
        megabytes more when somebody else fills the disk.
        """
        return self._offset > self._spare_from and not self._has_spare and not self._spare_lock.locked()

    def prepare_spare(self) -> None:
        """Write the zeros of the next segment. May run in a thread beside `append`."""
        with self._spare_lock:
            if not self._has_spare:
                self._disk.create(_SPARE, self.segment_bytes).close()
                self._has_spare = True

    def try_to_prepare_spare(self) -> None:
        """The same, ahead of time: a disk that is full is no failure yet, because there is room in the open segment."""
        try:
            self.prepare_spare()
        except OSError as error:
            if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                raise
            with self._spare_lock:
                self._disk.remove(_SPARE)  # what could be written of it
            self._spare_from = self._offset + self.segment_bytes // SPARE_SHARE

    def drop_through(self, index: int) -> None:
        """Remove old segments in which every entry is at or below `index`. The open one stays."""
        while len(self._segments) > 1 and self._segments[0].max_index <= index:
            self._drop_oldest()

    def start_over(self, payload: bytes, max_index: int) -> None:
        """Replace the whole journal by one frame (an installed snapshot superseded it).

        The new segment is durable before the old ones go; a reader that finds both sees the reset frame last.
        """
        self._rotate(payload)
        self._segments[-1].max_index = max_index
        while len(self._segments) > 1:
            self._drop_oldest()

    def begin_anew(self, payload: bytes, max_index: int) -> None:
        """Begin a segment with a frame that repeats what must be kept, so that a coming snapshot can do without anything older.

        The older segments remain until `drop_before_anew`; reading them all yields the same log.
        """
        self._rotate(payload)
        self._segments[-1].max_index = max_index
        self._anew = self._segments[-1].number

    def drop_before_anew(self) -> None:
        """Remove all segments from before the last `begin_anew`, whatever is in them."""
        while self._segments[0].number < self._anew:
            self._drop_oldest()

    def _drop_oldest(self) -> None:
        """One at a time: removals that were not synced may survive a crash in any order, and leave a gap between segments."""
        self._disk.remove(self._segments.pop(0).name)
        self._disk.sync_directory()

    def close(self) -> None:
        """Close the open segment."""
        if self._file is not None:
            self._file.close()
            self._file = None

    def _rotate(self, body: bytes) -> None:
        """Begin the next segment with that frame."""
        number = self._segments[-1].number + 1 if self._segments else 1
        self._begin_file(segment_name(number), encode_frame(self._sequence, body))
        self._segments.append(_Segment(segment_name(number), number))
        self._sequence += 1
        self._mark_last(number)

    def _mark_last(self, number: int) -> None:
        mark_last(self._disk, self._marked, number)
        self._marked = number

    def _begin_file(self, name: str, frames: bytes) -> None:
        """Write frames into a new file, give it that name once they are durable, and append after them."""
        self.prepare_spare()
        with self._spare_lock:
            file = self._disk.open(_SPARE)
            file.write_durably(frames, 0)
            file.close()
            self._disk.rename(_SPARE, name)
            self._has_spare = False
        self._disk.sync_directory()
        self.close()
        self._file = self._disk.open(name)
        self._offset = len(frames)
        self._spare_from = self.segment_bytes // SPARE_SHARE
