"""A cache of encoded response bodies, each with its hash and gzip form.

An entry of `ResponseCache` records the log index it was built from, and the interval in which it is valid (a
booking becomes `completed` when it ends). A lookup passes the index of the last relevant change
(`statemachine.store.last_changes`). So a hit is never stale, and saves only the encoding.
"""

from __future__ import annotations

import asyncio
import gzip
import hashlib
import struct
import zlib
from collections import OrderedDict
from collections.abc import Hashable, Sequence
from typing import NamedTuple

MAX_KEPT_BYTES = 12 << 20  # of one node
TAG_BYTES = 12
LONG_BYTES = 512 << 10  # hashing and compressing more takes milliseconds
GZIP_LEVEL = 1  # shrinks a day page to a twentieth; the best level gains little, for ten times the work

_GZIP_HEAD = b"\x1f\x8b\x08\0\0\0\0\0\0\xff"  # RFC 1952: deflate, no flags, no time, unknown system
_LAST_BLOCK = b"\x03\0"  # RFC 1951: final, fixed codes, empty
_GZIP_TAIL = struct.Struct("<II")  # CRC-32 and length of the body
# A chunk is some kilobytes. Clearing zlib's default 256 KiB of tables would take longer than compressing it.
_CHUNK_WINDOW_BITS, _CHUNK_MEMORY_LEVEL = 13, 5

FOR_EVER = 1 << 62  # in ms since 1970


class Content:
    """A body. `link` is what its answer says of the next page, if there is one."""

    __slots__ = ("_deflated", "_short", "_tag", "body", "link")

    def __init__(self, body: bytes, link: str = "") -> None:
        self.body = body
        self.link = link
        self._short: bytes | None = None
        self._deflated: bytes | None = None
        self._tag = ""

    @property
    def tag(self) -> str:
        """A hash of the body."""
        if not self._tag:
            self._tag = hashlib.blake2b(self._hashed(), digest_size=TAG_BYTES).hexdigest()
        return self._tag

    @property
    def short(self) -> bytes:
        """The body by gzip."""
        if self._short is None:
            self._short = self._compress()
        return self._short

    @property
    def deflated(self) -> bytes:
        """The body as deflate blocks that refer to nothing before them and end on a byte boundary, so others can follow."""
        if self._deflated is None:
            packer = zlib.compressobj(GZIP_LEVEL, zlib.DEFLATED, -_CHUNK_WINDOW_BITS, _CHUNK_MEMORY_LEVEL)
            self._deflated = packer.compress(self.body) + packer.flush(zlib.Z_SYNC_FLUSH)
        return self._deflated

    def _hashed(self) -> bytes:
        return self.body

    def _compress(self) -> bytes:
        return gzip.compress(self.body, GZIP_LEVEL, mtime=0)

    async def prepare(self, *, tag: bool, short: bool) -> None:
        """Compute these in a thread, unless they are known. Hashing and compressing release the interpreter's lock."""
        if tag and not self._tag:
            await asyncio.to_thread(lambda: self.tag)
        if short and self._short is None:
            await asyncio.to_thread(lambda: self.short)


class JoinedContent(Content):
    """A body made of chunks that other bodies share. Each chunk is hashed and compressed once, for all of them.

    The result is a single gzip member, because browsers stop reading after the first.
    """

    __slots__ = ("_chunks",)

    def __init__(self, chunks: Sequence[Content]) -> None:
        super().__init__(b"".join([chunk.body for chunk in chunks]))
        self._chunks = chunks

    def _hashed(self) -> bytes:
        return "".join([chunk.tag for chunk in self._chunks]).encode()

    def _compress(self) -> bytes:
        tail = _GZIP_TAIL.pack(zlib.crc32(self.body), len(self.body))
        return b"".join([_GZIP_HEAD, *[chunk.deflated for chunk in self._chunks], _LAST_BLOCK, tail])


class _Kept(NamedTuple):
    content: Content
    made_from: int  # the index of an entry
    from_ms: int
    until_ms: int


class ResponseCache:
    """An LRU cache of at most MAX_KEPT_BYTES."""

    def __init__(self, max_bytes: int = MAX_KEPT_BYTES) -> None:
        self._max_bytes = max_bytes
        self._kept: OrderedDict[Hashable, _Kept] = OrderedDict()
        self._size_bytes = 0

    def get(self, name: Hashable, changed_index: int, now_ms: int) -> Content | None:
        """The cached content, unless a later entry changed its source or it has expired."""
        kept = self._kept.get(name)
        if kept is None or kept.made_from < changed_index or not kept.from_ms <= now_ms < kept.until_ms:
            return None
        self._kept.move_to_end(name)
        return kept.content

    def keep(
        self, name: Hashable, content: Content, index: int, *, from_ms: int = 0, until_ms: int = FOR_EVER
    ) -> Content:
        """Cache content built at `index`, valid for the given interval, and return it."""
        before = self._kept.pop(name, None)
        if before is not None:
            self._size_bytes -= _size_bytes(before.content)
        self._kept[name] = _Kept(content, index, from_ms, until_ms)
        self._size_bytes += _size_bytes(content)
        while self._size_bytes > self._max_bytes:
            self._size_bytes -= _size_bytes(self._kept.popitem(last=False)[1].content)
        return content


def _size_bytes(content: Content) -> int:
    """Estimated memory: the body, a tenth more for gzip, and about 1 KB of objects. Chunks may outlive their own entries."""
    copies = 2 if isinstance(content, JoinedContent) else 1
    return copies * len(content.body) * 11 // 10 + 1_000
