"""Warns of a table whose rows seem to be packed into one cell each, and are not split."""

from collections.abc import Iterable
from itertools import islice

from deskraft.api.imports.reader.columns import ADDRESS, Header, known_columns
from deskraft.api.imports.reader.delimited import (
    DELIMITERS,
    HEADER_SEARCH_LINES,
    Record,
    filled_count,
    split_line,
)
from deskraft.api.imports.reader.vocabulary import What
from deskraft.api.imports.reader.workbook import MAX_SHEET_COLUMNS
from deskraft.wire.problems import LineView

_CAUSES = {
    "one-column-heading": "the heading does not split into two or more known columns",
    "one-column-row": "this row does not split into as many cells as the heading",
    "one-column-address": "an address in this row would not stand alone in its cell",
}

_Column = list[tuple[int, str]]
"""The filled cells of a column, with their lines."""


def packing_warning(line: int, code: str, cause: str = "") -> LineView:
    """Build the warning. It does not quote the row, which may contain a password."""
    detail = (
        "several columns seem to be packed into one, and are not split, "
        f"because {cause or _CAUSES[code]}: correct that, or import the original CSV file"
    )
    return LineView(line, code, detail)


def unsplit_warning(header: Header, records: Iterable[Record], what: What) -> LineView | None:
    """Return a warning if the first rows have a packed column. `header` includes the recognised columns."""
    columns: dict[int, _Column] = {}
    for line, cells in islice(records, HEADER_SEARCH_LINES):
        for at, text in enumerate(cells[:MAX_SHEET_COLUMNS]):
            if text.strip():
                columns.setdefault(at, []).append((line, text))
    is_alone = len(columns) == 1 and filled_count(header.record.cells) == 1
    # If a required column is missing, a title may have been taken for the header.
    is_incomplete = len(columns) > 1 and bool(header.missing(what))
    for at, column in sorted(columns.items()):
        lines = _rows_like_packed_heading(header, at, column, what)
        if is_alone or is_incomplete or at == header.fields.get("email"):
            lines = _rows_with_packed_address(column, is_alone) or lines
        if lines:
            cause = "" if is_alone else "another column stands beside them"
            return packing_warning(lines[0], "one-column-heading", cause)
    return None


def _rows_like_packed_heading(header: Header, at: int, column: _Column, what: What) -> list[int]:
    """Return the lines that split like the column's heading, if that heading hides a field of the table."""
    heading = header.record.cells[at] if at < len(header.record.cells) else ""
    if known_columns([heading], what):
        return []
    for delimiter in DELIMITERS:
        if is_punctuation(delimiter, heading):
            continue
        parts = split_line(heading, delimiter)
        if known_columns(parts[:MAX_SHEET_COLUMNS], what).keys() <= header.fields.keys():
            continue
        lines = [line for line, text in column if len(split_line(text, delimiter)) == len(parts)]
        if 2 * len(lines) >= len(column):
            return lines
    return []


def _rows_with_packed_address(column: _Column, is_alone: bool) -> list[int]:
    """Return the lines that have an address among other values, unless they are footnotes or remarks."""
    packed = [
        (line, is_punctuation(delimiter, text))
        for line, text in column
        if (delimiter := next((mark for mark in DELIMITERS if hides_cells(text, mark)), ""))
    ]
    if 2 * len(packed) > len(column):
        return [line for line, _ in packed]
    return [line for line, is_sentence in packed if is_alone and not is_sentence]


def is_punctuation(delimiter: str, text: str) -> bool:
    """Return whether a space follows every delimiter in the text, as in a sentence."""
    return text.count(delimiter) == text.count(f"{delimiter} ")


def hides_cells(text: str, delimiter: str) -> bool:
    """Return whether the text splits into an address and other values.

    `Berg, Ann <ann@example.org>` does not.
    """
    if "@" not in text:
        return False
    parts = [part for part in split_line(text, delimiter) if part.strip()]
    return any(map(is_address, parts)) and any("@" not in part for part in parts)


def is_address(text: str) -> bool:
    """Return whether the text is an email address and nothing else."""
    return bool(ADDRESS.fullmatch(text.strip()))
