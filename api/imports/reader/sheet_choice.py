"""Chooses the sheet of a workbook that an import reads.

The sheets are first compared as they are, without splitting packed rows. A workbook often has a pasted CSV
export beside the table that was made from it, and only that table is up to date. Packed rows compete only if
the best sheet has no table in real columns.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import cache, partial
from itertools import dropwhile, takewhile

from deskraft.api.imports.reader.columns import Header, find_header
from deskraft.api.imports.reader.delimited import (
    HEADER_SEARCH_LINES,
    Candidate,
    Record,
    filled_count,
    readable,
)
from deskraft.api.imports.reader.one_column import Body, find_body, has_real_columns
from deskraft.api.imports.reader.packing_warnings import unsplit_warning
from deskraft.api.imports.reader.sandbox import SandboxedWorkbook
from deskraft.api.imports.reader.vocabulary import What
from deskraft.api.imports.reader.workbook import Workbook


def choose_sheet(
    book: Workbook | SandboxedWorkbook, names: Sequence[str], what: What, chosen: Mapping[str, str]
) -> tuple[str, Body] | None:
    """Return the name and the body of the best of the named sheets, or None if all of them are empty."""
    candidates = {name: _header_candidates(book, name) for name in names}
    headers = {name: header for name in names if (header := find_header(candidates[name], what, chosen))}
    if not headers:
        return None

    @cache
    def body_of(name: str) -> Body:
        return find_body(headers[name], candidates[name], partial(_records_below, book, name), what, chosen)

    best_unsplit = max(headers, key=lambda name: _fit(headers[name], what))
    if len(headers) == 1 or _is_plain_table(body_of(best_unsplit), what, chosen):
        return best_unsplit, body_of(best_unsplit)
    best = max(headers, key=lambda name: _fit(body_of(name).header, what))
    body = body_of(best)
    if _is_split(body) or (_is_plain_table(body, what, chosen) and not _seems_packed(body, what)):
        return best, body
    # A sheet without a table does not replace the first choice, even if splitting has lowered that one's fit.
    return best_unsplit, body_of(best_unsplit)


def first_records(book: Workbook | SandboxedWorkbook, sheet: str, last_line: int) -> Iterator[Record]:
    """Yield the non-empty rows of a sheet up to and including `last_line`."""
    return takewhile(lambda record: record[0] <= last_line, book.records(sheet))


def _header_candidates(book: Workbook | SandboxedWorkbook, sheet: str) -> list[Candidate]:
    return [Candidate(line, line, cells) for line, cells in first_records(book, sheet, HEADER_SEARCH_LINES)]


def _records_below(book: Workbook | SandboxedWorkbook, sheet: str, header: Candidate) -> Iterator[Record]:
    return dropwhile(lambda record: record[0] <= header.line, book.records(sheet))


def _is_split(body: Body) -> bool:
    return bool(body.header.record.delimiter)


def _seems_packed(body: Body, what: What) -> bool:
    return bool(body.warning or unsplit_warning(body.header, readable(body.records()), what))


def _is_plain_table(body: Body, what: What, chosen: Mapping[str, str]) -> bool:
    """Return whether the sheet has rows that can be imported without splitting them."""
    if _is_split(body):
        return False
    if body.header.missing(what):
        return has_real_columns(body.header, body.records(), what, chosen)
    return next(body.records(), None) is not None


def _fit(header: Header, what: What) -> tuple[bool, int]:
    """Return a sort key for how well a sheet's header matches.

    Unrecognised columns count against it, because a bookings sheet also has seat and login columns.
    """
    ignored = filled_count(header.record.cells) - len(header.fields)
    return not header.missing(what), 2 * len(header.fields) - ignored
