"""Reads a file as a table: `Table.scan` detects its date order and layout, and `Table.rows` streams its rows.

Both take time linear in the file size and may run in a thread. An error in one row does not end the stream; `Row.check` raises it later.
"""

import re
import unicodedata
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import partial

from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR
from deskraft.api.core.routing.json_body import INVISIBLE
from deskraft.api.core.spreadsheet import without_guards
from deskraft.api.imports.reader import delimited, times
from deskraft.api.imports.reader.columns import (
    Header,
    check_header,
    date_order_of,
    field_of,
    lasting_name,
    password_columns,
    remark_of,
    rivals_of,
)
from deskraft.api.imports.reader.delimited import Record
from deskraft.api.imports.reader.errors import LineError, shortened, size_advice, too_many_rows
from deskraft.api.imports.reader.layout import Layout
from deskraft.api.imports.reader.omissions import Omissions
from deskraft.api.imports.reader.vocabulary import HEADINGS, What, is_out, meaning
from deskraft.api.imports.reader.workbook import Cell
from deskraft.statemachine.limits import MAX_IMPORTED
from deskraft.wire.problems import ColumnView, LineView, ReadingView

STRUCK_OUT = "struck-out"  # The role of a struck-out row that is to be skipped.
DATE_FIELDS = (
    "starts",
    "ends",
    "date",
    "end_date",
    "first",
    "last",
    "from",
    "until",
    "expires_on",
    "valid_until",
    "left_on",
)
_NUMBER_FIELDS = ("x", "y", "turn", "width", "height", "offset_x", "offset_y", "capacity")
_AMOUNT_FIELDS = ("amount", "desk_days", "room_hours", "desk_hours")
_NAME_FIELDS = ("seat", "label", "zone", "floor", "login")
# A spreadsheet error in these fields does not refuse the row: they hold free text, or a bad cell is only warned of.
_LENIENT_FIELDS = ("note", "description", "reason", "email", "principal_name")
_METADATA = ("id", "created_at", "checked_in")  # Columns that our exports write but imports do not store.
_STRUCK_QUESTION = "struck-rows"
_MASK = "***"  # Stands for a password.
_BREAK = re.compile(r"[\t-\r\x85\u2028\u2029]")
_PADDING = " \xa0\u2007\u2009\u202f\u3000\u200b\u200e\u200f\u202a\u202c\u2060\ufeff\x1a"
_RULING = "\t\r\n`=–—-"
_SPREADSHEET_ERROR = re.compile(r"#(?:N/A|NV|Н/Д|DIV/0!|ДЕЛ/0!|[A-ZА-Я]{3,7}[!?]|#{3,})")
# A date as a spreadsheet stores it. 2958465 is 31.12.9999.
DAY_NUMBER = re.compile(r"(?:\d{5}|2958465)(?:[.,]\d{1,20})?")
# Dates from this year on mean "no end date", which other systems write as 31.12.9999 or similar.
_NEVER_YEAR = 2999


@dataclass(frozen=True)
class Options:
    """User overrides for how a file is read. `columns` maps headings, or column numbers such as "#3", to fields.

    `answers` maps the `question` of an error or warning to one of its `choices`. With `must_be_whole`, a file that
    seems to be cut short is refused.
    """

    columns: Mapping[str, str] = field(default_factory=dict)
    date_order: times.Order | None = None
    encoding: str = ""
    sheet: str = ""
    answers: Mapping[str, str] = field(default_factory=dict)
    must_be_whole: bool = False


