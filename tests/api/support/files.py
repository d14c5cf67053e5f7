"""Builds the workbooks and images that tests upload, and runs the table reader without a node."""

import io
import random
import struct
import zlib
from base64 import b64encode
from struct import pack

import openpyxl
import pytest

from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.opening import open_table
from deskraft.api.imports.reader.table import Options

PRIVATE_METADATA = b"55.7558 N, 37.6173 E <script>alert(1)</script>"


def workbook(*rows, change=lambda sheet: None):
    book = openpyxl.Workbook()
    for row in rows:
        book.active.append(row)
    change(book.active)
    out = io.BytesIO()
    book.save(out)
    return out.getvalue()


def read_table(source, what="people", **options):
    table = open_table(source, what, Options(**options))
    table.scan()
    rows = list(table.rows())
    for row in rows:
        row.check()
    return table, rows


def reader_refusal(source, what="people", **options):
    with pytest.raises(LineError) as caught:
        read_table(source, what, **options)
    return caught.value.line, caught.value.code


def png_chunk(kind: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))


def png(width: int = 2, height: int = 3, *more: bytes) -> bytes:
    head = png_chunk(b"IHDR", struct.pack(">IIBBBBB", width, height, 8, 0, 0, 0, 0))
    rows = zlib.compress(b"\x00" * (width + 1) * height) if width * height < 10**6 else b""
    return b"\x89PNG\r\n\x1a\n" + head + b"".join(more) + png_chunk(b"IDAT", rows) + png_chunk(b"IEND", b"")


def large_png():
    """Return a 1200 × 600 PNG of random noise, too large to upload in one request even when compressed."""
    noise = random.Random(1)
    rows = b"".join(b"\0" + noise.randbytes(1200) for _ in range(600))
    head = png_chunk(b"IHDR", pack(">IIBBBBB", 1200, 600, 8, 0, 0, 0, 0))
    return b"\x89PNG\r\n\x1a\n" + head + png_chunk(b"IDAT", zlib.compress(rows, 1)) + png_chunk(b"IEND", b"")


LOGO = b64encode(png(320, 40, png_chunk(b"tEXt", PRIVATE_METADATA))).decode()
