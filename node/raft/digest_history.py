"""The state digests at recent log indexes, for verifying receipts.

The digest at an index hashes everything applied up to that index (`statemachine.state`). A client that keeps
the index and digest of a response (a *receipt*) can later request any member's digest at the same index.
Equal digests prove an equal history of commands and outcomes; different digests prove that history was lost
or changed. Table rows are not covered: `node.raft.consistency_check` compares them. (Hash-linked logs: Haber
& Stornetta, "How to Time-Stamp a Digital Document", 1991.)

The last RECEIPTS_KEPT digests are kept in memory. After a restart the history begins at the snapshot, so its
length differs between members. An entry without commands leaves the digest unchanged.
"""

from deskraft.statemachine.store.tables import DIGEST_BYTES

RECEIPTS_KEPT = 65_536  # Number of recent state digests kept in memory (1 MiB).


class DigestHistory:
    """A ring buffer of state digests for consecutive log indexes."""

    __slots__ = ("_begins", "_digests", "_kept", "_newest_digest", "newest", "oldest")

    def __init__(self, index: int, digest: bytes, kept: int = RECEIPTS_KEPT) -> None:
        self._kept = kept
        self._digests = bytearray()  # Grows until the ring buffer is full.
        self._begins = index
        self.oldest = index
        self.newest = index
        self._put(index, digest)

    def _place(self, index: int) -> slice:
        at = (index - self._begins) % self._kept * DIGEST_BYTES
        return slice(at, at + DIGEST_BYTES)

    def _put(self, index: int, digest: bytes) -> None:
        self._digests[self._place(index)] = self._newest_digest = digest

    def note(self, index: int, digest: bytes) -> None:
        """Record the state digest after entry `index`, which must directly follow the last recorded entry."""
        assert index == self.newest + 1, "receipts have no gaps"
        self._put(index, digest)
        self.newest = index
        if index - self.oldest >= self._kept:
            self.oldest = index - self._kept + 1

    def at(self, index: int) -> bytes | None:
        """Return the state digest after entry `index`, or None if it was evicted or is not known yet."""
        if index == self.newest:  # Nearly every response asks for this one.
            return self._newest_digest
        if not self.oldest <= index <= self.newest:
            return None
        return bytes(self._digests[self._place(index)])
