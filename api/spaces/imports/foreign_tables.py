"""Parses imported CSV into rows with canonical column names. Pure; errors carry their line number.

Besides Deskraft's own tables (`exports.py`), those are understood that two other systems export in English. Their columns are, in the
versions that were read:

- LibreBooking: `tpl/Admin/Users/users_csv.tpl`, `Resources/resources_csv.tpl`, `Reservations/reservations_csv.tpl`, with the headings and
  forms of dates of `lang/en_us.php` and `en_gb.php`. American dates have no year there: it follows from the weekday and from "Created".
- MRBS: the report of `web/report.php`, with the headings of `web/lang/lang.en`. Dates are written out, as "09:00 - Monday 14 December 2026".

Unknown columns are ignored: other systems export many that Deskraft does not use.
"""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Mapping
from datetime import date, datetime, time
from typing import Literal, NamedTuple

from dateutil import parser

from deskraft.api.core.json_body import INVISIBLE
from deskraft.api.core.spreadsheet import DANGEROUS
from deskraft.statemachine.limits import MAX_IMPORTED

What = Literal["people", "seats", "bookings", "closures"]

# Our name of a column, and what others call it, in lower case. The first that a table has counts.
COLUMNS: Mapping[What, Mapping[str, tuple[str, ...]]] = {
    "people": {"login": ("login", "username"), "groups": ("groups",)},
    "seats": {
        "space": ("space_id", "space", "schedule", "area"),
        "seat": ("seat_id", "seat", "name", "room", "resource"),
        "label": ("label",),
        "zone": ("zone", "location"),
        "attributes": ("attributes",),
        "x": ("x",),
        "y": ("y",),
        "retired": ("retired",),
        "floor": ("floor",),
        "turn": ("turn",),
        "fields": ("fields",),
    },
    "bookings": {
        "space": ("space_id", "space", "schedule", "area"),
        "seat": ("seat_id", "seat", "resource", "room"),
        "starts": ("starts_at", "begin", "start time"),
        "ends": ("ends_at", "end", "end time"),
        "status": ("status",),
        "login": ("login",),
        "guest": ("guest",),
        "who": ("user", "created by"),  # a login or a name, as it comes
        "note": ("note", "title", "brief description"),
        "more": ("description", "full description"),
        "created": ("created",),
    },
    "closures": {
        "space": ("space_id", "space"),
        "first": ("first", "date"),
        "last": ("last",),
        "opens": ("opens",),
        "closes": ("closes",),
        "reason": ("reason", "name"),
    },
}
NEEDED: Mapping[What, tuple[str, ...]] = {
    "people": ("login",),
    "seats": ("seat",),
    "bookings": ("seat", "starts", "ends"),
    "closures": ("first",),
}
MAX_VALUE_CHARACTERS = 100  # of a cell quoted in an error
_DELIMITERS = ",;\t"
_WEEKDAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
_YEARS_AHEAD = 6  # in which a date falls on each weekday at least once but for the 29th of February
_AMERICAN = re.compile(r"[A-Z][a-z]{2}, (\d{1,2})/(\d{1,2}) (\d{1,2}):(\d\d) ([AP])M")
_HEADING_LINES = 10  # in which the names of the columns are looked for
_MONTHS = 12
_DATE_COLUMNS = ("starts", "ends", "first", "last")
_DATE = re.compile(r"(\d{4}|\d\d?)([./-])(\d\d?)\2(\d{4}|\d\d?)(?:,? (.+))?")
_CLOCK = re.compile(r"(\d\d?):(\d\d)(?::00)?(?: ?([AaPp])[Mm])?")
_CREATED = re.compile(r"(\d\d?)/(\d\d?)/(\d{4}) ")
_YEAR = re.compile(r"\b\d{4}\b")
_MONTH = re.compile(r"(?i)\b(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)")


class Row(NamedTuple):
    """One row: the line on which it begins, and its cells by our names. A cell that the table does not have is empty."""

    line: int
    cells: dict[str, str]

    def get(self, name: str) -> str:
        """One cell."""
        return self.cells.get(name, "")


class LineError(ValueError):
    """An error in one line; `code` is for programs, `value` is the invalid or missing value."""

    def __init__(self, line: int, code: str, detail: str, value: str = "") -> None:
        super().__init__(detail)
        self.value = value[:MAX_VALUE_CHARACTERS]
        self.line = line
        self.code = code
        self.detail = detail


def read_table(text: str, what: What) -> list[Row]:
    """The rows of a table. Raises `LineError` if it is malformed or has too many."""
    lines = io.StringIO(text.removeprefix("\ufeff"), newline="").readlines()
    above, delimiter, heading = _heading(lines, what)
    names = _places(heading, what)
    reader = csv.reader(lines[above:], delimiter=delimiter, strict=True, skipinitialspace=True)
    rows: list[Row] = []
    line = above + 1
    try:
        for cells in reader:
            if any(map(str.strip, cells)):
                found = {name: _cell(cells[at]) for name, at in names.items() if at < len(cells)}
                rows.append(_checked(Row(line, found)))
            line = above + reader.line_num + 1
            if len(rows) > MAX_IMPORTED:
                raise LineError(
                    line - 1, "too-many-rows", f"a table may have {MAX_IMPORTED} rows", str(MAX_IMPORTED)
                )
    except csv.Error as error:
        raise LineError(line, "broken-csv", str(error)) from None
    # LibreBooking, known by this column, writes such dates in British English only.
    _normalise_times(rows, day_first="Reference Number" in heading)
    return rows