@dataclass(frozen=True, slots=True)
class Row:
    """One table row: its first line number, and its cells keyed by field.

    `role` is empty for plain data, "total", "heading" or STRUCK_OUT for a row that is not data, and "unusual"
    or "unclear" for a row that may not be data. `fault` is a warning for "heading" and "unusual" rows, and an
    error otherwise. `metadata` holds the cells that our exports write but imports do not store, keyed by
    heading. In a table of seats, `ignored` holds the filled cells of all ignored columns, keyed by column
    index.
    """

    line: int
    cells: dict[str, str]
    table: Table
    role: str = ""
    fault: LineError | None = None
    metadata: dict[str, str] = field(default_factory=dict)
    ignored: dict[int, str] = field(default_factory=dict)
    # For a booking of a whole day: the first and the end cell under the other hours that its date has had.
    other_hours: Container[tuple[int, int]] = ()

    def check(self) -> None:
        """Raise `LineError` if the row is malformed."""
        if self.fault is not None and self.role in ("", "unclear"):
            raise self.fault

    def get(self, name: str) -> str:
        """Return the cell for a field, or an empty string if the table has no such column."""
        return self.cells.get(name, "")

    def answer(self, question: str) -> str:
        """Return the value of `answers[question]` in the import request, or an empty string if it is not set."""
        return self.table.options.answers.get(question, "")

    def error(self, name: str, code: str, detail: str, value: str | None = None) -> LineError:
        """Build a `LineError` for this row's cell in the field `name`."""
        return LineError(
            self.line, code, detail, self.get(name) if value is None else value, self.table.heading(name)
        )

    def flag(self, name: str) -> bool | None:
        """Parse a yes/no cell. Return None if it is empty. Raises `LineError` for any other value."""
        if not self.get(name):
            return None
        word = meaning("flag", self.get(name))
        if word is None:
            raise self.error(name, "invalid-flag", f"{shortened(self.get(name))!r} is neither yes nor no")
        return word == "yes"

    def when(self, name: str, text: str | None = None) -> tuple[date | None, times.Clock | None]:
        """Parse a cell, or its substring `text`, into a date and a time. Missing parts are None. Raises `LineError`."""
        text = self.get(name) if text is None else text
        if not text:
            return None, None
        written = times.parse(text, self.get("created"))
        if written is None:
            raise self.invalid_time(name)
        if written.usual is None and written.dates and name in self.table.mixed_fields:
            detail = "the column has both date cells and dates as text, so Excel may have swapped day and month in some"
            raise self.error(name, "mixed-dates", detail)
        try:
            day = self.table.date_order.date_of(written)
        except times.AmbiguousDateError:
            detail = f"{text} can be read with the day or the month first: state the date order, or write 2026-12-01"
            raise self.error(name, "ambiguous-date", detail) from None
        if written.dates and day is None:
            raise self.invalid_time(name)
        return day, written.clock

    def day(self, name: str, text: str | None = None) -> date:
        """Parse a cell as a date without a time, between FIRST_YEAR and LAST_YEAR. Raises `LineError`."""
        day, clock = self.when(name, text)
        if day is None or (clock is not None and clock.elapsed) or not FIRST_YEAR <= day.year <= LAST_YEAR:
            quoted = shortened(self.get(name) if text is None else text)
            detail = f"{quoted!r} is not a date from {FIRST_YEAR} to {LAST_YEAR} without a time, such as 2026-12-01"
            raise self.error(name, "invalid-date", detail)
        return day

    def last_day(self, name: str) -> date | None:
        """Parse a cell as an end date, which may have the time 23:59. Return None for an empty cell, a word such as "never", or
        a date such as 31.12.9999.
        """
        if not self.get(name) or meaning("end", self.get(name)):
            return None
        day, clock = self.when(name)
        if day is not None and day.year >= _NEVER_YEAR:
            return None
        is_day_end = (
            day is not None and clock is not None and clock.elapsed >= timedelta(hours=23, minutes=59)
        )
        return self.day(name, str(day) if is_day_end else None)

    def invalid_time(self, name: str) -> LineError:
        """Build the error for a cell whose date or time is missing or invalid."""
        detail = (
            f"{shortened(self.get(name))!r} is not a valid date or time here: write it as 2026-12-01 10:00"
        )
        if not self.get(name):
            detail = "a date or time is missing"
        elif DAY_NUMBER.fullmatch(self.get(name)):
            detail = f"{self.get(name)} is a spreadsheet's day number: format the column as dates"
        return self.error(name, "invalid-time", detail)


