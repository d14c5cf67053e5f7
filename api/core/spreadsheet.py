"""CSV output (RFC 4180) for spreadsheets."""

from __future__ import annotations

import csv
import io
from collections.abc import Iterable, Sequence
from typing import Any

from aiohttp import web

from deskraft.api.core.endpoint import choice
from deskraft.api.core.pacing import paced
from deskraft.api.core.responses import content_answer

CSV_TYPE = "text/csv"
FORMAT = choice("format", ("json", "csv"), "`json` when left out.")
DANGEROUS = ("=", "+", "-", "@", "\t", "\r")  # a spreadsheet takes a cell that begins so for a formula


async def csv_of(names: Sequence[str], rows: Iterable[Iterable[Any]]) -> bytes:
    """The rows below a header; a text that a spreadsheet would run gets an apostrophe in front. Pauses as `paced` does."""
    out = io.StringIO()
    writer = csv.writer(out)
    writer.writerow(names)
    async for row in paced(rows):
        writer.writerow([_cell(value) for value in row])
    return out.getvalue().encode()


def csv_answer(table: bytes, name: str, index: int) -> web.Response:
    """The table as a file to save."""
    disposition = (("Content-Disposition", f'attachment; filename="{name}.csv"'),)
    answer = content_answer(table, CSV_TYPE + "; charset=utf-8", index, extra=disposition)
    answer.headers["Cache-Control"] = "no-store"
    return answer


def _cell(value: Any) -> Any:
    if isinstance(value, str) and value.startswith(DANGEROUS):
        return "'" + value
    return "" if value is None else value
