"""Detects the format of uploaded images and strips everything that is not needed to display them.

PNG, JPEG and WebP files are sequences of tagged chunks. Only the chunks that make up the image are kept. Location and camera
metadata (EXIF, XMP), comments, thumbnails, colour profiles, animation and trailing data are dropped, so no script can hide in
the file. Images are never decoded here; the dimensions are limited to protect the browser that decodes them.

SVG is rejected because it can contain active content. The web page rasterises an SVG before uploading it.
"""

from collections.abc import Iterator
from typing import NamedTuple

from deskraft.statemachine.limits import MAX_LARGE_PICTURE_PIXELS
from deskraft.statemachine.spaces.pictures.model import PictureType

_PNG = b"\x89PNG\r\n\x1a\n"
_PNG_KEPT = (b"IHDR", b"PLTE", b"tRNS", b"gAMA", b"sRGB", b"IDAT", b"IEND")
_WEBP_KEPT = (b"VP8X", b"ALPH", b"VP8 ", b"VP8L")
_WEBP_ALPHA = 0x10  # The alpha flag, the only VP8X feature flag that is preserved.
_APP0, _APP14 = 0xE0, 0xEE  # JPEG markers for the pixel density (APP0) and the colour encoding (APP14).
# JPEG start-of-frame markers, whose segments hold the dimensions.
_FRAMES = {*range(0xC0, 0xD0)} - {0xC4, 0xC8, 0xCC}
_SCAN, _END = 0xDA, 0xD9
_KEPT = {_APP0, _APP14, 0xC4, 0xDB, 0xDD, _SCAN} | _FRAMES


class Picture(NamedTuple):
    """An image stripped of metadata. `width` and `height` are in pixels."""

    media_type: PictureType
    width: int
    height: int
    content: bytes


class NotAPictureError(Exception):
    """Raised when an upload is not an acceptable image. The message gives the reason."""


def cleaned(data: bytes) -> Picture:
    """Parse an uploaded image and return it without metadata. Raises `NotAPictureError`."""
    try:
        if data.startswith(_PNG):
            picture = _png(data)
        elif data.startswith(b"\xff\xd8\xff"):
            picture = _jpeg(data)
        elif data[:4] == b"RIFF" and data[8:12] == b"WEBP":
            picture = _webp(data)
        else:
            raise NotAPictureError("is not a PNG, JPEG or WebP image")
    except IndexError, StopIteration:
        raise NotAPictureError("is truncated or damaged") from None
    if not all(0 < side <= MAX_LARGE_PICTURE_PIXELS for side in (picture.width, picture.height)):
        raise NotAPictureError(f"must be 1 to {MAX_LARGE_PICTURE_PIXELS} pixels on each side")
    return picture


def _taken(data: bytes, start: int, end: int) -> bytes:
    if not start <= end <= len(data):
        raise IndexError
    return data[start:end]


def _png(data: bytes) -> Picture:
    chunks, at, sides, kind = [_PNG], len(_PNG), (0, 0), b""
    while kind != b"IEND":
        length = int.from_bytes(_taken(data, at, at + 4), "big")
        kind = _taken(data, at + 4, at + 8)
        chunk = _taken(data, at, at + 12 + length)
        if kind == b"IHDR":
            sides = int.from_bytes(chunk[8:12], "big"), int.from_bytes(chunk[12:16], "big")
        if kind in _PNG_KEPT:
            chunks.append(chunk)
        at += len(chunk)
    return Picture("image/png", *sides, b"".join(chunks))


def _jpeg(data: bytes) -> Picture:
    segments, at, sides = [data[:2]], 2, (0, 0)
    while True:
        if data[at] != 0xFF:
            raise IndexError
        marker = data[at + 1]
        if marker == 0xFF:  # JPEG allows 0xFF fill bytes before a marker.
            at += 1
            continue
        if marker == _END:
            return Picture("image/jpeg", *sides, b"".join((*segments, b"\xff\xd9")))
        segment = _taken(data, at, at + 2 + int.from_bytes(_taken(data, at + 2, at + 4), "big"))
        at += len(segment)
        if marker in _FRAMES:
            sides = int.from_bytes(_taken(segment, 7, 9), "big"), int.from_bytes(_taken(segment, 5, 7), "big")
        if marker in _KEPT:
            segments.append(segment)
        if marker == _SCAN:
            end = _end_of_scan(data, at)
            segments.append(data[at:end])
            at = end


def _end_of_scan(data: bytes, at: int) -> int:
    """Return the offset of the marker that ends a JPEG scan. Inside a scan, 0xFF is always followed by 0 or a restart marker."""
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
    extended, lossy, lossless = chunks[b"VP8X"], chunks[b"VP8 "], chunks[b"VP8L"]
    if extended:
        sides = (
            1 + int.from_bytes(_taken(extended, 4, 7), "little"),
            1 + int.from_bytes(_taken(extended, 7, 10), "little"),
        )
        chunks[b"VP8X"] = bytes([extended[0] & _WEBP_ALPHA]) + extended[1:]
    elif lossy:
        low = _taken(lossy, 6, 10)
        sides = int.from_bytes(low[:2], "little") & 0x3FFF, int.from_bytes(low[2:], "little") & 0x3FFF
    else:
        bits = int.from_bytes(_taken(lossless, 1, 5), "little")
        sides = 1 + (bits & 0x3FFF), 1 + (bits >> 14 & 0x3FFF)
    if not lossy and not lossless:
        raise IndexError
    payload = b"".join(
        kind + len(body).to_bytes(4, "little") + body + bytes(len(body) % 2)
        for kind, body in chunks.items()
        if body
    )
    return Picture(
        "image/webp", *sides, b"RIFF" + (4 + len(payload)).to_bytes(4, "little") + b"WEBP" + payload
    )


def _riff(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the (type, body) chunks of a RIFF file, ignoring trailing data."""
    at, end = 12, 8 + int.from_bytes(data[4:8], "little")
    _taken(data, 0, end)
    while at < end:
        length = int.from_bytes(_taken(data, at + 4, at + 8), "little")
        yield data[at : at + 4], _taken(data, at + 8, at + 8 + length)
        at += 8 + length + length % 2