@dataclass(repr=False)
class Table:
    """An opened file with a detected header row. Call `scan` before `rows`."""

    what: What
    options: Options
    header: Header
    records: Callable[[], Iterator[Record]]
    encoding: str = ""
    sheet: str = ""
    sheets: Sequence[str] = ()
    row_count: int = 0
    date_order: times.DateOrder = field(default_factory=times.DateOrder)
    mixed_fields: frozenset[str] = frozenset()
    count_sheet_rows: Callable[[], int] | None = None
    warnings: list[LineView] = field(default_factory=list)
    omissions: Omissions = field(default_factory=Omissions)
    hidden_rows: set[int] = field(default_factory=set)
    struck_rows: set[int] = field(default_factory=set)
    packing: LineView | None = None  # The warning about packed rows that could not be split.

    def least_rows(self) -> int:
        """Return a quick row count for use before `scan`. It is exact for CSV, and a lower bound for a workbook."""
        if self.count_sheet_rows is not None:
            return max(0, self.count_sheet_rows() - self.header.record.line)
        return sum(1 for _ in self._data())

    def scan(self, max_rows: int = MAX_IMPORTED) -> None:
        """Validate the header, count the rows and detect the date order. Raises `LineError` for errors that affect the whole file."""
        check_header(self.header, self.what, self.options.columns)
        self.date_order = times.DateOrder(self.options.date_order)
        dated = [name for name in self.header.fields if field_of(name) in DATE_FIELDS]
        as_dates: set[str] = set()
        cached_records: list[Record] = []
        ignored = {at: self._heading_at(at) for at in self._unmapped if at not in self._metadata}
        self.row_count = 0
        rivals = rivals_of(self.header, self.options.columns)
        for line, cells in self._data():
            self.row_count += 1
            if self.row_count > max_rows:
                advice = size_advice(self.what) if max_rows == MAX_IMPORTED else "split it"
                raise too_many_rows(line, max_rows, advice)
            self._layout.learn(line, cells)
            self._check_rivals(rivals, cells)
            if line in self.hidden_rows and line not in self.struck_rows:
                self.omissions.add("hidden-rows", line, next(filter(None, cells)))
            if self.sheet:
                cached_records.append((line, tuple(cells)))
            for at, heading in ignored.items():
                if at < len(cells) and (text := cells[at].strip(_PADDING)):
                    self.omissions.add("column-ignored", line, text, heading)
            for name in dated:
                at = self.header.fields[name]
                text = cells[at] if at < len(cells) else ""
                if isinstance(text, Cell) and text.is_date:
                    as_dates.add(name)
                self._learn(text.strip(_PADDING))
        # Cache the records, because parsing a sheet again would take far longer than the rest of the import.
        if self.sheet:
            self.records = partial(iter, cached_records)
        if self.options.date_order is None:
            self.mixed_fields = frozenset(as_dates)
        self._read_remarks(dated)
        self.warnings += [warning.view() for warning in self._layout.warnings()]

    def refusal(self, error: LineError) -> list[LineView]:
        """Return the lines that report an error of `scan`. Packed rows are named too, as its likely cause."""
        return [error.view(), self.packing] if self.packing else [error.view()]

    def add_title(self, line: int, text: str) -> None:
        """Record a line above the header as ignored content and as a possible floor name."""
        text = tidy(text).strip(_PADDING + _RULING + delimited.DELIMITERS + '"')
        if text and text != "sep":
            self._layout.learn_title(text)
            self.omissions.add("title-ignored", line, text)

    def rows(self) -> Iterator[Row]:
        """Yield the rows from the start of the table. Can be called more than once."""
        sections = {"floor": self._layout.title_floor}
        above = dict.fromkeys(self._layout.inherited_fields(), "")
        for line, record in self._data():
            row = self._row(line, record)
            if row.role == "heading" and row.fault is not None:
                name = row.fault.choices[0]
                text = tidy(row.fault.value).rstrip(":")
                if name in ("floor", "zone"):
                    sections = {"floor": sections["floor"], name: text}
                elif self.what == "people":
                    is_of_leavers = is_out(status := text.rpartition(":")[2])
                    sections = (
                        {"status": status} if is_of_leavers else {"team": text if name == "team" else ""}
                    )
            elif row.role != "total":
                above = {name: row.get(name) or text for name, text in above.items()}
                inherited = (*above.items(), *sections.items())
                row.cells.update({name: text for name, text in inherited if text and not row.get(name)})
            yield row

    def heading(self, name: str) -> str:
        """Return the file's heading for a field's column, or an empty string if the field has no column."""
        at = self.header.fields.get(name)
        return "" if at is None else self._heading_at(at)

    def reading(self) -> ReadingView:
        """Return how the file was interpreted: its format, encoding, sheet, date order and column mapping. Works even if `scan` failed."""
        record = self.header.record
        fields = {at: field_of(name) for name, at in self.header.fields.items()}
        columns = [
            ColumnView(at + 1, shortened(tidy(heading)), fields.get(at, ""))
            for at, heading in enumerate(record.cells)
            if heading.strip() or at in fields or at in self._filled
        ]
        return ReadingView(
            "xlsx" if self.sheet else "csv", self.encoding, record.delimiter, self.sheet, list(self.sheets), record.line,
            self.date_order.name, columns, list(HEADINGS[self.what]),
        )  # fmt: skip

    def __post_init__(self) -> None:
        if self.packing:
            self.warnings.append(self.packing)
        self._layout = Layout(self.what, self.header, self.options.answers)
        self._unnamed = [at for at, heading in enumerate(self.header.record.cells) if not heading.strip()]
        self._filled: set[int] = set()  # Indexes of the columns that have no heading but contain data.
        headings = self.header.record.cells
        mapped = set(self.header.fields.values())
        self._unmapped = [at for at in range(len(headings)) if at not in mapped]
        self._passwords = password_columns(self.header)
        self._metadata = {at: headings[at] for at in self._unmapped if headings[at] in _METADATA}
        if len(set(self._metadata.values())) < len(self._metadata):
            self._metadata = {}

    def _heading_at(self, at: int) -> str:
        return shortened(tidy(self.header.record.cells[at])) or f"#{at + 1}"

    def _data(self) -> Iterator[Record]:
        """Yield the data records, skipping empty lines, separator lines and repeated headers."""
        heading = list(self.header.record.cells)
        for line, cells in self.records():
            if "".join(cells).strip(_PADDING + _RULING) and list(cells) != heading:
                self._filled.update(at for at in self._unnamed if at < len(cells) and cells[at].strip())
                yield line, self._without_passwords(cells)

    def _without_passwords(self, cells: Sequence[str]) -> Sequence[str]:
        """Mask the passwords, so that no message can quote one. In a row with extra cells, they may have moved to the right."""
        if not self._passwords:
            return cells
        width = len(self.header.record.cells)
        shift = len(cells) - width if "".join(cells[width:]).strip() else 0
        masked = {at + offset for at in self._passwords for offset in range(shift + 1)}
        return [_MASK if at in masked and cell.strip() else cell for at, cell in enumerate(cells)]

    def _check_rivals(self, rivals: dict[str, list[int]], record: Sequence[str]) -> None:
        for name, others in rivals.items():
            own = self.header.fields[name]
            if any(
                record[at].strip() not in ("", record[own].strip()) for at in others if own < at < len(record)
            ):
                heading = self.heading(name)
                detail = f"several columns have the heading {heading}: choose one"
                error = LineError(self.header.record.line, "ambiguous-heading", detail, heading)
                # The answers about a staff list are saved, and must survive a new column.
                names = (
                    lasting_name(self.header.record.cells, at) if self.what == "people" else f"#{at + 1}"
                    for at in (own, *others)
                )
                raise error.asking(f"column-{name}", *names)

    def _read_remarks(self, dated: list[str]) -> None:
        """Apply the date order from headings such as "From (dd/mm/yyyy)", and warn about other parenthesised remarks. In an
        amount or duration column, the remark is the unit.
        """
        for name, at in self.header.fields.items():
            heading = self.header.record.cells[at]
            for order in times.ORDERS:
                if name in dated and order == date_order_of(heading):
                    self.date_order.assume(order)
            if (remark := remark_of(heading)) and name not in (*_AMOUNT_FIELDS, "duration"):
                detail = f"the column is read as {name}; the remark {remark!r} has no effect"
                self.warnings.append(
                    LineView(
                        self.header.record.line,
                        "remark-ignored",
                        detail,
                        shortened(remark),
                        self.heading(name),
                    )
                )

    def _learn(self, text: str) -> None:
        whole = times.parse(text)
        for written in [whole] if whole else map(times.parse, times.split_range(text) or ()):
            if written is not None:
                self.date_order.learn(written)

    def _row(self, line: int, record: Sequence[str]) -> Row:
        cells = {
            name: _text_of(name, record[at]) for name, at in self.header.fields.items() if at < len(record)
        }
        if not self.sheet:
            cells = {name: without_guards(text).strip(_PADDING) for name, text in cells.items()}
        role, remark = self._layout.classify(line, record)
        is_data = role not in ("total", "heading")
        if is_data and line in self.struck_rows and self.options.answers.get(_STRUCK_QUESTION) != "data":
            role, remark = self._struck_out(line, cells)
        elif is_data and (fault := self._fault(line, record, cells)):
            role = ""
            remark = fault
        metadata = {
            name: record[at] for at, name in self._metadata.items() if at < len(record) and record[at]
        }
        return Row(line, cells, self, role, remark, metadata, self._ignored_cells(record))

    def _struck_out(self, line: int, cells: dict[str, str]) -> tuple[str, LineError | None]:
        """Return the role of a struck-out row, and its question unless that is answered."""
        if self.options.answers.get(_STRUCK_QUESTION) == "skip":
            return STRUCK_OUT, None
        text = " | ".join(filter(None, cells.values()))
        detail = f"{shortened(text)!r} is struck out: say whether to skip all such rows"
        return "unclear", LineError(line, "struck-row", detail, text).asking(_STRUCK_QUESTION, "skip", "data")

    def _ignored_cells(self, record: Sequence[str]) -> dict[int, str]:
        if self.what != "seats":
            return {}
        texts = {at: tidy(record[at]) for at in self._unmapped if at < len(record)}
        return {at: text for at, text in texts.items() if text}

    def _fault(self, line: int, record: Sequence[str], cells: dict[str, str]) -> LineError | None:
        width = len(self.header.record.cells)
        for at, text in enumerate(record[width:], width + 1):
            if text.strip():
                detail = f"{shortened(text)!r} is beyond the last heading: add a heading, or quote the cell that it belongs to"
                if self.packing:  # A refusal has no warnings, so the error must name this cause.
                    detail += f"; {self.packing.detail}"
                return LineError(line, "extra-cell", detail, text, f"#{at}")
        for name, text in cells.items():
            if INVISIBLE.search(text):
                detail = "the cell contains control characters or bidirectional overrides"
                return LineError(line, "invisible", detail, "", self.heading(name))
            cell = record[self.header.fields[name]]
            if name in _NAME_FIELDS and isinstance(cell, Cell) and cell.is_date:
                detail = f"the spreadsheet has turned this name into the date {text}: format the column as text, and type it again"
                return LineError(line, "date-as-name", detail, text, self.heading(name))
            if text.startswith("#") and name not in _LENIENT_FIELDS and _SPREADSHEET_ERROR.fullmatch(text):
                detail = f"the cell has the spreadsheet error {shortened(text)} instead of a value"
                return LineError(line, "cell-error", detail, text, self.heading(name))
        return None


def tidy(text: str) -> str:
    """Normalise a cell's text: join its lines, apply Unicode NFC and strip surrounding whitespace. Inner spaces are kept."""
    if _BREAK.search(text):
        text = " ".join(filter(None, (part.strip() for part in _BREAK.split(text))))
    return unicodedata.normalize("NFC", str(text)).strip(_PADDING)


def _text_of(name: str, cell: str) -> str:
    """Return a cell's text for a field. Numeric fields use the exact value instead of the rounded display value, and amounts
    keep the unit from the cell's number format.
    """
    if isinstance(cell, Cell) and cell.exact and name in (*_NUMBER_FIELDS, *_AMOUNT_FIELDS):
        return tidy(f"{cell.exact} {cell.unit}") if name in _AMOUNT_FIELDS else cell.exact
    return tidy(cell)
