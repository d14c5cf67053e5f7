"""Decides from a staff list's status and leaving date columns whether a person has left, and recognises the
rows that are not staff.

A status such as "suspended" only blocks the account; "left" also ends the membership. An unknown status is
asked about.
"""

import re
from collections.abc import Callable, Iterable
from datetime import date
from typing import Literal, NamedTuple

from deskraft.api.core.local_time import LAST_YEAR
from deskraft.api.imports.reader import times
from deskraft.api.imports.reader.columns import LEAVING_FIELDS, field_of
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.table import DAY_NUMBER, Row
from deskraft.api.imports.reader.vocabulary import key_of, meaning

_NO_DATE_BEFORE = date(1971, 1, 1)  # Other systems write 1900-01-01 or 1970-01-01 for "no date".
_EMPTY_DATES = ("00000000", "01010001", "00010101")
# What one cell says. A date is a last day that has not ended, or that an administrator has overruled.
_Reading = Literal["left", "suspended", "stays"] | date
_WORDS: dict[str, _Reading] = {
    "left": "left",
    "suspended": "suspended",
    "stays": "stays",
    "no": "suspended",
    "yes": "stays",
}
# Searched in the key of a heading, which has no spaces.
_EMPLOYMENT_HEADING = re.compile("terminat|left|leaver|employed|current|working|увол|работа|действующ")
# Bits of Active Directory's `userAccountControl`, from Microsoft's schema reference.
_DISABLED = 0x2
_TRUST_ACCOUNTS = 0x800 | 0x1000 | 0x2000


class Standing(NamedTuple):
    """What a row says of its person. None means that the list has no column for it."""

    is_out: bool | None = None  # The person has left or is suspended, so the account is blocked.
    has_ended: bool = False  # The person has left.
    last_day: int | None = None  # The ordinal of a date among the readings; 0 for no such date.


def outsider_kind(row: Row) -> str:
    """Return "guest" or "system" if the export marks the row as a guest or a system account, or else ""."""
    if any("#EXT#" in row.get(name).upper() for name in ("principal_name", "login", "email")):
        return "guest"
    is_trust_account = (_control_bits(row, "account_control") or 0) & _TRUST_ACCOUNTS
    if is_trust_account or meaning("flag", row.get("system_account")) == "yes":
        return "system"
    return meaning("outsider", row.get("account_type")) or meaning("outsider", row.get("status")) or ""


def _control_bits(row: Row, name: str) -> int | None:
    text = row.get(name).removesuffix(".0")
    is_number = text.isdecimal() and len(text) <= 10
    if is_number and field_of(name) == "account_control":
        return int(text)
    return None


def standing_of(row: Row, today: date, overruled_day: Callable[[], int]) -> Standing:
    """Return what the columns and the section's heading say of the person. Raises `LineError`.

    `overruled_day` returns the past date that does not end this person's membership, or 0.
    """
    names = [name for name in row.table.header.fields | row.cells if field_of(name) in LEAVING_FIELDS]
    if not names:
        return Standing()
    readings: list[_Reading] = []
    doubts = []
    for name in names:
        try:
            readings.append(_read(row, name, today, overruled_day))
        except LineError as doubt:  # Another column may settle the matter.
            doubts.append(doubt)
    if "left" in readings:
        return Standing(is_out=True, has_ended=True)
    if doubts and "suspended" not in readings:
        raise doubts[0]
    days = [reading.toordinal() for reading in readings if isinstance(reading, date)]
    has_date_column = not doubts and any(_may_hold_last_day(row, name) for name in names)
    return Standing("suspended" in readings, last_day=min(days, default=0 if has_date_column else None))


def _is_about_access(row: Row, name: str) -> bool:
    """Return whether a column is about the account, such as "Disabled", and not about the employment."""
    is_flag = field_of(name) in ("blocked", "active", "account_control")
    return is_flag and not _EMPLOYMENT_HEADING.search(key_of(row.table.heading(name)))


def _may_hold_last_day(row: Row, name: str) -> bool:
    return field_of(name) in ("blocked", "left_on") and not _is_about_access(row, name)


def _read(row: Row, name: str, today: date, overruled_day: Callable[[], int]) -> _Reading:
    text = row.get(name)
    field = field_of(name)
    is_about_leaving = field in ("blocked", "left_on")
    out: _Reading = "suspended" if _is_about_access(row, name) else "left"
    column = key_of(row.table.heading(name))[:16]
    question = f"left-{column}-{key_of(text[:100])}"[:50]
    if row.answer(question) in ("left", "stays"):
        return out if row.answer(question) == "left" else "stays"
    if (bits := _control_bits(row, name)) is not None:
        return "suspended" if bits & _DISABLED else "stays"
    if field != "status" and (flag := meaning("flag", text)):
        return out if (flag == "yes") == is_about_leaving else "stays"
    # An empty cell of an "Active" column may be a box without a tick. 1C writes an empty date as ". .".
    is_empty = not text.strip(". ") and field != "active"
    is_placeholder = meaning("blank", text) and (is_about_leaving or not meaning("flag", text))
    if is_empty or is_placeholder:
        return "stays"
    if word := meaning("employment", text) or meaning("usable", text):
        return _WORDS[word]
    if meaning("outsider", text):
        return "stays"
    if is_about_leaving and (meaning("end", text) or key_of(text[:100]).startswith(_EMPTY_DATES)):
        return "stays"
    if is_about_leaving and DAY_NUMBER.fullmatch(text):
        raise row.invalid_time(name)
    detail = f"does {repr(shortened(text)) if text else 'an empty cell'} mean that the person has left?"
    if is_about_leaving and (written := times.parse(text)) and written.dates:
        readings = written.dates.values()
        if not any(day >= _NO_DATE_BEFORE and day.year <= LAST_YEAR for day in readings):
            return "stays"
        # A past date becomes today, so its order of day and month is not needed.
        if not all(day < today for day in readings):
            if out == "suspended" and all(day >= today for day in readings):
                return "stays"
            if (day := row.when(name)[0] or today) >= today:
                return day if out == "left" else "stays"
        if out == "left" and (overruled := overruled_day()) and _may_be(row, name, readings, overruled):
            return date.fromordinal(overruled)
        # A person who was hired again, or whose contract was extended, keeps the old date.
        is_active = "yes" in (meaning("usable", row.get("status")), meaning("flag", row.get("active")))
        question = f"left-{column}-but-active"
        if not is_active or row.answer(question) in ("left", "stays"):
            return "stays" if is_active and row.answer(question) == "stays" else out
        detail = "the date is past, but the person is marked as active: have such people left?"
    raise row.error(name, "ambiguous-leaver", detail).asking(question, "left", "stays")


def _may_be(row: Row, name: str, readings: Iterable[date], day: int) -> bool:
    """Return whether a cell has this date: in the file's order of day and month or, if that is unclear, in
    any.
    """
    try:
        return row.when(name)[0] == date.fromordinal(day)
    except LineError:
        return date.fromordinal(day) in readings