def _heading(lines: list[str], what: What) -> tuple[int, str, list[str]]:
    """The header's line number, delimiter and column names. A title or Excel's `sep=;` may precede it."""
    nearest = (1, NEEDED[what])  # the line that lacks the fewest columns, and these
    for number, line in enumerate(lines[:_HEADING_LINES], 1):
        delimiter = max(_DELIMITERS, key=line.count)
        # By itself and not strictly: LibreBooking forgets the last quote.
        heading = next(
            csv.reader([line[: csv.field_size_limit()]], delimiter=delimiter, skipinitialspace=True)
        )
        found = _places(heading, what)
        missing = tuple(name for name in NEEDED[what] if name not in found)
        if not missing:
            return number, delimiter, heading
        if len(missing) < len(nearest[1]):
            nearest = number, missing
    column = COLUMNS[what][nearest[1][0]][0]
    raise LineError(nearest[0], "column-missing", f"there is no column {column}", column)


def _places(heading: list[str], what: What) -> dict[str, int]:
    """The indexes of the wanted columns."""
    known = {_column_key(name): at for at, name in reversed(list(enumerate(heading)))}
    return {
        name: known[called]
        for name, aliases in COLUMNS[what].items()
        for called in [next((each for each in map(_column_key, aliases) if each in known), None)]
        if called is not None
    }


def _column_key(name: str) -> str:
    return re.sub(r"[\s_-]", "", name).casefold()


def _normalise_times(rows: list[Row], *, day_first: bool) -> None:
    """Rewrite in ISO 8601 the dates and times that a spreadsheet has saved in the form of its locale. Raises `LineError`.

    With dots the day comes first. With slashes the table has to show it, by a day after the 12th, unless `day_first` is known.
    """
    dates = [
        (row, name, found)
        for row in rows
        for name in _DATE_COLUMNS
        if (found := _DATE.fullmatch(row.get(name)))
    ]
    slashed = [found for _, _, found in dates if found[2] != "." and len(found[1]) <= 2]
    day_first = day_first or any(int(found[1]) > _MONTHS for found in slashed)
    month_first = any(int(found[3]) > _MONTHS for found in slashed)
    for row, name, found in dates:
        day, month, year = int(found[1]), int(found[3]), int(found[4])
        if len(found[1]) > 2:
            day, year = year, day
        elif found[2] != "." and day != month:
            if day_first == month_first:
                detail = f"{found[0]} can be read with the day or the month first: write dates as 2026-12-01"
                raise LineError(row.line, "ambiguous-date", detail, found[0])
            if month_first:
                day, month = month, day
        if len(found[1]) <= 2 and len(found[4]) == 2:
            year += 2000
        text = f"{year:04}-{month:02}-{day:02} {_clock(found[5] or '00:00')}"
        row.cells[name] = text.removesuffix(" 00:00")
    for row in rows:
        row.cells.update({name: _clock(row.get(name)) for name in ("opens", "closes") if row.get(name)})


def _clock(text: str) -> str:
    """A time such as 9:00, 09:00:00 or 9:00 AM as 09:00; anything else as it is."""
    found = _CLOCK.fullmatch(text)
    if found is None:
        return text
    hour = int(found[1])
    if found[3]:
        hour = hour % 12 + 12 * (found[3] in "Pp")
    return f"{hour:02}:{found[2]}"


def _cell(text: str) -> str:
    """Without line breaks, and without the apostrophe that keeps spreadsheets from running it."""
    text = " ".join(text.split())
    return text[1:] if text.startswith("'") and text[1:].startswith(DANGEROUS) else text


def _checked(row: Row) -> Row:
    for text in row.cells.values():
        if INVISIBLE.search(text):
            raise LineError(row.line, "invisible", "there are control characters or bidirectional overrides")
    return row


def moment_of(text: str, created: str = "") -> datetime | None:
    """An instant with an offset, or a local time without one, in any of the forms above; None when it is none of them."""
    try:
        return datetime.fromisoformat(text)
    except ValueError:
        pass
    try:
        if found := _AMERICAN.fullmatch(text):
            month, day, hour, minute = map(int, found.groups()[:4])
            at = time(hour % 12 + 12 * (found[5] == "P"), minute)
            on = _day_after(text[:3], month, day, created)
            return None if on is None else datetime.combine(on, at)
        if _YEAR.search(text) and _MONTH.search(text):
            # A dash behind a time would begin an offset.
            found_in_words: datetime = parser.parse(text.replace(" - ", " "), fuzzy=True, ignoretz=True)
            return found_in_words
    except (ValueError, OverflowError):
        pass
    return None


def _day_after(weekday: str, month: int, day: int, created: str) -> date | None:
    """The first such day since a booking was made: nobody books the past."""
    found = _CREATED.match(created)
    if found is None:
        return None
    since = date(int(found[3]), int(found[1]), int(found[2]))
    for year in range(since.year, since.year + _YEARS_AHEAD + 1):
        try:
            on = date(year, month, day)
        except ValueError:  # no 29th of February in that year
            continue
        if on >= since and _WEEKDAYS[on.weekday()] == weekday:
            return on
    return None
