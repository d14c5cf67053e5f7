"""The state digests of recent indexes, for checking receipts.

The digest at an index hashes everything applied up to it (`statemachine.state`). A client that keeps the
index and digest of a response can later ask any member for its digest there. Equal digests prove an equal
history of commands and outcomes; different ones prove a loss or a change. Table rows are not covered:
`node.raft.consistency_check` compares those. (Hash-linked logs: Haber & Stornetta, "How to Time-Stamp a
Digital Document", 1991.)

The last RECEIPTS_KEPT digests are kept in memory. After a restart they begin at the snapshot, so members
differ in how far back they reach. An entry without commands leaves the digest unchanged.
"""

from __future__ import annotations

from deskraft.statemachine.store.tables import DIGEST_BYTES

RECEIPTS_KEPT = 65_536  # 1 MiB


class DigestHistory:
    """A ring of digests by index, without gaps."""

    __slots__ = ("_begins", "_digests", "_kept", "newest", "oldest")

    def __init__(self, index: int, digest: bytes, kept: int = RECEIPTS_KEPT) -> None:
        self._kept = kept
        self._digests = bytearray()  # grows until the ring is closed
        self._begins = self.oldest = self.newest = index
        self._put(index, digest)

    def _place(self, index: int) -> slice:
        at = (index - self._begins) % self._kept * DIGEST_BYTES
        return slice(at, at + DIGEST_BYTES)

    def _put(self, index: int, digest: bytes) -> None:
        self._digests[self._place(index)] = digest

    def note(self, index: int, digest: bytes) -> None:
        """Record the digest after the next entry."""
        assert index == self.newest + 1, "receipts have no gaps"
        self._put(index, digest)
        self.newest = index
        if index - self.oldest >= self._kept:
            self.oldest = index - self._kept + 1

    def at(self, index: int) -> bytes | None:
        """The digest when entry `index` had been applied; None for what is forgotten, or not applied yet."""
        if not self.oldest <= index <= self.newest:
            return None
        return bytes(self._digests[self._place(index)])
