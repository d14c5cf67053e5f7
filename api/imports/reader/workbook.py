"""Reads the sheets of an .xlsx workbook as text records, using openpyxl. Numbers are rendered as the sheet displays them, and
dates and times in ISO 8601.
"""

import io
import posixpath
import re
import warnings
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, time, timedelta
from typing import Any, Self
from xml.etree.ElementTree import ParseError
from xml.parsers.expat import errors as expat_errors

lazy from openpyxl.reader.excel import ExcelReader
lazy from openpyxl.utils import column_index_from_string

from deskraft.api.imports.reader import number_formats
from deskraft.api.imports.reader.decoding import unsupported_file
from deskraft.api.imports.reader.delimited import Record
from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.workbook_size import check_size, element_budget, sheet_too_large

MAX_UNPACKED_BYTES = 16 * 1024 * 1024  # Unpacked size of a workbook that is imported in one request.
MAX_SHEET_COLUMNS = 1024  # Columns per sheet of an imported workbook.
UNCALCULATED = "#FORMULA!"  # Placeholder text for a formula that was saved without its result.

_MAX_SHEETS = 256
# Cells allowed per XML element. Empty rows and cells that the file omits also take time to iterate.
_CELLS_PER_ELEMENT = 10
_LAST_ROW = 1_048_576  # Excel's maximum row number.
_EPOCH_YEAR = 1904  # A datetime in this year or earlier is really a time of day with a date format.
# Added to round to the nearest second, because Excel stores times as inexact fractions of a day.
_HALF_SECOND = timedelta(milliseconds=500)
# Patterns for merged cells, hidden rows and uncalculated formulas, which openpyxl's read-only mode does not report.
_MERGED = re.compile(rb'<(?:\w+:)?mergeCell ref="([A-Z]{1,3})(\d{1,7}):([A-Z]{1,3})(\d{1,7})"')
_HIDDEN_ROW = re.compile(rb'<(?:\w+:)?row (?=[^<>]*\bhidden="(?:1|true)")[^<>]*?\br="(\d{1,7})"')
_NO_RESULT = re.compile(
    rb'<c r="([A-Z]{1,3})(\d{1,7})"(?![^<>]*t="str")[^<>]*><f[^<>]*>[^<]*</f>(?:<v ?/>|<v></v>)?</c>'
)
_TABLE_PART = re.compile(rb'Target="([^"<>]*tables/[^"<>]*)"')
_TOTALS_ROW = re.compile(
    rb'<(?:\w+:)?table (?=[^<>]*\btotalsRowCount="1")[^<>]*?\bref="([A-Z]{1,3})\d{1,7}:([A-Z]{1,3})(\d{1,7})"'
)

# openpyxl warns about every feature that it would lose on saving, but this module only reads.
warnings.filterwarnings("ignore", category=UserWarning, module="openpyxl")


class Cell(str):
    """A cell's text with additional spreadsheet metadata.

    `exact` is the unformatted number, and `unit` is the literal text of its number format. `span` is the number of columns that
    the cell is merged across. `is_total` is set on the first cell of a table's totals row.
    """

    is_date: bool
    exact: str
    unit: str
    span: int
    is_total: bool

    def __new__(
        cls,
        text: str,
        is_date: bool = False,
        exact: str = "",
        unit: str = "",
        span: int = 1,
        is_total: bool = False,
    ) -> Self:
        """Create a cell that compares equal to its text."""
        cell = super().__new__(cls, text)
        cell.is_date, cell.exact, cell.unit, cell.span = is_date, exact, unit, span
        cell.is_total = is_total
        return cell


def is_workbook(data: bytes) -> bool:
    """Return whether the file is a ZIP archive, the container format of .xlsx. Raises `LineError` for .xls, encrypted workbooks and PDF."""
    if data.startswith((b"\xd0\xcf\x11\xe0", b"%PDF-")):
        raise unsupported_file()
    return data.startswith(b"PK\x03\x04")


