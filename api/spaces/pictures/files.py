"""Detects the format of uploaded images and strips everything that is not needed to display them.

PNG, JPEG and WebP are runs of labelled chunks. Only those are kept that make up the picture: no places and cameras (EXIF, XMP), no comments,
thumbnails, profiles or animation, nothing behind the end. So no script can hide in one, and none is decoded here: that is for the reader's
browser, which the sides of the picture are bounded for. SVG is not taken, because it is a document that can do things; the page turns it into a
picture before it is sent.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from deskraft.statemachine.limits import MAX_LARGE_PICTURE_PIXELS
from deskraft.statemachine.spaces.pictures.model import PictureType

_PNG = b"\x89PNG\r\n\x1a\n"
_PNG_KEPT = (b"IHDR", b"PLTE", b"tRNS", b"gAMA", b"sRGB", b"IDAT", b"IEND")
_WEBP_KEPT = (b"VP8X", b"ALPH", b"VP8 ", b"VP8L")
_WEBP_ALPHA = 0x10  # the flag of VP8X that may stay
_APP0, _APP14 = 0xE0, 0xEE  # of JPEG: density, and how colours are stored
_FRAMES = {*range(0xC0, 0xD0)} - {0xC4, 0xC8, 0xCC}  # segments with the dimensions
_SCAN, _END = 0xDA, 0xD9
_KEPT = {_APP0, _APP14, 0xC4, 0xDB, 0xDD, _SCAN} | _FRAMES


class Picture(NamedTuple):
    """A picture without anything else in it; the sides are in pixels."""

    media_type: PictureType
    width: int
    height: int
    content: bytes


class NotAPictureError(Exception):
    """The picture is rejected; the message gives the reason."""


def cleaned(data: bytes) -> Picture:
    """The picture that some bytes are. Raises `NotAPictureError`."""
    try:
        if data.startswith(_PNG):
            picture = _png(data)
        elif data.startswith(b"\xff\xd8\xff"):
            picture = _jpeg(data)
        elif data[:4] == b"RIFF" and data[8:12] == b"WEBP":
            picture = _webp(data)
        else:
            raise NotAPictureError("is not a PNG, JPEG or WebP image")
    except (IndexError, StopIteration):
        raise NotAPictureError("is truncated or damaged") from None
    if not all(0 < side <= MAX_LARGE_PICTURE_PIXELS for side in (picture.width, picture.height)):
        raise NotAPictureError(f"must be 1 to {MAX_LARGE_PICTURE_PIXELS} pixels on each side")
    return picture


def _taken(data: bytes, start: int, end: int) -> bytes:
    if not start <= end <= len(data):
        raise IndexError
    return data[start:end]


def _png(data: bytes) -> Picture:
    kept, at, sides, kind = [_PNG], len(_PNG), (0, 0), b""
    while kind != b"IEND":
        length = int.from_bytes(_taken(data, at, at + 4), "big")
        kind = _taken(data, at + 4, at + 8)
        chunk = _taken(data, at, at + 12 + length)
        if kind == b"IHDR":
            sides = int.from_bytes(chunk[8:12], "big"), int.from_bytes(chunk[12:16], "big")
        if kind in _PNG_KEPT:
            kept.append(chunk)
        at += len(chunk)
    return Picture("image/png", *sides, b"".join(kept))


def _jpeg(data: bytes) -> Picture:
    kept, at, sides = [data[:2]], 2, (0, 0)
    while True:
        if data[at] != 0xFF:
            raise IndexError
        marker = data[at + 1]
        if marker == 0xFF:  # fill bytes may precede a marker
            at += 1
            continue
        if marker == _END:
            return Picture("image/jpeg", *sides, b"".join((*kept, b"\xff\xd9")))
        segment = _taken(data, at, at + 2 + int.from_bytes(_taken(data, at + 2, at + 4), "big"))
        at += len(segment)
        if marker in _FRAMES:
            sides = int.from_bytes(_taken(segment, 7, 9), "big"), int.from_bytes(_taken(segment, 5, 7), "big")
        if marker in _KEPT:
            kept.append(segment)
        if marker == _SCAN:
            end = _end_of_scan(data, at)
            kept.append(data[at:end])
            at = end


def _end_of_scan(data: bytes, at: int) -> int:
    """The offset of the next marker: within a scan, 0xFF is followed by 0 or by the number of a restart."""
    while True:
        at = data.find(b"\xff", at)
        if at < 0:
            raise IndexError
        if data[at + 1] != 0 and not 0xD0 <= data[at + 1] <= 0xD7:
            return at
        at += 2


def _webp(data: bytes) -> Picture:
    chunks = dict.fromkeys(_WEBP_KEPT, b"")
    for kind, body in _riff(data):
        if kind in (b"ANIM", b"ANMF"):
            raise NotAPictureError("is animated")
        if kind in chunks:
            chunks[kind] = body
    wide, lossy, exact = chunks[b"VP8X"], chunks[b"VP8 "], chunks[b"VP8L"]
    if wide:
        sides = (
            1 + int.from_bytes(_taken(wide, 4, 7), "little"),
            1 + int.from_bytes(_taken(wide, 7, 10), "little"),
        )
        chunks[b"VP8X"] = bytes([wide[0] & _WEBP_ALPHA]) + wide[1:]
    elif lossy:
        low = _taken(lossy, 6, 10)
        sides = int.from_bytes(low[:2], "little") & 0x3FFF, int.from_bytes(low[2:], "little") & 0x3FFF
    else:
        bits = int.from_bytes(_taken(exact, 1, 5), "little")
        sides = 1 + (bits & 0x3FFF), 1 + (bits >> 14 & 0x3FFF)
    if not lossy and not exact:
        raise IndexError
    kept = b"".join(
        kind + len(body).to_bytes(4, "little") + body + bytes(len(body) % 2)
        for kind, body in chunks.items()
        if body
    )
    return Picture("image/webp", *sides, b"RIFF" + (4 + len(kept)).to_bytes(4, "little") + b"WEBP" + kept)


def _riff(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """The chunks of a RIFF file, without trailing data."""
    at, end = 12, 8 + int.from_bytes(data[4:8], "little")
    _taken(data, 0, end)
    while at < end:
        length = int.from_bytes(_taken(data, at + 4, at + 8), "little")
        yield data[at : at + 4], _taken(data, at + 8, at + 8 + length)
        at += 8 + length + length % 2
