"""Reads a table whose rows are each packed into one cell.

Excel shows a CSV file with an unexpected delimiter in one column. People save it so: as a workbook, or as CSV
whose rows are quoted whole.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import islice
from typing import NamedTuple

from deskraft.api.spaces.imports.reader.columns import ADDRESS, Header, find_header
from deskraft.api.spaces.imports.reader.delimited import (
    DELIMITERS,
    HEADER_SEARCH_LINES,
    Candidate,
    Record,
    readable,
    split_line,
)
from deskraft.api.spaces.imports.reader.errors import MAX_VALUE_CHARACTERS
from deskraft.api.spaces.imports.reader.vocabulary import What, key_of
from deskraft.wire.problems import LineView

_CAUSES = {
    "one-column-heading": "the heading does not split into known columns",
    "one-column-row": "this row does not split into as many cells as the heading",
    "one-column-address": "an address in this row would not stand alone in its cell",
}


class Body(NamedTuple):
    """A table's header and the records below it. `warning` says why packed rows were not split."""

    header: Header
    records: Callable[[], Iterator[Record]]
    warning: LineView | None = None


def find_body(
    candidates: Sequence[Candidate],
    records_below: Callable[[Candidate], Iterator[Record]],
    what: What,
    chosen: Mapping[str, str],
) -> Body | None:
    """Find the header among the candidates, and split packed rows. Return None if all lines are empty.

    Rows are split only if the heading names known columns, every row has as many cells as the heading, and
    each address then stands alone in its cell.
    """
    header = find_header(candidates, what, chosen)
    if header is None:
        return None
    plain = Body(header, partial(records_below, header.record))
    packed = _packed_header(candidates, records_below, what, chosen) if len(header.fields) < 2 else None
    if packed is not None and len(packed.header.fields) > len(header.fields):
        return _split_if_alike(packed, plain, is_packed=lambda _: True)
    if sum(bool(cell.strip()) for cell in header.record.cells) > 1:
        return _with_quoted_rows_split(plain) if header.record.delimiter else plain
    for line, cells in islice(readable(plain.records()), HEADER_SEARCH_LINES):
        if any(_hides_cells(_lone_text(cells), delimiter) for delimiter in DELIMITERS):
            return plain._replace(warning=_warning(line, "one-column-heading"))
    return plain


def _packed_header(
    candidates: Sequence[Candidate],
    records_below: Callable[[Candidate], Iterator[Record]],
    what: What,
    chosen: Mapping[str, str],
) -> Body | None:
    """Return the best header that a single cell splits into, with its unsplit records, or None."""
    mapped = {key_of(heading) for heading, field in chosen.items() if field}
    origins: list[tuple[Candidate, Candidate]] = []
    # Of a line's readings, the widest comes first, because that reading has dropped any trailing delimiters.
    for candidate in sorted(candidates, key=lambda candidate: (candidate.line, -len(candidate.cells))):
        text = _lone_text(candidate.cells)
        if key_of(text[:MAX_VALUE_CHARACTERS]) in mapped:  # The request maps this cell as one column.
            return None
        for delimiter in DELIMITERS:
            if delimiter in text and len(cells := split_line(text, delimiter)) > 1:
                origins.append((candidate._replace(cells=cells, delimiter=delimiter), candidate))
    header = find_header((split for split, _ in origins), what, chosen)
    if header is None:
        return None
    origin = next(candidate for split, candidate in origins if split is header.record)
    return Body(header, partial(records_below, origin))


def _with_quoted_rows_split(plain: Body) -> Body:
    """Split the rows that are quoted whole below an ordinary CSV header.

    Excel quotes only the rows that need it. Among ordinary rows, a single cell may also be a section's
    heading or a footnote, so it counts as a packed row only if it has an address or a quoted value among its
    parts.
    """
    delimiter = plain.header.record.delimiter

    def is_packed(cells: Sequence[str]) -> bool:
        if len(cells) != 1:
            return False
        has_quoted_value = delimiter in cells[0] and f'{delimiter}"' in delimiter + cells[0]
        return has_quoted_value or _hides_cells(cells[0], delimiter)

    def may_be_packed(cells: Sequence[str]) -> bool:
        # A delimiter before a space is punctuation, as in "Desk 1, window".
        return len(cells) < 2 and (is_packed(cells) or f"{delimiter} " not in "".join(cells))

    if all(may_be_packed(cells) for _, cells in readable(plain.records())):
        return _split_if_alike(plain, plain, is_packed=lambda _: True)
    return _split_if_alike(plain, plain, is_packed)


def _split_if_alike(packed: Body, plain: Body, is_packed: Callable[[Sequence[str]], bool]) -> Body:
    """Return `packed` with its packed rows split.

    Return `plain` if no row has the delimiter, and `plain` with a warning if a row cannot be split.
    """
    heading = packed.header.record
    has_delimiter = False
    warning = None
    for line, cells in readable(packed.records()):
        if not is_packed(cells) or not "".join(cells).strip():
            continue
        has_delimiter = has_delimiter or any(heading.delimiter in cell for cell in cells)
        parts = split_line(_lone_text(cells), heading.delimiter)
        if warning is None and len(parts) != len(heading.cells):
            warning = _warning(line, "one-column-row")
        if warning is None and any(ADDRESS.search(part) and not _is_address(part) for part in parts):
            warning = _warning(line, "one-column-address")
        if warning is not None and has_delimiter:
            return plain._replace(warning=warning)

    def records() -> Iterator[Record]:
        for line, cells in packed.records():
            yield line, split_line(_lone_text(cells), heading.delimiter) if is_packed(cells) else cells

    return Body(packed.header, records) if has_delimiter else plain


def _lone_text(cells: Sequence[str]) -> str:
    """Return the text of the only filled cell, or an empty string if there is no such cell."""
    texts = [cell for cell in cells if cell.strip()]
    return texts[0] if len(texts) == 1 else ""


def _hides_cells(text: str, delimiter: str) -> bool:
    """Return whether the text splits into an address and other values.

    `Berg, Ann <ann@example.org>` does not.
    """
    if "@" not in text:
        return False
    parts = [part for part in split_line(text, delimiter) if part.strip()]
    return any(map(_is_address, parts)) and any("@" not in part for part in parts)


def _is_address(text: str) -> bool:
    return bool(ADDRESS.fullmatch(text.strip()))


def _warning(line: int, code: str) -> LineView:
    # The warning does not quote the row, which may contain a password.
    detail = (
        f"several columns seem to be packed into one, and are not split, because {_CAUSES[code]}: "
        "correct that, or import the original CSV file"
    )
    return LineView(line, code, detail)