def open_archive(data: bytes, max_unpacked_bytes: int) -> zipfile.ZipFile:
    """Open a workbook's ZIP archive and check its size. Raises `LineError` if it is damaged or too large."""
    with _damage_refused():
        archive = zipfile.ZipFile(io.BytesIO(data))
        check_size(archive, len(data), max_unpacked_bytes)
        return archive


class Workbook:
    """An open workbook. Raises `LineError` if the file is damaged or too large. Use it only in a process with a memory limit.

    `struck_rows` holds each sheet's rows whose filled cells are all struck out, and `hidden_rows` those that
    are hidden or begin with a struck-out cell. Both are filled as the sheet is read.
    """

    def __init__(self, data: bytes, max_unpacked_bytes: int) -> None:
        self._archive = open_archive(data, max_unpacked_bytes)
        self._cells_left = _CELLS_PER_ELEMENT * element_budget(len(data))
        # Limit the total text, because many cells can refer to one long shared string.
        self._characters_left = 2 * max_unpacked_bytes
        with _damage_refused():
            reader: Any = ExcelReader(io.BytesIO(data), read_only=True, data_only=True, keep_links=False)
            reader.read()
            self._paths = {sheet.name: relation.target for sheet, relation in reader.parser.find_sheets()}
            sheets = reader.wb.worksheets
        if len(sheets) > _MAX_SHEETS:
            raise sheet_too_large()
        self._sheets = {sheet.title: sheet for sheet in sheets if sheet.sheet_state == "visible"}
        self.hidden_sheets: list[str] = [sheet.title for sheet in sheets if sheet.sheet_state != "visible"]
        self.hidden_rows: dict[str, set[int]] = {name: set() for name in self._sheets}
        self.struck_rows: dict[str, set[int]] = {name: set() for name in self._sheets}

    @property
    def sheets(self) -> list[str]:
        """The names of the visible sheets."""
        return list(self._sheets)

    def records(self, name: str) -> Iterator[Record]:
        """Yield the non-empty rows of a sheet. The value of a vertically merged cell is repeated in each of its rows."""
        with _damage_refused():
            sheet = self._sheets[name]
            sheet.reset_dimensions()  # Some applications write incorrect sheet dimensions.
            merged, uncalculated = self._special_cells(name)
            totals = self._totals_rows(name)
            # Active vertical merges: maps a column to the merge's last row and its text.
            repeated: dict[int, tuple[int, str]] = {}
            for line, row in enumerate(sheet.iter_rows(), 1):
                if line > _LAST_ROW or len(row) > MAX_SHEET_COLUMNS:
                    raise sheet_too_large()
                cells = [_text(cell) for cell in row]
                self._cells_left -= 1 + len(cells)
                self._characters_left -= sum(map(len, cells))
                if min(self._cells_left, self._characters_left) < 0:
                    raise sheet_too_large()
                strikes = (cell.font.strike for cell, text in zip(row, cells, strict=True) if text.strip())
                if next(strikes, False):
                    (self.struck_rows if all(strikes) else self.hidden_rows)[name].add(line)
                for column in uncalculated.get(line, ()):
                    cells[column] = UNCALCULATED
                repeated = {column: merge for column, merge in repeated.items() if merge[0] >= line}
                for column, (_, text) in repeated.items() if any(cells) else ():
                    cells += [""] * (column + 1 - len(cells))
                    cells[column] = text
                for column, span, last in merged.get(line, ()):
                    if column < len(cells):
                        if span > 1 and not isinstance(cells[column], Cell):
                            cells[column] = Cell(cells[column], span=span)
                        repeated[column] = last, cells[column]
                if any(cells):
                    # A totals row may belong to a small table beside the data.
                    if line in totals and all(at in totals[line] for at, text in enumerate(cells) if text):
                        cells[0] = Cell(cells[0], is_total=True)
                    yield line, cells

    def least_rows(self, name: str) -> int:
        """Return a lower bound on the number of non-empty rows in a sheet, without parsing its XML."""
        with _damage_refused():
            xml = self._archive.read(self._paths[name])
        filled = xml.count(b"</v></c></row>") + xml.count(b"</t></is></c></row>")
        return filled - xml.count(b"<v></v></c></row>") - xml.count(b"<t></t></is></c></row>")

    def _totals_rows(self, name: str) -> dict[int, range]:
        """Return the columns of each Excel table in a sheet that has a totals row, keyed by that row."""
        folder, file = posixpath.split(self._paths[name])
        parts, relations = set(self._archive.namelist()), f"{folder}/_rels/{file}.rels"
        targets = _TABLE_PART.findall(self._archive.read(relations)) if relations in parts else []
        paths = {posixpath.normpath(posixpath.join(folder, path.decode())).lstrip("/") for path in targets}
        return {
            int(row): range(
                column_index_from_string(left.decode()) - 1, column_index_from_string(right.decode())
            )
            for path in sorted(paths & parts)
            for left, right, row in _TOTALS_ROW.findall(self._archive.read(path))
        }

    def _special_cells(self, name: str) -> tuple[dict[int, list[tuple[int, int, int]]], dict[int, list[int]]]:
        """Return two maps keyed by row: the merges that start there as (column, width, last row), and the columns of formulas
        without a result.
        """
        xml = self._archive.read(self._paths[name])
        merged: dict[int, list[tuple[int, int, int]]] = {}
        uncalculated: dict[int, list[int]] = {}
        for left, first, right, last in _MERGED.findall(xml):
            start, end = column_index_from_string(left.decode()) - 1, column_index_from_string(right.decode())
            merged.setdefault(int(first), []).append((start, end - start, int(last)))
        self.hidden_rows[name].update(map(int, _HIDDEN_ROW.findall(xml)))
        for column, row in _NO_RESULT.findall(xml):
            uncalculated.setdefault(int(row), []).append(column_index_from_string(column.decode()) - 1)
        return merged, uncalculated


