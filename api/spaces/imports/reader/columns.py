"""Finds the header among the first lines of a table, and the field that each of its columns fills."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from deskraft.api.spaces.imports.reader.delimited import Candidate
from deskraft.api.spaces.imports.reader.errors import MAX_VALUE_CHARACTERS, LineError, shortened
from deskraft.api.spaces.imports.reader.vocabulary import DATE, FROM, HEADINGS, UNTIL, What, key_of, keys_of

# Of each of these groups of fields, a table needs one.
_NEEDED: Mapping[What, tuple[tuple[str, ...], ...]] = {
    "people": (("login",),),
    "seats": (("seat", "label"),),
    "bookings": (("seat",), ("starts", "date"), ("ends", "end_date", "time")),
    "passes": (("login", "group"), ("amount",)),
    "assignments": (("seat",), ("login",)),
    "closures": (("first",),),
}
# Headings whose meaning depends on the others: if a table has one heading of each of the first lists, the fields prefer the second.
_IN_CONTEXT: Mapping[What, tuple[tuple[tuple[str, ...], Mapping[str, str]], ...]] = {
    "people": (),
    "passes": (),
    "assignments": (),
    "seats": (  # LibreBooking's "Location"
        (("планировщик", "имя"), {"zone": "место"}),
        (("terminplan",), {"zone": "position"}),
    ),
    "bookings": ((("время завершения", "помещение"), {"creator": "создано"}),),  # MRBS's "Created by"
    "closures": (((DATE, FROM, UNTIL), {"opens": FROM, "closes": UNTIL}),),
}
_NUMBER = re.compile(r"#([1-9]\d{0,3})")
_REMARK = re.compile(r"\s*\([^()]*\)\s*$")


class Header(NamedTuple):
    """The header of a table, and the index of each field's column."""

    record: Candidate
    fields: dict[str, int]

    def missing(self, what: What) -> list[str]:
        """The fields that the table needs and lacks."""
        return [group[0] for group in _NEEDED[what] if not any(each in self.fields for each in group)]


def find_header(candidates: Iterable[Candidate], what: What, chosen: Mapping[str, str]) -> Header | None:
    """The first line that has the needed columns, or else the nearest to that; None if all lines are empty.

    `chosen` maps headings, or column numbers such as "#3", to fields; an empty field leaves the column out.
    """
    best: Header | None = None
    best_rank = (False, 0, 0)
    for record in candidates:
        if best is not None and best_rank[0] and best_rank[2] > 1 and record.line > best.record.line:
            break  # only a title such as "Desk" may be outdone by a later line
        width = sum(bool(each.strip()) for each in record.cells)
        # Column numbers would fit any line, and a column that is left out still marks the header.
        named = {
            heading: field for heading, field in chosen.items() if field and not _NUMBER.fullmatch(heading)
        }
        header = Header(record, _fields(record.cells, what, named))
        words = sum(each.strip().replace(" ", "").isalpha() for each in record.cells)
        complete = not header.missing(what)
        rank = (complete, len(header.fields), min(width, 2) if header.fields else words)
        if width and (best is None or (rank[:2] > best_rank[:2] if complete else rank > best_rank)):
            best, best_rank = header, rank
    return None if best is None else Header(best.record, _fields(best.record.cells, what, chosen))


def check_header(header: Header, what: What, chosen: Mapping[str, str]) -> None:
    """Raises `LineError` if a needed column is missing, or `chosen` does not fit the table."""
    line, cells = header.record.line, header.record.cells
    taken: set[str] = set()
    for heading, field in chosen.items():
        if field and field not in HEADINGS[what]:
            detail = (
                f"{shortened(field)!r} is not a field of {what}; the fields are {', '.join(HEADINGS[what])}"
            )
            raise LineError(line, "unknown-field", detail, field)
        if _index(cells, heading) is None:
            raise LineError(line, "column-missing", f"there is no column {shortened(heading)}", heading)
        if field and field in taken:
            raise LineError(line, "field-twice", f"two columns are mapped to {field}", field)
        taken.add(field)
    for field in header.missing(what):
        name = HEADINGS[what][field].partition(",")[0]
        detail = f"there is no column {name}: rename a column, or map one to the field {field}"
        raise LineError(line, "column-missing", detail, name)


def is_from_librebooking(header: Header) -> bool:
    """Whether these are LibreBooking's reservations."""
    return not set(keys_of("reference number, реферальный номер, referenznummer")).isdisjoint(
        _keys(header.record.cells)
    )


def _fields(cells: Sequence[str], what: What, chosen: Mapping[str, str]) -> dict[str, int]:
    fields: dict[str, int] = {}
    keys = _keys(cells)
    preferred = [
        each
        for signs, meanings in _IN_CONTEXT[what]
        if all(not set(keys_of(sign)).isdisjoint(keys) for sign in signs)
        for each in meanings.items()
    ]
    for heading, field in chosen.items():
        if (at := _index(cells, heading)) is not None:
            keys[at] = ""
            if field in HEADINGS[what]:
                fields[field] = at
    free = {key: at for at, key in reversed(list(enumerate(keys))) if key}
    for field, words in (*preferred, *HEADINGS[what].items()):
        key = next((each for each in keys_of(words) if each in free), None)
        if key is not None and field not in fields:
            fields[field] = free.pop(key)
    return fields


def _keys(cells: Sequence[str]) -> list[str]:
    """Without a remark such as "(optional)". One that may name a time zone stays, so that the column is not taken for local time."""
    cut = (each[:MAX_VALUE_CHARACTERS] for each in cells)
    return [key_of(each if re.search(r"\(.*[A-ZА-Я]{3}", each) else _REMARK.sub("", each)) for each in cut]


def _index(cells: Sequence[str], heading: str) -> int | None:
    if number := _NUMBER.fullmatch(heading):
        return int(number[1]) - 1 if int(number[1]) <= len(cells) else None
    wanted = key_of(heading)
    return next((at for at, each in enumerate(cells) if key_of(each[:MAX_VALUE_CHARACTERS]) == wanted), None)
