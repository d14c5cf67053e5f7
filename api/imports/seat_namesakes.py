"""Tells apart rows of seats that have one name and differ in an ignored column, such as desk 1 of each wing.

The rows get names such as "1 (East)". An existing seat "1" becomes "1 (East)", and keeps its bookings.
"""

from dataclasses import replace

from deskraft.api.imports.reader.table import Row
from deskraft.wire.names import name_key

_MAX_COLUMNS = 12  # The ignored columns that are tried for a name. The work grows with their square.
_MAX_MARK_CHARACTERS = 60  # The part of the ignored cells that goes into a name.


def renamed_rows(rows: list[Row], seat_ids: list[str]) -> dict[int, Row]:
    """Return the namesakes by line, with names such as "1 (East)". `seat_ids` has the seat that each row names."""
    by_seat: dict[str, list[Row]] = {}
    for row, seat_id in zip(rows, seat_ids, strict=True):
        by_seat.setdefault(seat_id, []).append(row)
    groups = [group for group in by_seat.values() if _differing_columns(group)]
    columns = _telling_columns(groups)
    return {
        row.line: _renamed(row, mark)
        for group in groups
        for row, mark in zip(group, _marks(group, columns), strict=True)
    }


def _differing_columns(group: list[Row]) -> set[int]:
    return {at for row in group for at, _ in row.ignored.items() ^ group[0].ignored.items()}


def _telling_columns(groups: list[list[Row]]) -> list[int]:
    """Return just enough columns to tell each group's rows apart. A wing has fewer values than an asset number, and is preferred."""
    columns = sorted({at for group in groups for at in _differing_columns(group)})[:_MAX_COLUMNS]
    seat_count = _count_seats(groups, columns)
    variety = {at: len({row.ignored.get(at) for group in groups for row in group}) for at in columns}
    for spare in sorted(columns, key=lambda at: (variety[at], at), reverse=True):
        fewer = [at for at in columns if at != spare]
        if _count_seats(groups, fewer) == seat_count:
            columns = fewer
    return columns


def _count_seats(groups: list[list[Row]], columns: list[int]) -> int:
    return sum(len({tuple(map(row.ignored.get, columns)) for row in group}) for group in groups)


def _marks(group: list[Row], columns: list[int]) -> list[str]:
    """Return what each row adds to its name: its cells or, if different cells would read alike, a number."""
    cells = [tuple(row.ignored.get(at, "") for at in columns) for row in group]
    marks = [", ".join(filter(None, texts))[:_MAX_MARK_CHARACTERS] for texts in cells]
    if len(set(map(name_key, marks))) == len(set(cells)):
        return marks
    numbers = {texts: str(number) for number, texts in enumerate(dict.fromkeys(cells), 1)}
    return [numbers[texts] for texts in cells]


def _renamed(row: Row, mark: str) -> Row:
    suffix = f" ({mark})" if mark else ""
    seat = row.get("seat") or row.get("label")
    label = row.get("label") or seat
    return replace(row, cells={**row.cells, "seat": seat + suffix, "label": label + suffix})
