"""Tables for spreadsheets: CSV (RFC 4180) and .xlsx. No cell is ever a formula.

A spreadsheet splits CSV at the separator of its own locale, and then takes a quote in the middle of its cell for a plain character. So
quoting is no protection: an apostrophe goes wherever a cell could begin with a formula, after a comma, semicolon, tab or line break too.
`api/web/lib/csv.js` does the same for the tables that the page writes.
"""

from __future__ import annotations

import asyncio
import csv
import io
import re
from collections.abc import Iterable, Sequence
from typing import Any

from aiohttp import web

from deskraft.api.core.routing.endpoint import choice
from deskraft.api.core.routing.http_context import HttpContext
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import content_response
from deskraft.api.core.xlsx import workbook_of

CSV_TYPE = "text/csv"
XLSX_TYPE = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
TABLE_TYPES = (CSV_TYPE, XLSX_TYPE)
FORMAT = choice("format", ("json", "csv", "xlsx"), "`json` when left out.")
DELIMITER = choice(
    "delimiter",
    ("comma", "semicolon"),
    "Of CSV; `comma` when left out. Russian and German Excel expect `semicolon`, which comes with decimal commas.",
)

_CELL_START = r"(^|[,;\t\r\n])"
# Apostrophes count as padding, so that one which a text has of its own survives `without_guards`.
_FORMULA = r"""(?=[\s"']*+[=+\-@＝＋－＠])"""
_UNGUARDED = re.compile(_CELL_START + _FORMULA)
_GUARDED = re.compile(f"{_CELL_START}'{_FORMULA}")


def with_guards(text: str) -> str:
    """A text that stays text in CSV under any separator."""
    return _UNGUARDED.sub(r"\1'", text)


def without_guards(text: str) -> str:
    """The inverse of `with_guards`."""
    return _GUARDED.sub(r"\1", text) if "'" in text else text


def wants_table(context: HttpContext) -> bool:
    """Whether `FORMAT` asks for a file."""
    return context.query.get("format") in ("csv", "xlsx")


def _csv_cell(value: object, delimiter: str) -> object:
    """Spreadsheets that split at semicolons take a point for a separator of thousands, or for a date."""
    if isinstance(value, float) and delimiter == ";":
        return str(value).replace(".", ",")
    return with_guards(value) if isinstance(value, str) else value


async def table_response(
    context: HttpContext, name: str, columns: Sequence[str], rows: Iterable[Iterable[Any]]
) -> web.Response:
    """The rows below a header, as a file to save, by the parameters `format` and `delimiter`. Pauses as `paced` does."""
    if context.query.get("format") == "xlsx":
        table = [list(columns), *[list(row) async for row in paced(rows)]]
        body, media_type, name = await asyncio.to_thread(workbook_of, table), XLSX_TYPE, f"{name}.xlsx"
    else:
        out = io.StringIO()
        delimiter = ";" if context.query.get("delimiter") == "semicolon" else ","
        writer = csv.writer(out, delimiter=delimiter)
        writer.writerow(columns)
        async for row in paced(rows):
            writer.writerow([_csv_cell(value, delimiter) for value in row])
        body, media_type, name = out.getvalue().encode(), f"{CSV_TYPE}; charset=utf-8", f"{name}.csv"
    disposition = (("Content-Disposition", f'attachment; filename="{name}"'),)
    answer = content_response(body, media_type, context.index, extra=disposition)
    answer.headers["Cache-Control"] = "no-store"
    return answer
