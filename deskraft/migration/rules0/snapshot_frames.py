from __future__ import annotations

from collections.abc import Iterable, Iterator
from hashlib import blake2b

CHAIN_BYTES = 16
MAX_BODY_BYTES = 8 * 1024 * 1024
_LENGTH_BYTES = 4
_CHAIN_PERSON = b"deskraft.chain.1"


class SnapshotError(Exception):
    pass


def require(holds: bool, complaint: str) -> None:
    if not holds:
        raise SnapshotError(f"snapshot: {complaint}")


def frame(chain: bytes, body: bytes) -> tuple[bytes, bytes]:
    assert len(body) <= MAX_BODY_BYTES
    link = blake2b(chain + body, digest_size=CHAIN_BYTES, person=_CHAIN_PERSON).digest()
    return (link, len(body).to_bytes(_LENGTH_BYTES, "big") + link + body)


def bodies(chunks: Iterable[bytes]) -> Iterator[bytes]:
    waiting = bytearray()
    chain = b""
    head = _LENGTH_BYTES + CHAIN_BYTES
    for chunk in chunks:
        waiting += chunk
        while len(waiting) >= head:
            length = int.from_bytes(waiting[:_LENGTH_BYTES], "big")
            require(length <= MAX_BODY_BYTES, "a frame too long")
            if len(waiting) < head + length:
                break
            link = bytes(waiting[_LENGTH_BYTES:head])
            body = bytes(waiting[head : head + length])
            del waiting[: head + length]
            chain, _ = frame(chain, body)
            require(chain == link, "damaged, or not in order")
            yield body
    require(not waiting, "cut short")
