"""Encodes a table file and its parsing options as a request body."""

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

READING_SECONDS = 10.0  # The extra time that a node may take to parse a workbook.
WRITING_SECONDS = 25.0  # The extra time that a node may take to write a long export.


@dataclass(frozen=True)
class ReadOptions:
    """Overrides for how the server parses a file. Options that are not set are detected automatically.

    `columns` maps a heading, or a column number such as "#3", to a field; an empty field skips the column. `answers` maps the
    `question` of an error or warning to one of its `choices`.
    """

    columns: Mapping[str, str] = field(default_factory=dict)
    date_order: Literal["dmy", "mdy", "ymd"] | None = None
    encoding: str = ""
    sheet: str = ""
    answers: Mapping[str, str] = field(default_factory=dict)


def table_body(table: str | bytes, options: ReadOptions | None) -> dict[str, Any]:
    """Return the request fields for a table, given as CSV text or as the bytes of a file, and for its parsing options."""
    source = {"csv": table} if isinstance(table, str) else {"file": base64.b64encode(table).decode()}
    return source | options_body(options)


def options_body(options: ReadOptions | None) -> dict[str, Any]:
    """Return the request fields for the parsing options that are set."""
    options = options or ReadOptions()
    fields = {**vars(options), "columns": dict(options.columns), "answers": dict(options.answers)}
    return {name: value for name, value in fields.items() if value}
