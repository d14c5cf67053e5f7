"""Opens a file as a `Table` by detecting its format, sheet and header row."""

import re
from dataclasses import replace
from functools import partial
from html import unescape
from itertools import tee

from deskraft.api.imports.reader import delimited
from deskraft.api.imports.reader.columns import find_header, with_recognised_columns
from deskraft.api.imports.reader.decoding import ENCODING_QUESTION, decode, unsupported_file
from deskraft.api.imports.reader.delimited import readable
from deskraft.api.imports.reader.errors import LineError, shortened, size_advice
from deskraft.api.imports.reader.one_column import Body, find_body
from deskraft.api.imports.reader.packing_warnings import unsplit_warning
from deskraft.api.imports.reader.sandbox import SandboxedWorkbook
from deskraft.api.imports.reader.sheet_choice import choose_sheet, first_records
from deskraft.api.imports.reader.table import Options, Table
from deskraft.api.imports.reader.truncation import check_last_row
from deskraft.api.imports.reader.vocabulary import What
from deskraft.api.imports.reader.workbook import Workbook, is_workbook
from deskraft.statemachine.limits import MAX_IMPORTED
from deskraft.wire.problems import LineView

_HTML = re.compile(r"\s*<(?:!doctype|html|meta|table)\b", re.IGNORECASE)
_MERGED_CELL = re.compile(r"""\b(?:col|row)span ?= ?["']?(?:[2-9]|1[0-9])""", re.IGNORECASE)
# How the text files begin that people mistake for a table. As CSV, each would only seem to lack a column.
_OTHER_FORMATS = {
    "iCalendar (.ics)": re.compile(r"\s*BEGIN:VCALENDAR\b", re.IGNORECASE),
    "vCard (.vcf)": re.compile(r"\s*BEGIN:VCARD\b", re.IGNORECASE),
    "JSON": re.compile(r'\s*(?:\[\s*)?\{\s*"[^"]*"\s*:'),
    "XML": re.compile(r"\s*<\?xml\b"),
}


def open_table(
    source: bytes | str,
    what: What,
    options: Options | None = None,
    max_unpacked_bytes: int | None = None,
) -> Table:
    """Open the table in a file's bytes or in decoded text. Raises `LineError` if there is no table.

    A workbook is parsed in a child process. A caller that already limits its own memory can pass `max_unpacked_bytes` to parse
    it in-process.
    """
    options = _with_answered_columns(options or Options())
    if isinstance(source, bytes) and is_workbook(source):
        book = (
            SandboxedWorkbook(source, MAX_IMPORTED, size_advice(what))
            if max_unpacked_bytes is None
            else Workbook(source, max_unpacked_bytes)
        )
        return _of_workbook(book, what, options)
    answer = options.answers.get(ENCODING_QUESTION, "")
    text, encoding = (source, "") if isinstance(source, str) else decode(source, options.encoding, answer)
    text = text.lstrip("\ufeff")
    for name, beginning in _OTHER_FORMATS.items():
        if beginning.match(text):
            detail = f"this file is {name}, not a table: only CSV and .xlsx can be imported"
            raise LineError(1, "unsupported-file", detail, name)
    if _HTML.match(text):
        text = _html_as_csv(text)
    candidates = list(delimited.header_candidates(text))
    unsplit = find_header(candidates, what, options.columns)
    if unsplit is None:
        raise _empty()
    body = find_body(unsplit, candidates, partial(delimited.records, text), what, options.columns)
    if options.must_be_whole and not text.endswith(("\n", "\r")):
        check_last_row(readable(body.records()), len(body.header.record.cells))
    header, records, packing = _recognised(body, what, options)
    table = Table(what, options, header, records, encoding, packing=packing)
    for line, title in zip(range(1, header.record.line), delimited.lines(text), strict=False):
        table.add_title(line, title)
    return table


def _html_as_csv(text: str) -> str:
    """Convert an HTML table, which some web applications export as an .xls file. Raises `LineError` if it has merged cells."""
    if _MERGED_CELL.search(text):  # They would shift the cells after them into other columns.
        raise unsupported_file()
    lines = []
    for row in re.split(r"(?i)<tr\b[^<>]*>", text)[1:]:
        cells = re.split(r"(?i)<t[dh]\b[^<>]*>", re.split(r"(?i)</tr>", row)[0])[1:]
        texts = (" ".join(unescape(re.sub("<[^<>]*>", " ", cell)).split()) for cell in cells)
        lines.append(",".join('"' + cell.replace('"', '""') + '"' for cell in texts))
    if "</table" in text.lower():  # A final line break shows that the file is whole.
        lines.append("")
    return "\n".join(lines)


def _with_answered_columns(options: Options) -> Options:
    answered = {
        column: name
        for question, column in options.answers.items()
        if (name := question.removeprefix("column-")) != question and name not in options.columns.values()
    }
    return replace(options, columns={**answered, **options.columns})


def _recognised(body: Body, what: What, options: Options) -> Body:
    """Add the columns that are recognised by their values, and any warning about a packed column."""
    records, sample = tee(readable(body.records()))
    header = with_recognised_columns(body.header, records, what, options.columns, options.answers)
    return Body(header, body.records, body.warning or unsplit_warning(header, sample, what))


def _of_workbook(book: Workbook | SandboxedWorkbook, what: What, options: Options) -> Table:
    """Open the requested sheet as a table, or else the sheet whose header best matches the expected columns."""
    if options.sheet and options.sheet not in book.sheets:
        detail = f"there is no sheet {options.sheet}; the sheets are {shortened(', '.join(book.sheets))}"
        raise LineError(1, "unknown-sheet", detail, options.sheet)
    choice = choose_sheet(book, [options.sheet] if options.sheet else book.sheets, what, options.columns)
    if choice is None:
        raise _empty()
    sheet, body = choice
    header, records, packing = _recognised(body, what, options)
    table = Table(
        what,
        options,
        header,
        records,
        "",
        sheet,
        book.sheets,
        count_sheet_rows=partial(book.least_rows, sheet),
        hidden_rows=book.hidden_rows[sheet],
        struck_rows=book.struck_rows[sheet],
        packing=packing,
    )
    for line, cells in first_records(book, sheet, header.record.line - 1) if header.record.line > 1 else ():
        table.add_title(line, " ".join(filter(None, cells)))
    unread = [name for name in book.sheets if name != sheet and next(book.records(name), None)]
    if names := shortened(", ".join([*unread, *book.hidden_sheets])):
        table.warnings.append(
            LineView(1, "sheets-ignored", f"only the sheet {sheet} is read, not {names}", names)
        )
    return table


def _empty() -> LineError:
    return LineError(1, "empty-file", "the file is empty")
