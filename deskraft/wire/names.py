"""Ids for seats and spaces that are given by name, and finding them by what a person typed.

Ids are ASCII because they appear in paths and file names. Names are in any script. Transliteration happens here, before a command is
proposed, so a newer version of its tables never changes what a log does.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Iterable, Sequence
from itertools import count

from anyascii import anyascii

MAX_ID_LENGTH = 32
SEAT_ID_PATTERN = "^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$"
SPACE_ID_PATTERN = "^[a-z][a-z0-9_-]{0,31}$"

# Cyrillic and Greek capitals that are drawn like Latin ones.
_LOOKALIKES = str.maketrans("АВЕКМНОРСТУХІЈЅΑΒΕΖΗΙΚΜΝΟΡΤΥΧ", "ABEKMHOPCTYXIJSABEZHIKMNOPTYX")
_SPELLINGS = str.maketrans("ё‐‑‒–—−", "е------")


def name_key(name: str) -> str:
    """Equal for names that differ only in case, spacing, the kind of dash or Unicode form."""
    return " ".join(unicodedata.normalize("NFKC", name).casefold().translate(_SPELLINGS).split())


def seat_ids_for(names: Sequence[str], taken: Iterable[str] = ()) -> list[str]:
    """A new id for each name: `Стол 1` gives `Stol-1`. They differ from each other and from `taken`, in any case.

    Pass the ids of retired seats in `taken` too. A name that is a valid id keeps it, wherever it stands in the list.
    """
    used = {each.lower() for each in taken}
    ids = [""] * len(names)
    for number in sorted(range(len(names)), key=lambda at: not re.fullmatch(SEAT_ID_PATTERN, names[at])):
        ids[number] = _unused(_seat_stem(names[number]), used)
        used.add(ids[number].lower())
    return ids


def space_id_for(name: str, taken: Iterable[str] = ()) -> str:
    """A new id for a space: `Офис на Неве` gives `ofis-na-neve`."""
    return _lower_case_id(name, "space", taken)


def group_id_for(name: str, taken: Iterable[str] = ()) -> str:
    """A new id for a group, made as that of a space."""
    return _lower_case_id(name, "group", taken)


def _lower_case_id(name: str, prefix: str, taken: Iterable[str]) -> str:
    stem = re.sub("[.-]+", "-", _transliterated(name).lower())
    return _unused(stem if stem[:1].isalpha() else f"{prefix}-{stem}".rstrip("-"), set(taken))


class NameIndex:
    """Finds seats, or spaces, by id or name. Built once from `(id, name)` pairs; a look-up takes constant time."""

    def __init__(self, named: Iterable[tuple[str, str]]) -> None:
        pairs = list(named)
        ids = [(each, each) for each, _ in pairs]
        # The id `B7` of the seat `Б7` is a transliteration, not what is written on it: the look-alike `В7` must not find it.
        written = [(each, each) for each, name in pairs if not _is_transliteration(each, name)]
        self._steps = [
            (key, _grouped(texts, key))
            for key, texts in (
                (str.strip, ids),
                (str.strip, pairs),
                (name_key, pairs),
                (name_key, ids),
                (_shape, pairs + written),
            )
        ]

    def matches(self, typed: str) -> list[str]:
        """The ids that match best: the exact id, else the name, else either in any case, else with look-alike letters (Cyrillic `А1`
        for Latin `A1`). More than one means that the text is ambiguous.
        """
        for key, found in self._steps:
            if ids := found.get(key(typed)):
                return list(ids)
        return []

    def find(self, typed: str) -> str | None:
        """The id of the only match; None if there is none, or several."""
        ids = self.matches(typed)
        return ids[0] if len(ids) == 1 else None


def _grouped(texts: list[tuple[str, str]], key: Callable[[str], str]) -> dict[str, dict[str, None]]:
    groups: dict[str, dict[str, None]] = {}
    for each, text in texts:
        groups.setdefault(key(text), {})[each] = None
    return groups


def _shape(text: str) -> str:
    return name_key(text).upper().translate(_LOOKALIKES)


def _is_transliteration(an_id: str, name: str) -> bool:
    return not name.isascii() and an_id.lower() == _transliterated(name).lower()


def _seat_stem(name: str) -> str:
    return name if re.fullmatch(SEAT_ID_PATTERN, name) else _transliterated(name) or "seat"


def _transliterated(name: str) -> str:
    latin = re.sub("['`]", "", anyascii(unicodedata.normalize("NFKC", name)))
    return re.sub("[^A-Za-z0-9._]+", "-", latin).strip("._-")


def _unused(stem: str, used: set[str]) -> str:
    """The stem, or the stem with the first free number. A stem that is too long loses its middle, because names differ at the end."""
    for number in count(1):
        candidate = stem if number == 1 else f"{stem}-{number}"
        if len(candidate) > MAX_ID_LENGTH:
            ending = re.search(r"(-?\d{1,6}){0,2}$", candidate)
            tail = ending[0] if ending else ""
            candidate = candidate[: MAX_ID_LENGTH - len(tail)].rstrip("._-") + tail
        if candidate.lower() not in used:
            break
    return candidate
