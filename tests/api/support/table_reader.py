"""Shared helpers for the tests of table reader."""

from __future__ import annotations

import io

import openpyxl
import pytest

from deskraft.api.spaces.imports.reader.errors import LineError
from deskraft.api.spaces.imports.reader.opening import open_table
from deskraft.api.spaces.imports.reader.table import Options


def read(source, what="people", **options):
    table = open_table(source, what, Options(**options))
    table.scan()
    rows = list(table.rows())
    for row in rows:
        row.check()
    return table, rows


def refusal(source, what="people", **options):
    with pytest.raises(LineError) as caught:
        read(source, what, **options)
    return caught.value.line, caught.value.code


def workbook(*rows, change=lambda sheet: None):
    book = openpyxl.Workbook()
    for row in rows:
        book.active.append(row)
    change(book.active)
    out = io.BytesIO()
    book.save(out)
    return out.getvalue()
