"""Recognises a text file that was cut in the middle of its last row. Many whole files lack a final line break too."""

from collections import Counter
from collections.abc import Iterable, Sequence

from deskraft.api.imports.reader.delimited import Record
from deskraft.api.imports.reader.errors import MAX_VALUE_CHARACTERS, LineError
from deskraft.api.imports.reader.layout import SENTENCE_WORDS, is_total


def check_last_row(records: Iterable[Record], width: int) -> None:
    """Raise `LineError` if the last row has fewer cells than the header and the other rows, or ends in a part of a usual value.

    Of an email address, only the domain is compared. An empty last cell is ordinary, so a cut just before that cell passes.
    """
    line = 0
    last: list[str] = []
    fewest_cells = width
    endings: Counter[str] = Counter()
    for line, cells in records:  # noqa: B007 - the error names the last line
        if len(last) > 1 or len(last) == width:
            fewest_cells = min(fewest_cells, len(last))
            endings[_ending(last)] += 1
        last = list(cells)
    is_footnote = len(last) == 1 and len(last[0].split()) >= SENTENCE_WORDS
    if not any(last) or is_footnote or is_total(last):
        return
    is_partial = bool(last[-1]) and _is_partial(_ending(last), endings)
    if len(last) < fewest_cells or is_partial:
        detail = "the file ends in the middle of this row: export it again or, if it is whole, end it with a line break"
        raise LineError(line, "file-cut", detail)


def _is_partial(ending: str, endings: Counter[str]) -> bool:
    """Return whether the text stops inside a word of a usual value. "Sales" beside "Sales EMEA", and 1 beside 12, are whole."""
    if ending in endings or ending.isdigit():
        return False
    usual_values = (value for value, count in endings.items() if count > 1)
    return any(value.startswith(ending) and not value.startswith(f"{ending} ") for value in usual_values)


def _ending(cells: Sequence[str]) -> str:
    return cells[-1].rpartition("@")[2][:MAX_VALUE_CHARACTERS]
