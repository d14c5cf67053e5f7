"""Parses a booking's length, such as 2:30, 2h 30m, 1.5 hours or 90 min."""

import re
from datetime import timedelta

from deskraft.api.imports.reader.errors import shortened
from deskraft.api.imports.reader.table import Row
from deskraft.api.imports.reader.vocabulary import meaning

_UNITS = {"hours": timedelta(hours=1), "minutes": timedelta(minutes=1)}
_CLOCK = re.compile(r"(\d{1,3}):([0-5]\d)(?::([0-5]\d))?(?: ?(?:h|ч|std)\.?)?")
# A number has at most two decimals, because the mark in 1,000 could be a thousands separator.
_PART = re.compile(r"(\d{1,4}(?:[.,]\d\d?)?)(?![.,]?\d) ?([^\W\d]*)\.?,? ?")
_WORD = re.compile(r"[^\W\d_]+")


def duration_of(row: Row) -> timedelta:
    """Return the row's duration. A bare number has the unit that the heading names, or that the user chooses. Raises `LineError`."""
    text = row.get("duration")[:40].lower().removeprefix("pt")  # PT2H30M is the form of ISO 8601.
    if clock := _CLOCK.fullmatch(text):
        return timedelta(hours=int(clock[1]), minutes=int(clock[2]), seconds=int(clock[3] or 0))
    parts = _PART.findall(text)
    is_bare = len(parts) == 1 and not parts[0][1]
    units = [meaning("duration_unit", word) or "" for _, word in parts]
    has_units = bool(units) and all(units)
    has_other_text = bool(_PART.sub("", text))
    if has_other_text or not (is_bare or has_units):
        detail = f"{shortened(row.get('duration'))!r} is not a duration such as 2:30 or 90 min"
        raise row.error("duration", "invalid-duration", detail)
    amounts = [float(number.replace(",", ".")) for number, _ in parts]
    if is_bare:
        units = [_unit_of_column(row)]
    return sum((amount * _UNITS[unit] for amount, unit in zip(amounts, units, strict=True)), timedelta())


def _unit_of_column(row: Row) -> str:
    words = _WORD.findall(row.table.heading("duration"))
    named = {meaning("duration_unit", word) or "" for word in words} - {""}
    unit = named.pop() if len(named) == 1 else row.answer("duration-unit")
    if unit not in _UNITS:
        detail = f"{row.get('duration')} may be hours or minutes: choose the unit of this column"
        raise row.error("duration", "ambiguous-duration", detail).asking("duration-unit", *_UNITS)
    return unit
