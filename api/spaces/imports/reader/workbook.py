"""Reads the sheets of an .xlsx workbook as records of text, with openpyxl. Dates and times come out in ISO 8601."""

from __future__ import annotations

import io
import re
import warnings
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, time, timedelta
from typing import Any

from deskraft.api.spaces.imports.reader.decoding import unsupported_file
from deskraft.api.spaces.imports.reader.delimited import Record
from deskraft.api.spaces.imports.reader.errors import LineError

MAX_UNPACKED_BYTES = 16 * 1024 * 1024  # of a workbook that is imported in one request
MAX_SHEET_COLUMNS = 1024  # of a workbook
UNCALCULATED = "#FORMULA!"  # stands for a formula that was saved without its result

_LAST_ROW = 1_048_576  # Excel's
_EPOCH_YEAR = 1904  # a time of day that is formatted as a date lies in this year or before
_HALF_SECOND = timedelta(milliseconds=500)  # times are fractions of a day, and not exact
# openpyxl's streaming mode reports neither of these.
_MERGED = re.compile(rb'<(?:\w+:)?mergeCell ref="([A-Z]{1,3})(\d{1,7}):[A-Z]{1,3}(\d{1,7})"')
_NO_RESULT = re.compile(
    rb'<c r="([A-Z]{1,3})(\d{1,7})"(?![^<>]*t="str")[^<>]*><f[^<>]*>[^<]*</f>(?:<v ?/>|<v></v>)?</c>'
)

# It warns of every feature that it would lose in saving, which is of no concern here.
warnings.filterwarnings("ignore", category=UserWarning, module="openpyxl")


class DateCell(str):
    """The text of a cell that the workbook stores as a date."""

    __slots__ = ()


def is_workbook(data: bytes) -> bool:
    """Whether a file is a ZIP archive, as workbooks are. Raises `LineError` for .xls, encrypted workbooks and PDF."""
    if data.startswith((b"\xd0\xcf\x11\xe0", b"%PDF-")):
        raise unsupported_file()
    return data.startswith(b"PK\x03\x04")


class Workbook:
    """An open workbook. Raises `LineError` if it is damaged or unpacks to more than `max_unpacked_bytes`."""

    def __init__(self, data: bytes, max_unpacked_bytes: int) -> None:
        from openpyxl.reader.excel import ExcelReader

        with _damage_refused():
            # `zipfile` never unpacks more of a member than its declared size.
            self._archive = zipfile.ZipFile(io.BytesIO(data))
            if sum(each.file_size for each in self._archive.infolist()) > max_unpacked_bytes:
                megabytes = str(max_unpacked_bytes // 2**20)
                detail = f"the workbook unpacks to more than {megabytes} MiB: save the sheet as CSV"
                raise LineError(1, "workbook-too-large", detail, megabytes)
            reader: Any = ExcelReader(io.BytesIO(data), read_only=True, data_only=True, keep_links=False)
            reader.read()
            self._paths = {sheet.name: relation.target for sheet, relation in reader.parser.find_sheets()}
            self._sheets = {
                each.title: each for each in reader.wb.worksheets if each.sheet_state == "visible"
            }

    @property
    def sheets(self) -> list[str]:
        """The names of the visible sheets."""
        return list(self._sheets)

    def records(self, name: str) -> Iterator[Record]:
        """The rows of a sheet. A cell that is merged downwards counts in each of its rows."""
        with _damage_refused():
            sheet = self._sheets[name]
            sheet.reset_dimensions()  # some programs declare them wrongly
            merged, uncalculated = self._special_cells(name)
            repeated: dict[int, tuple[int, str]] = {}  # by column: the last row of the merge, and its text
            for line, row in enumerate(sheet.iter_rows(), 1):
                if line > _LAST_ROW or len(row) > MAX_SHEET_COLUMNS:
                    raise unsupported_file()
                cells = [_text(each) for each in row]
                for column in uncalculated.get(line, ()):
                    cells[column] = UNCALCULATED
                repeated = {column: each for column, each in repeated.items() if each[0] >= line}
                for column, (_, text) in repeated.items() if any(cells) else ():
                    cells += [""] * (column + 1 - len(cells))
                    cells[column] = text
                for column, last in merged.get(line, ()):
                    if column < len(cells):
                        repeated[column] = last, cells[column]
                yield line, cells

    def least_rows(self, name: str) -> int:
        """A lower bound of the rows of a sheet that have a value, without parsing it."""
        with _damage_refused():
            xml = self._archive.read(self._paths[name])
        filled = xml.count(b"</v></c></row>") + xml.count(b"</t></is></c></row>")
        return filled - xml.count(b"<v></v></c></row>") - xml.count(b"<t></t></is></c></row>")

    def _special_cells(self, name: str) -> tuple[dict[int, list[tuple[int, int]]], dict[int, list[int]]]:
        """By row: the column and last row of each merge that begins there, and the columns of formulas without a result."""
        from openpyxl.utils import column_index_from_string

        xml = self._archive.read(self._paths[name])
        merged: dict[int, list[tuple[int, int]]] = {}
        uncalculated: dict[int, list[int]] = {}
        for column, first, last in _MERGED.findall(xml):
            merged.setdefault(int(first), []).append(
                (column_index_from_string(column.decode()) - 1, int(last))
            )
        for column, row in _NO_RESULT.findall(xml):
            uncalculated.setdefault(int(row), []).append(column_index_from_string(column.decode()) - 1)
        return merged, uncalculated


@contextmanager
def _damage_refused() -> Iterator[None]:
    try:
        yield
    except LineError:
        raise
    except Exception as error:  # openpyxl lets through whatever its ZIP and XML parsers raise
        raise unsupported_file() from error


def _text(cell: Any) -> str:
    value = cell.value
    if value is None or isinstance(value, str):
        return (value or "").replace("_x000D_", "").replace("_x005F_", "_")  # Excel's escapes of CR and "_"
    if isinstance(value, datetime) and value.year > _EPOCH_YEAR:
        return DateCell((value + _HALF_SECOND).isoformat(" ", "seconds").removesuffix(" 00:00:00"))
    if isinstance(value, datetime | time | timedelta):
        return _clock(value)
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    zeros = cell.number_format or ""
    return str(value).zfill(0 if zeros.strip("0") else len(zeros))  # desk 007 is the number 7, shown as "000"


def _clock(value: datetime | time | timedelta) -> str:
    if not isinstance(value, timedelta):
        elapsed = timedelta(hours=value.hour, minutes=value.minute, seconds=value.second)
        elapsed += timedelta(microseconds=value.microsecond)
        value = elapsed or timedelta(days=isinstance(value, datetime))  # 24:00 is stored as the first day
    minutes, seconds = divmod(round(value.total_seconds()), 60)
    return f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}"
