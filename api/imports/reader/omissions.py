"""Collects the parts of a file that are not imported, and reports them as one warning per column or cause."""

from collections.abc import Iterator

from msgspec import Struct
from msgspec.structs import replace

from deskraft.api.imports.reader.errors import shortened
from deskraft.wire.problems import LineView
from deskraft.wire.tables import CHANGED_SINCE, IMPORT_AGAIN

MAX_CELLS_QUOTED = 20  # The most cells that one import warning quotes.

_DETAILS = {
    "column-ignored": "the column is not imported",
    "cells-ignored": "these cells have no effect",
    "title-ignored": "the lines above the header are not imported",
    "rows-skipped": "rows are skipped ({topic})",
    CHANGED_SINCE: "these rows are skipped, because what they name was cancelled, moved or ended",
    "hidden-rows": "rows that are hidden or partly struck out are read like the others",
    "letters-lost": 'the export has turned letters into "?", so export the list again as UTF-8',
    "login-as-guest": "these logins have no account, so their past bookings are stored as guest bookings",
    "namesake-as-guest": "several members have each of these names, so their past bookings are a guest's",
    "two-accounts": "this address is one account's login and another's email address, "
    "and the import uses the first of {topic}",
    "whole-day": "rows without times are booked from opening to closing",
    "passes-charged": "these bookings spend passes; if they are paid already, import them as paid",
}


class _Group(Struct):
    code: str
    column: str
    topic: str
    count: int = 0
    quoted: list[tuple[int, str]] = []


class Omissions(Struct):
    """A summary of ignored cells. It counts all of them but quotes only the first few, so its size is independent of the row count."""

    groups: dict[str, _Group] = {}

    def add(self, code: str, line: int, text: str, column: str = "", topic: str = "") -> None:
        """Record one ignored cell or row. Entries with the same code, column and topic share one warning."""
        key = f"{code} {column} {topic}"
        group = self.groups.get(key) or self.groups.setdefault(key, _Group(code, column, topic))
        group.count += 1
        if len(group.quoted) < MAX_CELLS_QUOTED:
            group.quoted.append((line, shortened(text)))

    def extend(self, other: Omissions) -> None:
        """Merge the omissions of a later batch of rows into this summary."""
        for key, later in other.groups.items():
            group = self.groups.setdefault(key, _Group(later.code, later.column, later.topic))
            group.count += later.count
            group.quoted += later.quoted[: MAX_CELLS_QUOTED - len(group.quoted)]

    def warnings(self) -> Iterator[LineView]:
        """Yield one warning per group. `value` lists the first ignored texts, and `detail` also gives their line numbers."""
        for group in self.groups.values():
            cells = "; ".join(f"{text} (line {line})" for line, text in group.quoted)
            if more := group.count - len(group.quoted):
                cells += f" and {more} more"
            texts = ", ".join(dict.fromkeys(text for _, text in group.quoted))
            value = shortened(texts) + "…" * bool(more or shortened(texts) != texts)
            if group.code == "two-accounts":
                # The page shows only the value, which must have both ids in full.
                value = group.topic
            detail = f"{_DETAILS[group.code].format(topic=group.topic)}: {cells}"
            warning = LineView(group.quoted[0][0], group.code, detail, value, group.column)
            if group.code == CHANGED_SINCE:
                warning = replace(warning, question=CHANGED_SINCE, choices=["skip", IMPORT_AGAIN])
            yield warning
