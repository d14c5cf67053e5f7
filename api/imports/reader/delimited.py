"""Splits CSV text into records. Follows RFC 4180, and also accepts the malformed CSV of LibreBooking's templates."""

import csv
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from deskraft.api.imports.reader.errors import LineError

DELIMITERS = ",;\t|"
HEADER_SEARCH_LINES = 50  # The header is searched for in this many lines at the start of the file.
_HEADER_HEIGHT = 20  # The most lines that a header with multi-line headings can span.
_HEADER_CHARACTERS = 16_384
_LINE = re.compile(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+")

Record = tuple[int, Sequence[str]]
"""The line on which a record begins, and its cells."""


class Candidate(NamedTuple):
    """A record that may be the header, with the first and last line that it spans."""

    line: int
    last_line: int
    cells: Sequence[str]
    delimiter: str = ""


def header_candidates(text: str) -> Iterator[Candidate]:
    """Yield header candidates: each of the first lines, split once for every delimiter that it contains."""
    first = [
        text_line[:_HEADER_CHARACTERS]
        for text_line in islice(lines(text), HEADER_SEARCH_LINES + _HEADER_HEIGHT)
    ]
    for at, line in enumerate(first[:HEADER_SEARCH_LINES]):
        # A single-column header contains no delimiter. Use the most common delimiter in the rows below, so that their extra
        # cells are detected.
        for delimiter in [candidate for candidate in DELIMITERS if candidate in line] or [
            _likeliest(first[at:])
        ]:
            reader = csv.reader(
                first[at : at + _HEADER_HEIGHT], delimiter=delimiter, strict=True, skipinitialspace=True
            )
            try:
                cells, height = next(reader), reader.line_num
            except csv.Error:  # LibreBooking omits the closing quote in the header of its resources export.
                cells, height = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True)), 1
            # LibreBooking writes the headings of custom user attributes as "Groups"",Badge".
            if len(cells) > 1 and delimiter == ",":
                cells[-1:] = cells[-1].split('",')
            yield Candidate(at + 1, at + height, cells, delimiter)


def records(text: str, header: Candidate) -> Iterator[Record]:
    """Yield the records below the header. Raises `LineError` for unbalanced quotes."""
    latest = ""

    def remembered() -> Iterator[str]:
        nonlocal latest
        for text_line in islice(lines(text), header.last_line, None):
            latest = text_line
            yield text_line

    reader = csv.reader(remembered(), delimiter=header.delimiter, strict=True, skipinitialspace=True)
    while True:
        line = header.last_line + reader.line_num + 1
        try:
            cells = next(reader)
        except StopIteration:
            return
        except csv.Error:
            on_one_line = header.last_line + reader.line_num == line
            cells = _with_bare_quotes(latest, header.delimiter) if on_one_line else []
            if len(cells) != len(header.cells):
                detail = "a quotation mark is not closed, or is not doubled inside a quoted cell"
                raise LineError(line, "broken-csv", detail) from None
        yield line, cells


def readable(records: Iterator[Record]) -> Iterator[Record]:
    """Yield the records before the first error, which `Table.scan` reports."""
    with suppress(LineError):
        yield from records


def split_line(line: str, delimiter: str) -> list[str]:
    """Split one line of CSV into its cells. Return an empty list if its quotes are unbalanced."""
    try:
        return next(csv.reader([line], delimiter=delimiter, strict=True, skipinitialspace=True))
    except csv.Error:
        return _with_bare_quotes(line, delimiter)


def filled_count(cells: Sequence[str]) -> int:
    """Return the number of cells that are not blank."""
    return sum(bool(cell.strip()) for cell in cells)


def lines(text: str) -> Iterator[str]:
    """Yield the lines of a text, including their line breaks."""
    return (match[0] for match in _LINE.finditer(text))


def _likeliest(lines: list[str]) -> str:
    return max(",;\t", key="".join(lines).count)


def _with_bare_quotes(line: str, delimiter: str) -> list[str]:
    """Split a line whose quoted cells contain unescaped quotes, as in "Plan "B" talk". Return an empty list if the line cannot
    be split that way.
    """
    separator = re.escape(delimiter)
    cell = re.compile(f' *+(?:"(.*?)" *+|(?!")([^{separator}]*+))(?:{separator}|$)')
    line = line.rstrip("\r\n") + delimiter
    cells, at = [], 0
    while at < len(line):
        match = cell.match(line, at)
        if match is None:
            return []
        cells.append(match[2] if match[1] is None else match[1])
        at = match.end()
    return cells
