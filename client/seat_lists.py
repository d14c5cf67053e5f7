"""Parses typed lists of seat names, such as `Desk 1-36, Phone booth`. The web app implements the same grammar in `seat_list.js`."""

import re

MAX_SEATS = 1_000
MAX_NAME_CHARACTERS = 100

_ITEM = re.compile(r'\s*(?:"([^"\n]*)"|«([^»\n]*)»|“([^”\n]*)”)[^\S\n]*(?=[,，、،\n]|$)|([^,，、،\n]+)')
_DASH = r" ?(?:[-‐‑‒–—−…]|\.{2,3}) ?"
_RANGE = re.compile(rf"(.*?)(?<!\d)(\d+)(\D*?){_DASH}(?:\1)?(\d+)(\D*)", re.IGNORECASE)
_TWO_ENDS = re.compile(rf"\d{_DASH}\D*\d+$")


def seat_names(text: str) -> list[str]:
    """Return the seat names in a list separated by commas or newlines. `Desk 1-Desk 3` and `Desk 1-3` are ranges, and `A01-A12`
    keeps its leading zeros.

    A name in quotes is taken literally. Raises ValueError with a message for the user.
    """
    names: list[str] = []
    for item in _ITEM.finditer(text):
        part = " ".join(item[item.lastindex or 0].split())
        if len(part) > 2 * MAX_NAME_CHARACTERS + 3:
            raise ValueError(f"a name has more than {MAX_NAME_CHARACTERS} characters: {part[:30]}…")
        if part:
            names += [part] if item[4] is None else _expanded(part)
        if len(names) > MAX_SEATS:
            raise ValueError(f"the list has more than {MAX_SEATS} seats")
    return names


def _expanded(part: str) -> list[str]:
    match = _RANGE.fullmatch(part)
    if match is None and not _TWO_ENDS.search(part):
        return [part]
    if match is None or int(match[4]) < int(match[2]) or match[3] not in ("", match[5]):
        raise ValueError(
            f'{part} is not a range such as "Desk 1-20"; put it in double quotes if it is one name'
        )
    prefix, first, _, last, suffix = match.groups()
    numbers = range(int(first), min(int(last), int(first) + MAX_SEATS) + 1)
    return [f"{prefix}{number:0{len(first)}}{suffix}" for number in numbers]