@contextmanager
def _damage_refused() -> Iterator[None]:
    try:
        yield
    except LineError:
        raise
    except Exception as error:  # openpyxl propagates arbitrary exceptions from its ZIP and XML parsers.
        if _is_out_of_memory(error):
            raise sheet_too_large() from None
        raise unsupported_file() from error


def _is_out_of_memory(error: Exception) -> bool:
    """Return whether an allocation failed. Expat reports that as a parse error, and openpyxl's conversions as a TypeError."""
    if isinstance(error, ParseError):
        return error.code == expat_errors.codes[expat_errors.XML_ERROR_NO_MEMORY]
    return isinstance(error, MemoryError) or isinstance(error.__context__, MemoryError)


def _text(cell: Any) -> str:
    value = cell.value
    if value is None or isinstance(value, str):
        # Undo Excel's escapes for CR and "_".
        return (value or "").replace("_x000D_", "").replace("_x005F_", "_")
    if isinstance(value, datetime) and value.year > _EPOCH_YEAR:
        text = (min(value, datetime.max - _HALF_SECOND) + _HALF_SECOND).isoformat(" ", "seconds")
        shows_time = "h" in cell.number_format.lower()
        return Cell(text if shows_time else text.removesuffix(" 00:00:00"), is_date=True)
    if isinstance(value, datetime | time | timedelta):
        return _clock(value)
    if isinstance(value, bool) or not isinstance(value, int | float):
        return str(value)
    exact, number_format = number_formats.plain(value), cell.number_format or "General"
    if number_format == "General":
        return exact
    return Cell(
        number_formats.shown(value, number_format), exact=exact, unit=number_formats.unit_of(number_format)
    )


def _clock(value: datetime | time | timedelta) -> str:
    if not isinstance(value, timedelta):
        elapsed = timedelta(hours=value.hour, minutes=value.minute, seconds=value.second)
        elapsed += timedelta(microseconds=value.microsecond)
        # Excel stores 24:00 as midnight on day 1, which openpyxl returns as a datetime.
        value = elapsed or timedelta(days=isinstance(value, datetime))
    minutes, seconds = divmod(round(value.total_seconds()), 60)
    return f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}"
