"""Derives seat and space ids from their names, and looks up seats and spaces by user input.

Ids are ASCII because they appear in paths and file names; names may use any script. Transliteration happens here, before a
command is proposed, so newer transliteration tables never change the result of replaying a log.
"""

import re
import unicodedata
from collections.abc import Callable, Iterable, Sequence
from itertools import count

lazy from anyascii import anyascii

MAX_ID_LENGTH = 32
SEAT_ID_PATTERN = "^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$"
SPACE_ID_PATTERN = "^[a-z][a-z0-9_-]{0,31}$"

# Maps Cyrillic and Greek capitals to the Latin capitals that look the same.
_LOOKALIKES = str.maketrans("АВЕКМНОРСТУХІЈЅΑΒΕΖΗΙΚΜΝΟΡΤΥΧ", "ABEKMHOPCTYXIJSABEZHIKMNOPTYX")
_SPELLINGS = str.maketrans("ё‐‑‒–—−", "е------")


def name_key(name: str) -> str:
    """Return a comparison key that ignores case, spacing, the kind of dash and the Unicode normalization form."""
    return " ".join(unicodedata.normalize("NFKC", name).casefold().translate(_SPELLINGS).split())


def seat_ids_for(names: Sequence[str], taken: Iterable[str] = ()) -> list[str]:
    """Return a new seat id for each name: `Стол 1` gives `Stol-1`. The ids differ from each other and from `taken`, ignoring case.

    Include the ids of retired seats in `taken`. A name that is already a valid id has priority for that id, wherever it is in the list.
    """
    used = {seat_id.lower() for seat_id in taken}
    ids = [""] * len(names)
    for number in sorted(range(len(names)), key=lambda at: not re.fullmatch(SEAT_ID_PATTERN, names[at])):
        ids[number] = _unused(_seat_stem(names[number]), used)
        used.add(ids[number].lower())
    return ids


def space_id_for(name: str, taken: Iterable[str] = ()) -> str:
    """Return an unused space id for the name: `Офис на Неве` gives `ofis-na-neve`."""
    return _lower_case_id(name, "space", taken)


def group_id_for(name: str, taken: Iterable[str] = ()) -> str:
    """Return an unused lower-case group id, transliterated from the name."""
    return _lower_case_id(name, "group", taken)


def _lower_case_id(name: str, prefix: str, taken: Iterable[str]) -> str:
    stem = re.sub("[.-]+", "-", _transliterated(name).lower())
    return _unused(stem if stem[:1].isalpha() else f"{prefix}-{stem}".rstrip("-"), set(taken))


class NameIndex:
    """An index that finds seats or spaces by id or name. It is built once from `(id, name)` pairs; a lookup takes constant time."""

    def __init__(self, named: Iterable[tuple[str, str]]) -> None:
        pairs = list(named)
        ids = [(item_id, item_id) for item_id, _ in pairs]
        # Exclude transliterated ids from look-alike matching: typing Cyrillic `В7` must not find the seat `Б7` through its id `B7`.
        literal_ids = [
            (item_id, item_id) for item_id, name in pairs if not _is_transliteration(item_id, name)
        ]
        self._steps = [
            (key, _grouped(texts, key))
            for key, texts in (
                (str.strip, ids),
                (str.strip, pairs),
                (name_key, pairs),
                (name_key, ids),
                (_shape, pairs + literal_ids),
            )
        ]

    def matches(self, typed: str) -> list[str]:
        """Return the ids that best match the input. More than one result means that the input is ambiguous.

        The order of preference is: exact id, exact name, name or id ignoring case, then look-alike letters (Cyrillic `А1` for Latin `A1`).
        """
        for key, ids_by_key in self._steps:
            if ids := ids_by_key.get(key(typed)):
                return list(ids)
        return []

    def find(self, typed: str) -> str | None:
        """Return the id of the only match, or None if there is no match or more than one."""
        ids = self.matches(typed)
        return ids[0] if len(ids) == 1 else None


class Spellings:
    """Maps a typed name to the existing name that differs only in case or spacing.

    An exact match wins, then the later name.
    """

    def __init__(self, names: Sequence[str]) -> None:
        self._exact = set(names)
        self._by_key = {_words(name): name for name in names}

    @classmethod
    def of_zones(
        cls, with_seats: Sequence[str], with_rules: Sequence[str], retired: Sequence[str] = ()
    ) -> Spellings:
        """Return the spellings of a space's zones.

        A name with seats outranks one without, and then a name with rules. `retired` are the names that
        retired seats have, which may be older spellings.
        """
        seated = set(with_seats)
        return cls([*with_rules, *retired, *with_seats, *(name for name in with_rules if name in seated)])

    def of(self, typed: str) -> str:
        """Return the existing spelling. A new name is trimmed, and is the existing spelling from then on."""
        return typed if typed in self._exact else self._by_key.setdefault(_words(typed), typed.strip())

    def respell(self, name: str, spelling: str) -> None:
        """Make `spelling` the existing one, if it differs from `name` only in case or spacing."""
        if _words(name) == _words(spelling):
            self._by_key[_words(name)] = spelling


def _words(name: str) -> tuple[str, ...]:
    return tuple(name.casefold().split())


def _grouped(texts: list[tuple[str, str]], key: Callable[[str], str]) -> dict[str, dict[str, None]]:
    groups: dict[str, dict[str, None]] = {}
    for item_id, text in texts:
        groups.setdefault(key(text), {})[item_id] = None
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
    """Return `stem`, with the first free numeric suffix if it is taken.

    An id that is too long is shortened before its trailing digits, because names usually differ at the end.
    """
    for number in count(1):
        candidate = stem if number == 1 else f"{stem}-{number}"
        if len(candidate) > MAX_ID_LENGTH:
            ending = re.search(r"(-?\d{1,6}){0,2}$", candidate)
            tail = ending[0] if ending else ""
            candidate = candidate[: MAX_ID_LENGTH - len(tail)].rstrip("._-") + tail
        if candidate.lower() not in used:
            break
    return candidate
