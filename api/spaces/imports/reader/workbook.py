"""Reads the sheets of an .xlsx workbook as records of text, with openpyxl. Numbers come out as the sheet shows them, dates and times in ISO 8601."""

from __future__ import annotations

import io
import re
import warnings
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, time, timedelta
from typing import Any, Self

from deskraft.api.spaces.imports.reader import number_formats
from deskraft.api.spaces.imports.reader.decoding import unsupported_file
from deskraft.api.spaces.imports.reader.delimited import Record
from deskraft.api.spaces.imports.reader.errors import LineError
from deskraft.api.spaces.imports.reader.workbook_size import check_size, element_budget, sheet_too_large

MAX_UNPACKED_BYTES = 16 * 1024 * 1024  # of a workbook that is imported in one request
MAX_SHEET_COLUMNS = 1024  # of a workbook
UNCALCULATED = "#FORMULA!"  # stands for a formula that was saved without its result

_MAX_SHEETS = 256
_CELLS_PER_ELEMENT = 10  # rows and cells that the file leaves out cost time too
_LAST_ROW = 1_048_576  # Excel's
_EPOCH_YEAR = 1904  # a time of day that is formatted as a date lies in this year or before
_HALF_SECOND = timedelta(milliseconds=500)  # times are fractions of a day, and not exact
# openpyxl's streaming mode reports none of these.
_MERGED = re.compile(rb'<(?:\w+:)?mergeCell ref="([A-Z]{1,3})(\d{1,7}):([A-Z]{1,3})(\d{1,7})"')
_HIDDEN_ROW = re.compile(rb'<(?:\w+:)?row (?=[^<>]*\bhidden="(?:1|true)")[^<>]*?\br="(\d{1,7})"')
_NO_RESULT = re.compile(
    rb'<c r="([A-Z]{1,3})(\d{1,7})"(?![^<>]*t="str")[^<>]*><f[^<>]*>[^<]*</f>(?:<v ?/>|<v></v>)?</c>'
)

# It warns of every feature that it would lose in saving, which is of no concern here.
warnings.filterwarnings("ignore", category=UserWarning, module="openpyxl")


class Cell(str):
    """The text of a cell that is more than text.

    `exact` is a number without its format, and `unit` the words of that format. `span` counts the columns that it is merged across.
    """

    is_date: bool
    exact: str
    unit: str
    span: int

    def __new__(
        cls, text: str, is_date: bool = False, exact: str = "", unit: str = "", span: int = 1
    ) -> Self:
        """A cell that compares equal to its text."""
        cell = super().__new__(cls, text)
        cell.is_date, cell.exact, cell.unit, cell.span = is_date, exact, unit, span
        return cell


def is_workbook(data: bytes) -> bool:
    """Whether a file is a ZIP archive, as workbooks are. Raises `LineError` for .xls, encrypted workbooks and PDF."""
    if data.startswith((b"\xd0\xcf\x11\xe0", b"%PDF-")):
        raise unsupported_file()
    return data.startswith(b"PK\x03\x04")


def open_archive(data: bytes, max_unpacked_bytes: int) -> zipfile.ZipFile:
    """The parts of a workbook. Raises `LineError` if it is damaged or too large."""
    with _damage_refused():
        archive = zipfile.ZipFile(io.BytesIO(data))
        check_size(archive, len(data), max_unpacked_bytes)
        return archive


class Workbook:
    """An open workbook. Raises `LineError` if it is damaged or too large. Use it only in a process with a memory limit.

    `hidden_rows` has the hidden and struck-out rows of each sheet, as far as it has been read.
    """

    def __init__(self, data: bytes, max_unpacked_bytes: int) -> None:
        from openpyxl.reader.excel import ExcelReader

        self._archive = open_archive(data, max_unpacked_bytes)
        self._cells_left = _CELLS_PER_ELEMENT * element_budget(len(data))
        self._characters_left = 2 * max_unpacked_bytes  # many cells may share one long text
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

    @property
    def sheets(self) -> list[str]:
        """The names of the visible sheets."""
        return list(self._sheets)

    def records(self, name: str) -> Iterator[Record]:
        """The rows of a sheet that are not empty. A cell that is merged downwards counts in each of its rows."""
        with _damage_refused():
            sheet = self._sheets[name]
            sheet.reset_dimensions()  # some programs declare them wrongly
            merged, uncalculated = self._special_cells(name)
            repeated: dict[int, tuple[int, str]] = {}  # by column: the last row of the merge, and its text
            for line, row in enumerate(sheet.iter_rows(), 1):
                if line > _LAST_ROW or len(row) > MAX_SHEET_COLUMNS:
                    raise sheet_too_large()
                cells = [_text(each) for each in row]
                self._cells_left -= 1 + len(cells)
                self._characters_left -= sum(map(len, cells))
                if min(self._cells_left, self._characters_left) < 0:
                    raise sheet_too_large()
                if next((cell.font.strike for cell in row if cell.value is not None), False):
                    self.hidden_rows[name].add(line)
                for column in uncalculated.get(line, ()):
                    cells[column] = UNCALCULATED
                repeated = {column: each for column, each in repeated.items() if each[0] >= line}
                for column, (_, text) in repeated.items() if any(cells) else ():
                    cells += [""] * (column + 1 - len(cells))
                    cells[column] = text
                for column, span, last in merged.get(line, ()):
                    if column < len(cells):
                        if span > 1 and not isinstance(cells[column], Cell):
                            cells[column] = Cell(cells[column], span=span)
                        repeated[column] = last, cells[column]
                if any(cells):
                    yield line, cells

    def least_rows(self, name: str) -> int:
        """A lower bound of the rows of a sheet that have a value, without parsing it."""
        with _damage_refused():
            xml = self._archive.read(self._paths[name])
        filled = xml.count(b"</v></c></row>") + xml.count(b"</t></is></c></row>")
        return filled - xml.count(b"<v></v></c></row>") - xml.count(b"<t></t></is></c></row>")

    def _special_cells(self, name: str) -> tuple[dict[int, list[tuple[int, int, int]]], dict[int, list[int]]]:
        """By row: the column, width and last row of each merge that begins there, and the columns of formulas without a result."""
        from openpyxl.utils import column_index_from_string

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
    except MemoryError:
        raise sheet_too_large() from None
    except Exception as error:  # openpyxl lets through whatever its ZIP and XML parsers raise
        raise unsupported_file() from error


def _text(cell: Any) -> str:
    value = cell.value
    if value is None or isinstance(value, str):
        return (value or "").replace("_x000D_", "").replace("_x005F_", "_")  # Excel's escapes of CR and "_"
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
        value = elapsed or timedelta(days=isinstance(value, datetime))  # 24:00 is stored as the first day
    minutes, seconds = divmod(round(value.total_seconds()), 60)
    return f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}"
