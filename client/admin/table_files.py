"""How a table travels in a request."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

READING_SECONDS = 10.0  # that a node may take to parse a workbook


@dataclass(frozen=True)
class ReadOptions:
    """Corrections to how the server reads a file; what is left out is detected.

    `columns` maps a heading, or a column number such as "#3", to a field; an empty field leaves the column out.
    `answers` maps the `question` of an error or warning to one of its `choices`.
    """

    columns: Mapping[str, str] = field(default_factory=dict)
    date_order: Literal["dmy", "mdy", "ymd"] | None = None
    encoding: str = ""
    sheet: str = ""
    answers: Mapping[str, str] = field(default_factory=dict)


def table_body(table: str | bytes, options: ReadOptions | None) -> dict[str, Any]:
    """The members of a request for CSV text, or for the bytes of a file."""
    source = {"csv": table} if isinstance(table, str) else {"file": base64.b64encode(table).decode()}
    return source | options_body(options)


def options_body(options: ReadOptions | None) -> dict[str, Any]:
    """The members of a request that correct the reading."""
    options = options or ReadOptions()
    given = {**vars(options), "columns": dict(options.columns), "answers": dict(options.answers)}
    return {name: value for name, value in given.items() if value}
