"""Separates a table's data from its layout: a second header, totals, section headings, footnotes, and values written once for many rows.

A heading row has a single filled cell. Such a row is certainly a heading if the cell is merged across columns, names a floor or
ends with a colon. Any other single-cell row is data, unless its text differs in shape from the rest of its column. In that case
the import requires the user to decide, or only warns if such rows are common. A department can look exactly like a person's
name, so a staff list also asks about a lone name wherever the table suggests sections.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from deskraft.api.imports.reader.columns import Header, field_of
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.vocabulary import HEADINGS, What, key_of, keys_of
from deskraft.api.imports.reader.workbook import Cell

_TOTAL_WORD = "(?:(?:grand |sub)?totals?|sum|count|всего|(?:общий |под)?[иы]тог[ои]?|(?:gesamt|zwischen)?summe|(?:ins)?gesamt|gesamtergebnis)"
_TOTAL = re.compile(
    rf"{_TOTAL_WORD}(?:[^:]{{0,30}}:.*| .*)?|.* (?:total|итог|ergebnis|gesamt):?"
    r"|\d+ (?:desks|seats|rooms|people|bookings|мест|столов|человек|plätze|personen)(?: .*)?",
    re.IGNORECASE,
)
_BARE_TOTAL = re.compile(rf"{_TOTAL_WORD}(?:[^:]{{0,30}}:.*| .*\d.*)?|итого .*|\d+ .*", re.IGNORECASE)
_FIGURE = re.compile(r"[\d\s.,:%-]*(?:(?<=\d )\w+\.?)?")
_COUNT = re.compile(r"\d{1,3}(?:[.,]\d+)?")
_FLOOR_WORD = r"(?:floor|level|этаж|etage|stock(?:werk)?|[ou]g|(?:ober|unter)?geschoss)"
_ORDINAL = r"(?:-?\d+(?:\.|st|nd|rd|th|-?[ыои]?й)?|ground|top|first|second|third|\w+th|\w+[ыои]й|(?:erst|zweit|dritt|viert|fünft)e[rs]?)"
_FLOOR = re.compile(
    rf"(?:{_ORDINAL} ?{_FLOOR_WORD}|{_FLOOR_WORD} №? ?-?\d+|basement|erdgeschoss|dachgeschoss):?",
    re.IGNORECASE,
)
_ZONE = re.compile(
    r"(?:zone|wing|area|section|block|зона|крыло|сектор|блок|bereich|flügel) \w+", re.IGNORECASE
)
_DEPARTMENT = re.compile(
    r"\b(?:department|dept|team|office|division|sales|support|marketing|engineering|finance|resources|operations|success|"
    r"development|management|services?|отдел|департамент|служба|управление|группа|дирекция|команда|филиал|abteilung)\b",
    re.IGNORECASE,
)
# The fields in which a section heading could be mistaken for valid data. In any other field, a heading just produces an incomplete row.
_NAME_FIELDS: Mapping[What, tuple[str, ...]] = {
    "seats": ("seat", "label"),
    "people": ("login", "display_name", "first_name", "last_name"),
    "closures": ("first",),
}
_INHERITED: Mapping[What, tuple[str, ...]] = {"seats": ("floor", "zone"), "bookings": ("date", "seat")}
_SECTIONS: Mapping[What, tuple[str, ...]] = {"seats": ("floor", "zone"), "people": ("team",)}
# No person has the name of one of these fields as its value, although a login may well be "user".
_LABELLED_FIELDS = ("employee_id", "display_name", "first_name", "last_name", "email", "principal_name")
SENTENCE_WORDS = 4  # A lone cell with this many words is a sentence, not a name.

# (Column index, whether the text is capitalised (people) or has a digit (other tables), word count bucket.)
_Shape = tuple[int, bool, int]


class Layout:
    """Classifies rows as data, headings or totals. Call `learn` with every record before calling `classify`."""

    def __init__(self, what: What, header: Header, answers: Mapping[str, str]) -> None:
        self._what = what
        self._header = header
        self._answers = answers
        self._fields = {at: name for name, at in header.fields.items()}
        self._columns = sorted(self._fields)
        self._has_spare_columns = len(self._columns) < len(header.record.cells)
        self._name_columns = [at for at, name in self._fields.items() if name in _NAME_FIELDS.get(what, ())]
        self._full_shapes: set[_Shape] = set()
        self._lone_shapes: Counter[_Shape] = Counter()
        self._last_line = 0
        self._labels_line = 0  # The line of a second header row, if there is one.
        self._widths: Counter[int] = Counter()  # Counts the rows by their number of filled cells.
        inherited = _INHERITED["seats"] if what == "seats" else ()
        self._values: dict[str, Counter[str]] = {
            name: Counter() for name in inherited if name in header.fields
        }
        self._first_blank: dict[str, int] = {}
        self.title_floor = ""

    def learn_title(self, text: str) -> None:
        """Use a line above the header as the first section's floor, if the line names a floor."""
        if self._what == "seats" and _FLOOR.fullmatch(text):
            self.title_floor = text.rstrip(":")

    def learn(self, line: int, record: Sequence[str]) -> None:
        """Record the shapes and values of a row's cells for later classification."""
        if not self._last_line and self._has_labels(record):
            self._labels_line = line
        self._last_line = line
        if not self._name_columns or line == self._labels_line or self._is_total(record):
            return
        filled = self._filled(record)
        shapes = [self._shape(at, filled[at]) for at in self._name_columns if at in filled]
        self._widths[len(filled)] += 1
        if len(filled) > 1:
            self._full_shapes.update(shapes)
        elif not self._is_heading(record, filled):
            self._lone_shapes.update(shapes)
        for name, values in self._values.items() if shapes else ():
            text = filled.get(self._header.fields[name], "")
            values[text] += 1
            if not text:
                self._first_blank.setdefault(name, line)

    def warnings(self) -> Iterator[LineError]:
        """Yield a warning for each floor or zone column that seems to be filled in only on the first row of each section."""
        for name, values in self._values.items():
            written = len(values) - 1
            is_sparse = 1 < written <= values[""] and values.total() == written + values[""]
            if is_sparse and next(iter(values)) and f"blank-{name}" not in self._answers:
                detail = f"the empty cells may mean the {name} above them, and are left empty"
                column = shortened(self._header.record.cells[self._header.fields[name]])
                error = LineError(self._first_blank[name], "blank-cells", detail, "", column)
                yield error.asking(f"blank-{name}", "empty", "above")

    def classify(self, line: int, record: Sequence[str]) -> tuple[str, LineError | None]:
        """Return the row's role (see `Row.role`) and its warning or error, if any. For a heading, the warning's first choice is
        the interpretation that was applied.
        """
        if line == self._labels_line and self._answers.get("second-header") != "data":
            labels = " | ".join(self._filled(record).values())
            detail = f"{shortened(labels)!r} is read as a second header, and is skipped"
            return "heading", LineError(line, "heading-row", detail, labels).asking(
                "second-header", "skip", "data"
            )
        if self._is_total(record):
            return "total", None
        filled = self._filled(record)
        if len(filled) != 1:
            return "", None
        (text,) = filled.values()
        choices = ["skip", *_SECTIONS.get(self._what, ()), "data"]
        # A staff list is imported again and again, and its saved answers must survive rows that move.
        question = f"row-{key_of(text)}"[:50] if self._what == "people" else f"line-{line}"
        answer = self._answers.get(question) or self._answers.get(f"line-{line}", "")
        meaning = answer if answer in choices else self._meaning(line, record, filled)
        if meaning == "data":
            return "", None
        quoted = repr(shortened(text))
        if meaning == "unclear":
            role = meaning
            code = "ambiguous-row"
            detail = f"{quoted} may be a heading or a note, rather than data"
        elif meaning == "unusual":
            role = meaning
            code = "unusual-row"
            detail = f"{quoted} is imported, but may be a heading or a note"
            meaning = "data"
        else:
            effect = "skipped" if meaning == "skip" else f"the {meaning} of the rows below it"
            role = "heading"
            code = "heading-row"
            detail = f"{quoted} is read as a heading, and is {effect}"
        choices.sort(key=lambda choice: choice != meaning)
        return role, LineError(line, code, detail, text).asking(question, *choices)

    def inherited_fields(self) -> list[str]:
        """Return the fields whose empty cells inherit the value above, according to the request's answers."""
        return [
            name for name in _INHERITED.get(self._what, ()) if self._answers.get(f"blank-{name}") == "above"
        ]

    def _has_labels(self, record: Sequence[str]) -> bool:
        """Return whether the row names its columns again, as HR systems do below a header of technical names."""
        exact = []
        partial = []  # Such as "Work email of the employee".
        for at, text in self._filled(record).items():
            if "@" in text:
                return False
            field = field_of(self._fields.get(at, ""))
            headings = keys_of(HEADINGS[self._what].get(field, ""))
            if any(map(str.isdigit, text)) and field:
                return False
            if key_of(text) in headings:
                exact.append(field)
            elif field in _LABELLED_FIELDS and any(heading in key_of(text) for heading in headings):
                partial.append(field)
        if self._what == "people" and any(field in _LABELLED_FIELDS for field in exact):
            return True
        # A value such as "Active" is a heading too, so the column that names the row must have a label.
        names_row = partial or any(field in _NAME_FIELDS.get(self._what, ()) for field in exact)
        return bool(names_row) and len(exact) + len(partial) > 1

    def _is_total(self, record: Sequence[str]) -> bool:
        return is_total(record) or (
            self._has_spare_columns and is_total([record[at] for at in self._columns if at < len(record)])
        )

    def _filled(self, record: Sequence[str]) -> dict[int, str]:
        """Return the row's non-empty texts by column index. Unmapped columns are left out if the mapped ones hold only a
        definite heading, or only a name that is followed by head counts.
        """
        filled = {at: text for at, cell in enumerate(record) if (text := " ".join(cell[:100].split()))}
        if self._has_spare_columns and len(filled) > 1:
            mapped = {at: text for at, text in filled.items() if at in self._fields}
            if len(mapped) == 1 and (self._is_heading(record, mapped) or self._has_only_counts(filled)):
                return mapped
        return filled

    def _has_only_counts(self, filled: dict[int, str]) -> bool:
        (at, _), *others = filled.items()
        return self._fields.get(at) in _NAME_FIELDS["people"][1:] and all(
            _COUNT.fullmatch(text) for _, text in others
        )

    def _meaning(self, line: int, record: Sequence[str], filled: dict[int, str]) -> str:
        ((at, text),) = filled.items()
        is_last = line == self._last_line
        name = self._fields.get(at, "")
        if name in _SECTIONS.get(self._what, ()) and not is_last and not _FLOOR.fullmatch(text):
            return name
        if self._is_heading(record, filled):
            return "floor" if self._what == "seats" and _FLOOR.fullmatch(text) else "skip"
        if self._what == "people" and name in ("", "status") and not _FIGURE.fullmatch(text):
            return "skip"
        shape = self._shape(at, text)
        if at not in self._name_columns or self._is_plain_name(text):
            return "data"
        if _ZONE.fullmatch(text) and self._what == "seats":
            return "unclear" if self._full_shapes else "unusual"
        if self._what == "people" and self._full_shapes and self._may_be_department(name, text):
            return "unclear"
        if shape in self._full_shapes:
            return "data"
        if not self._full_shapes:  # No row has more than one filled cell, so the table is a plain list.
            return "unusual" if 2 * self._lone_shapes[shape] < self._lone_shapes.total() else "data"
        is_common = not self._full_shapes.isdisjoint(self._lone_shapes)
        return "unusual" if is_common or (is_last and len(text.split()) < SENTENCE_WORDS) else "unclear"

    def _may_be_department(self, name: str, text: str) -> bool:
        """Return whether a lone name sounds like a department, or the table begins with a lone cell, has one that is unlike
        its names, or usually says more about a person than name and address.
        """
        return name != "login" and (
            bool(_DEPARTMENT.search(text))
            or next(iter(self._widths)) == 1
            or not self._full_shapes.issuperset(self._lone_shapes)
            or self._widths.total() - self._widths[1] > 2 * self._widths[2]
        )

    def _is_heading(self, record: Sequence[str], filled: dict[int, str]) -> bool:
        ((at, text),) = filled.items() or ((0, ""),)
        cell = record[at]
        covered = self._header.record.cells[at + 1 : at + cell.span] if isinstance(cell, Cell) else ()
        return any(covered) or text.endswith(":") or bool(_FLOOR.fullmatch(text))

    def _is_plain_name(self, text: str) -> bool:
        """Return whether the text is a date, a lower-case login or a code such as "A1", which can never be a heading."""
        if self._what == "people":
            return " " not in text and (not text[0].isupper() or "@" in text)
        return any(map(str.isdigit, text)) and (self._what == "closures" or " " not in text)

    def _shape(self, at: int, text: str) -> _Shape:
        word_count = len(text.split())
        trait = text[0].isupper() if self._what == "people" else any(map(str.isdigit, text))
        if word_count >= SENTENCE_WORDS:
            return at, trait, SENTENCE_WORDS
        return at, trait, min(word_count, 2)


def is_total(record: Sequence[str]) -> bool:
    """Return whether the row is a totals row: the workbook marks it, or it has a label such as "Total" or "North Total",
    followed only by figures.
    """
    if record and isinstance(record[0], Cell) and record[0].is_total:
        return True
    texts = filter(None, (cell[:100].strip() for cell in record))
    label = next(texts, "")
    if not _TOTAL.fullmatch(label):
        return False
    rest = list(texts)
    return all(map(_FIGURE.fullmatch, rest)) if rest else bool(_BARE_TOTAL.fullmatch(label))
