"""Reads a table whose rows are each packed into one cell.

Excel shows a CSV file with an unexpected delimiter in one column. People save it so: as a workbook, or as CSV
whose rows are quoted whole.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import islice, takewhile, tee
from typing import NamedTuple

from deskraft.api.imports.reader.columns import (
    ADDRESS,
    Header,
    find_header,
    known_columns,
    with_recognised_columns,
)
from deskraft.api.imports.reader.delimited import (
    DELIMITERS,
    HEADER_SEARCH_LINES,
    Candidate,
    Record,
    filled_count,
    readable,
    split_line,
)
from deskraft.api.imports.reader.errors import MAX_VALUE_CHARACTERS, LineError
from deskraft.api.imports.reader.packing_warnings import (
    hides_cells,
    is_address,
    is_punctuation,
    packing_warning,
)
from deskraft.api.imports.reader.vocabulary import What, key_of
from deskraft.wire.problems import LineView


class Body(NamedTuple):
    """A table's header and the records below it. `warning` says why packed rows were not split."""

    header: Header
    records: Callable[[], Iterator[Record]]
    warning: LineView | None = None


def find_body(
    header: Header,
    candidates: Sequence[Candidate],
    records_below: Callable[[Candidate], Iterator[Record]],
    what: What,
    chosen: Mapping[str, str],
) -> Body:
    """Return the table with its packed rows split. `header` is the best of the unsplit candidates.

    Rows are split only if the heading names two known columns and has no address, every row has as many cells
    as the heading, and each address then stands alone in its cell.
    """
    plain = Body(header, partial(records_below, header.record))
    packed = _packed_header(candidates, records_below, what, chosen) if len(header.fields) < 2 else None
    if packed is not None and len(packed.header.fields) > len(header.fields):
        # A packed heading may be a title or a footnote of an ordinary table, or an export pasted below it.
        end = packed.header.record.line
        own_rows = takewhile(lambda record: record[0] < end or end < header.record.line, plain.records())
        if not has_real_columns(header, own_rows, what, chosen):
            return _split_if_known(packed, plain, what)
    if header.record.delimiter and filled_count(header.record.cells) > 1:
        return _with_quoted_rows_split(plain)
    return plain


def has_real_columns(
    header: Header, records: Iterator[Record], what: What, chosen: Mapping[str, str]
) -> bool:
    """Return whether the records can be imported unsplit. The address column may be known only by its values.

    A single column counts only if it lists addresses, because a note or a packed row may also contain one.
    """
    rows, sample = tee(readable(records))
    first = [cells for _, cells in islice(sample, HEADER_SEARCH_LINES)]
    is_one_column = filled_count(header.record.cells) == 1 or all(filled_count(cells) < 2 for cells in first)
    if is_one_column and not _lists_addresses(first):
        return False
    try:
        return not with_recognised_columns(header, rows, what, chosen, {}).missing(what)
    except LineError:  # Several columns hold addresses, and the import will ask which to use.
        return True


def _lists_addresses(rows: Iterable[Sequence[str]]) -> bool:
    """Return whether most rows with an address are like `ann@example.org` or `Ann <ann@example.org>`."""
    texts = [text for cells in rows if "@" in (text := _lone_text(cells).strip())]
    return 2 * sum(is_address(text) or text.endswith(">") for text in texts) > len(texts)


def _packed_header(
    candidates: Sequence[Candidate],
    records_below: Callable[[Candidate], Iterator[Record]],
    what: What,
    chosen: Mapping[str, str],
) -> Body | None:
    """Return the best header that a single cell splits into, with its unsplit records, or None."""
    mapped = {key_of(heading) for heading, field in chosen.items() if field}
    wide_lines = _wide_lines(candidates)
    is_below_address = False
    origins: list[tuple[Candidate, Candidate]] = []
    # Of a line's readings, the widest comes first, because that reading has dropped any trailing delimiters.
    for candidate in sorted(candidates, key=lambda candidate: (candidate.line, -len(candidate.cells))):
        text = _lone_text(candidate.cells)
        if key_of(text[:MAX_VALUE_CHARACTERS]) in mapped:  # The request maps this cell as one column.
            return None
        # A row with an address is data, even if a value such as "User" is also a heading.
        if any("@" in cell and ADDRESS.search(cell) for cell in candidate.cells):
            is_below_address = candidate.line > candidates[0].line  # The first line may be a title.
            continue
        if candidate.line in wide_lines:
            continue
        for delimiter in DELIMITERS:
            is_footnote = is_below_address and is_punctuation(delimiter, text)
            if delimiter in text and not is_footnote and len(cells := split_line(text, delimiter)) > 1:
                origins.append((candidate._replace(cells=cells, delimiter=delimiter), candidate))
    header = find_header((split for split, _ in origins), what, chosen)
    if header is None:
        return None
    origin = next(candidate for split, candidate in origins if split is header.record)
    return Body(header, partial(records_below, origin))


def _wide_lines(candidates: Sequence[Candidate]) -> set[int]:
    """Return the lines that have a second column. A line of CSV has a reading for each delimiter.

    `Name,Email;;` has none: the semicolons are the file's delimiters, and its other columns are empty.
    """
    split = [candidate for candidate in candidates if len(candidate.cells) > 1]
    padded = {candidate.line for candidate in split if filled_count(candidate.cells) == 1}
    return {candidate.line for candidate in split} - padded


def _split_if_known(packed: Body, plain: Body, what: What) -> Body:
    """Split the rows below a packed heading with two known columns. One known word may be a coincidence."""
    heading = packed.header.record
    # A column that the request ignores is still a known one.
    known = {*packed.header.fields.values(), *known_columns(heading.cells, what).values()}
    if len(known) > 1:
        return _split_if_alike(packed, plain, is_packed=lambda _: True)
    for line, cells in islice(readable(packed.records()), HEADER_SEARCH_LINES):
        if any(heading.delimiter in cell for cell in cells):
            return plain._replace(warning=packing_warning(line, "one-column-heading"))
    return plain


def _with_quoted_rows_split(plain: Body) -> Body:
    """Split the rows that are quoted whole below an ordinary CSV header.

    Excel quotes only the rows that need it. Among ordinary rows, a single cell may also be a section's
    heading or a footnote, so it counts as a packed row only if it has an address or a quoted value among its
    parts, and is not punctuated like a sentence.
    """
    delimiter = plain.header.record.delimiter

    def is_packed(cells: Sequence[str]) -> bool:
        if len(cells) != 1:
            return False
        has_quoted_value = delimiter in cells[0] and f'{delimiter}"' in delimiter + cells[0]
        return has_quoted_value or hides_cells(cells[0], delimiter)

    def is_packed_without_spaces(cells: Sequence[str]) -> bool:
        return is_packed(cells) and not is_punctuation(delimiter, cells[0])

    def may_be_packed(cells: Sequence[str]) -> bool:
        # A delimiter before a space is punctuation, as in "Desk 1, window".
        return len(cells) < 2 and (is_packed(cells) or f"{delimiter} " not in "".join(cells))

    if all(may_be_packed(cells) for _, cells in readable(plain.records())):
        return _split_if_alike(plain, plain, is_packed=lambda _: True)
    if all(len(cells) < 2 for _, cells in readable(plain.records())):
        return _split_if_alike(plain, plain, is_packed)
    return _split_if_alike(plain, plain, is_packed_without_spaces)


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
            warning = packing_warning(line, "one-column-row")
        if warning is None and any(ADDRESS.search(part) and not is_address(part) for part in parts):
            warning = packing_warning(line, "one-column-address")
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
