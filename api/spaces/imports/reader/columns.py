"""Finds the header among the first lines of a table, and the field that each of its columns fills."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from deskraft.api.spaces.imports.reader.delimited import Candidate
from deskraft.api.spaces.imports.reader.errors import MAX_VALUE_CHARACTERS, LineError, shortened
from deskraft.api.spaces.imports.reader.vocabulary import (
    DATE,
    FROM,
    HEADINGS,
    UNTIL,
    What,
    key_of,
    keys_of,
    meaning,
)

# Of each of these groups of fields, a table needs one.
_NEEDED: Mapping[What, tuple[tuple[str, ...], ...]] = {
    "people": (("login", "email"),),
    "seats": (("seat", "label"),),
    "bookings": (("seat",), ("starts", "date")),
    "passes": (("login", "group"), ("amount", "desk_days", "room_hours")),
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
_REMARK = re.compile(r"\s*\(([^()]*)\)\s*$")
_PATTERN = re.compile(r"(?:dd?|mm?|yy|yyyy|tt|jj|jjjj|hh?|ss|дд|мм|гг|гггг|чч|[\s./:-])+", re.IGNORECASE)
_HARMLESS = re.compile(r"(?:не)?обязательно|optional|required|pflicht(?:feld)?|[se]|ы|", re.IGNORECASE)
_PATTERN_LETTERS = str.maketrans("tдмjг", "ddmyy")
_BALANCE_WORDS = (
    "balance, amount, left, remaining, passes, pass, in, of, room, meeting, desk, остаток, количество, осталось, в, переговорных, "
    "guthaben, anzahl, rest"
)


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


def remark_of(heading: str) -> str:
    """What a heading adds in brackets, unless that is a pattern such as "dd.mm.yyyy" or a word such as "optional"."""
    match = _REMARK.search(heading[:MAX_VALUE_CHARACTERS])
    return "" if match is None or _HARMLESS.fullmatch(match[1]) or _PATTERN.fullmatch(match[1]) else match[1]


def date_order_of(heading: str) -> str:
    """The order that a heading states, as "dmy" for "From (dd/mm/yyyy)"; empty if it has no pattern."""
    match = _REMARK.search(heading[:MAX_VALUE_CHARACTERS])
    letters = match[1].lower().translate(_PATTERN_LETTERS) if match and _PATTERN.fullmatch(match[1]) else ""
    return "".join(dict.fromkeys(re.findall("[dmy]", letters)))


def rivals_of(header: Header, chosen: Mapping[str, str]) -> dict[str, list[int]]:
    """For each field that `chosen` leaves open: the unused columns that have the same heading as its own."""
    keys = _keys(header.record.cells)
    taken = {*header.fields.values(), *(_index(header.record.cells, heading) for heading in chosen)}
    return {
        field: rivals
        for field, own in header.fields.items()
        if field not in chosen.values()
        and (rivals := [at for at, key in enumerate(keys) if key == keys[own] and at not in taken])
    }


def _fields(cells: Sequence[str], what: What, chosen: Mapping[str, str]) -> dict[str, int]:
    fields: dict[str, int] = {}
    keys = _keys(cells)
    if what == "passes":
        keys = [_balance_key(heading) or key for heading, key in zip(cells, keys, strict=True)]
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
    return [
        key_of(text if re.search("[A-ZА-Я]{3}", remark_of(text)) else _REMARK.sub("", text)) for text in cut
    ]


def _balance_key(heading: str) -> str:
    """The field of a heading that names a unit, such as "Balance (hours)" or "Days left"; empty for any other."""
    words = [
        word
        for word in re.findall(r"[^\W_]+", heading[:MAX_VALUE_CHARACTERS])
        if key_of(word) not in keys_of(_BALANCE_WORDS)
    ]
    unit = (
        meaning("pass_unit", words[0]) if len(words) == 1 and key_of(heading) not in keys_of(DATE) else None
    )
    return {"day": "deskdays", "room_hour": "roomhours"}.get(unit or "", "")


def _index(cells: Sequence[str], heading: str) -> int | None:
    if number := _NUMBER.fullmatch(heading):
        return int(number[1]) - 1 if int(number[1]) <= len(cells) else None
    wanted = key_of(heading)
    return next((at for at, each in enumerate(cells) if key_of(each[:MAX_VALUE_CHARACTERS]) == wanted), None)
