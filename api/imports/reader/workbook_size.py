"""Rejects a workbook before parsing if it would take far more time or memory than its file size suggests."""

import re
import zipfile

from deskraft.api.imports.reader.errors import LineError

# XML elements in one row of a workbook. More cause the line error sheet-too-large.
MAX_ROW_ELEMENTS = 100_000
# Every real cell has a unique address, so a legitimate sheet compresses to at least about one byte per XML element.
_FREE_ELEMENTS, _ELEMENTS_PER_BYTE = 200_000, 8
# A cell has at most 32,767 characters, and XML parsers take quadratic time on a very long token.
_LONGEST_TOKEN_BYTES = 512 * 1024
_MAX_PARTS = 2_000
_CHUNK_BYTES = 64 * 1024
_ROW_END = re.compile(rb"</(?:\w+:)?row>|<(?:\w+:)?row\b[^<>]*/>")


def element_budget(file_bytes: int) -> int:
    """Return the maximum number of XML elements allowed in a workbook of this file size."""
    return _FREE_ELEMENTS + _ELEMENTS_PER_BYTE * file_bytes


def check_size(archive: zipfile.ZipFile, file_bytes: int, max_unpacked_bytes: int) -> None:
    """Stream the archive's files and count their XML elements. Raises `LineError` if a size limit is exceeded."""
    parts = archive.infolist()
    # The declared sizes can be trusted, because `zipfile` never unpacks more than a file's declared size.
    if sum(part.file_size for part in parts) > max_unpacked_bytes:
        megabytes = str(max_unpacked_bytes // 2**20)
        detail = f"the workbook unpacks to more than {megabytes} MiB: save the sheet as CSV"
        raise LineError(1, "workbook-too-large", detail, megabytes)
    if len(parts) > _MAX_PARTS:
        raise sheet_too_large()
    left = element_budget(file_bytes)
    for part in parts:
        in_row = untagged_bytes = 0
        with archive.open(part) as stream:
            while chunk := stream.read(_CHUNK_BYTES):
                elements = chunk.count(b"<") - chunk.count(b"</")
                left -= elements
                in_row = 0 if _ROW_END.search(chunk) else in_row + elements
                untagged_bytes = 0 if b"<" in chunk else untagged_bytes + len(chunk)
                if untagged_bytes > _LONGEST_TOKEN_BYTES and part.filename.endswith(".xml"):
                    raise sheet_too_large()
                if left < 0 or (in_row > MAX_ROW_ELEMENTS and "worksheets/" in part.filename):
                    raise sheet_too_large()


def sheet_too_large() -> LineError:
    """Return the error for a workbook that expands to too many cells or too much text."""
    detail = "the workbook has too many cells or too much text: copy the table into a new workbook, or save it as CSV"
    return LineError(1, "sheet-too-large", detail)
