"""Splits CSV text into records: RFC 4180, and the ways in which LibreBooking's templates depart from it."""

from __future__ import annotations

import csv
import re
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from deskraft.api.spaces.imports.reader.errors import LineError

DELIMITERS = ",;\t|"
HEADER_SEARCH_LINES = 50  # the header is looked for in this many lines
_HEADER_HEIGHT = 20  # lines that a header with wrapped headings may take
_HEADER_CHARACTERS = 16_384
_LINE = re.compile(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+")

Record = tuple[int, Sequence[str]]
"""The line on which a record begins, and its cells."""


class Candidate(NamedTuple):
    """A record that may be the header, and the last line that it takes."""

    line: int
    last_line: int
    cells: Sequence[str]
    delimiter: str = ""


def header_candidates(text: str) -> Iterator[Candidate]:
    """Each of the first lines, split at each delimiter that it has."""
    first = [each[:_HEADER_CHARACTERS] for each in islice(lines(text), HEADER_SEARCH_LINES + _HEADER_HEIGHT)]
    for at, line in enumerate(first[:HEADER_SEARCH_LINES]):
        # The header of a single column has no delimiter. Take one that the rows use, so that their extra cells are noticed.
        for delimiter in [each for each in DELIMITERS if each in line] or [_likeliest(first[at:])]:
            reader = csv.reader(
                first[at : at + _HEADER_HEIGHT], delimiter=delimiter, strict=True, skipinitialspace=True
            )
            try:
                cells, height = next(reader), reader.line_num
            except csv.Error:  # LibreBooking leaves out the last quote of its resources' header
                cells, height = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True)), 1
            if cells and delimiter == ",":  # and writes custom attributes of users as "Groups"",Badge"
                cells[-1:] = cells[-1].split('",')
            yield Candidate(at + 1, at + height, cells, delimiter)


def records(text: str, header: Candidate) -> Iterator[Record]:
    """The records below the header. Raises `LineError` where quotes do not pair up."""
    latest = ""

    def remembered() -> Iterator[str]:
        nonlocal latest
        for each in islice(lines(text), header.last_line, None):
            latest = each
            yield each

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


def lines(text: str) -> Iterator[str]:
    """The lines of a text, with their line breaks."""
    return (found[0] for found in _LINE.finditer(text))


def _likeliest(lines: list[str]) -> str:
    return max(",;\t", key="".join(lines).count)


def _with_bare_quotes(line: str, delimiter: str) -> list[str]:
    """The cells of a line whose quoted cells have undoubled quotes inside, as in "Plan "B" talk"; none if it is not that."""
    separator = re.escape(delimiter)
    cell = re.compile(f' *+(?:"(.*?)" *+|(?!")([^{separator}]*+))(?:{separator}|$)')
    line = line.rstrip("\r\n") + delimiter
    cells, at = [], 0
    while at < len(line):
        found = cell.match(line, at)
        if found is None:
            return []
        cells.append(found[2] if found[1] is None else found[1])
        at = found.end()
    return cells
