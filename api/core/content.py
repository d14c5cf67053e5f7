"""A cache of encoded response bodies, each with its hash and gzip form.

An entry of `KeptAnswers` records the log index it was built from, and the interval in which it is valid (a
booking becomes `completed` when it ends). A lookup passes the index of the last relevant change
(`statemachine.store.last_changes`). So a hit is never stale, and saves only the encoding.
"""

from __future__ import annotations

import asyncio
import gzip
import hashlib
from collections import OrderedDict
from collections.abc import Hashable
from typing import NamedTuple

MAX_KEPT_BYTES = 12 << 20  # of one node
TAG_BYTES = 12
LONG_BYTES = 512 << 10  # hashing and compressing more takes milliseconds
GZIP_LEVEL = 1  # shrinks a day page to a twentieth; the best level gains little, for ten times the work

FOR_EVER = 1 << 62  # in ms since 1970


class Content:
    """A body. `link` is what its answer says of the next page, if there is one."""

    __slots__ = ("_short", "_tag", "body", "link")

    def __init__(self, body: bytes, link: str = "") -> None:
        self.body = body
        self.link = link
        self._short: bytes | None = None
        self._tag = ""

    @property
    def tag(self) -> str:
        """A hash of the body."""
        if not self._tag:
            self._tag = hashlib.blake2b(self.body, digest_size=TAG_BYTES).hexdigest()
        return self._tag

    @property
    def short(self) -> bytes:
        """The body by gzip."""
        if self._short is None:
            self._short = gzip.compress(self.body, GZIP_LEVEL, mtime=0)
        return self._short

    async def prepare(self, *, tag: bool, short: bool) -> None:
        """Compute these in a thread, unless they are known. Hashing and compressing release the interpreter's lock."""
        if tag and not self._tag:
            await asyncio.to_thread(lambda: self.tag)
        if short and self._short is None:
            await asyncio.to_thread(lambda: self.short)


class _Kept(NamedTuple):
    content: Content
    made_from: int  # the index of an entry
    from_ms: int
    until_ms: int


class KeptAnswers:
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
    """Estimated memory: the body, a tenth more for gzip, and about 1 KB of objects."""
    return len(content.body) * 11 // 10 + 1_000
