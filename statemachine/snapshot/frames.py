"""A snapshot is a sequence of frames: `length (4 bytes, big-endian) | chain (16) | body`.

`chain` is a hash of the body and the previous frame's chain. It is verified before the body is decoded, so a flipped bit or a
lost, duplicated, reordered or foreign frame is detected before its data is used. Frames carry their own length, so the stream
may be split at any byte.
"""

from collections.abc import Iterable, Iterator
from hashlib import blake2b

CHAIN_BYTES = 16
MAX_BODY_BYTES = 8 * 1024 * 1024  # Far larger than any record, so a longer frame body indicates corruption.
_LENGTH_BYTES = 4
_CHAIN_PERSON = b"deskraft.chain.1"


class SnapshotError(Exception):
    """The snapshot is truncated, corrupt or in an unsupported format."""


def require(holds: bool, complaint: str) -> None:
    """Raise SnapshotError with the message `complaint` if `holds` is false."""
    if not holds:
        raise SnapshotError(f"snapshot: {complaint}")


def frame(chain: bytes, body: bytes) -> tuple[bytes, bytes]:
    """Return the next chain hash and the encoded frame for `body`."""
    assert len(body) <= MAX_BODY_BYTES
    link = blake2b(chain + body, digest_size=CHAIN_BYTES, person=_CHAIN_PERSON).digest()
    return link, len(body).to_bytes(_LENGTH_BYTES, "big") + link + body


def bodies(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the body of each frame after verifying its chain hash. The input may be split at any byte."""
    buffer = bytearray()
    chain = b""
    head = _LENGTH_BYTES + CHAIN_BYTES
    for chunk in chunks:
        buffer += chunk
        while len(buffer) >= head:
            length = int.from_bytes(buffer[:_LENGTH_BYTES], "big")
            require(length <= MAX_BODY_BYTES, "frame too long")
            if len(buffer) < head + length:
                break
            link = bytes(buffer[_LENGTH_BYTES:head])
            body = bytes(buffer[head : head + length])
            del buffer[: head + length]
            chain, _ = frame(chain, body)
            require(chain == link, "damaged, or not in order")
            yield body
    require(not buffer, "truncated")
