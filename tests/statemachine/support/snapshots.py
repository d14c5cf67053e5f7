"""Takes a snapshot apart into frames and puts it together again, so that a test can change what is in it."""

from typing import Any

import msgspec

from deskraft.statemachine.snapshot import frames as snapshot_frames
from deskraft.statemachine.snapshot.codec import Rows


def frame_bodies(written: bytes) -> list[bytes]:
    return list(snapshot_frames.bodies([written]))


def rows_frame(table: str, rows: Any) -> bytes:
    """Return the body of a frame that holds `rows` for `table`."""
    return msgspec.msgpack.encode(Rows(table, 0, msgspec.Raw(msgspec.msgpack.encode(rows))))


def framed(chunks: list[bytes]) -> list[bytes]:
    chain, frames = b"", []
    for chunk in chunks:
        chain, frame = snapshot_frames.frame(chain, chunk)
        frames.append(frame)
    return frames
