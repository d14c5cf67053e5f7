"""Number formats, and workbooks that swell when they are read."""

from __future__ import annotations

import io
import random
import zipfile
from datetime import date

import pytest

from deskraft.api.spaces.imports.reader import sandbox
from deskraft.api.spaces.imports.reader.number_formats import shown
from tests.api.test_table_reader import read, refusal, workbook


@pytest.mark.parametrize(
    ("value", "number_format", "text"),
    [
        (2.1, "0.00", "2.10"), (3, "0.00", "3.00"), (2.005, "0.00", "2.01"), (2.1, "0.0#", "2.1"), (7, "000", "007"),
        (1234, "00", "1234"), (7, '"A"000', "A007"), (7, r"\B\-0", "B-7"), (204, "0-00", "2-04"), (1200, "#,##0", "1,200"),
        (0.5, "0%", "50%"), (4, '"Desk "General', "Desk 4"), (4, "@", "4"), (4, "0_);[Red](0)", "4"), (0.1 + 0.2, "General", "0.3"),
    ],
)  # fmt: skip
def test_a_number_is_shown_by_its_format(value, number_format, text):
    assert shown(value, number_format) == text


def test_an_amount_is_not_rounded_and_keeps_its_unit():
    def change(sheet):
        sheet["B2"].number_format = '0 "h"'

    _, (row,) = read(workbook(["login", "balance"], ["ada", 1.25], change=change), "passes")
    assert row.get("amount") == "1.25 h"


def test_a_name_that_became_a_date_is_refused():
    assert refusal(workbook(["desk"], [date(2031, 2, 1)]), "seats") == (2, "date-as-name")


def with_xml(xml, padding=0, before=b"</sheetData>"):
    """A small workbook with more XML, and `padding` bytes that do not compress."""
    source, out = zipfile.ZipFile(io.BytesIO(workbook(["login"], ["ada"]))), io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name in source.namelist():
            archive.writestr(name, source.read(name).replace(before, xml + before))
        archive.writestr("xl/media/padding", random.Random(1).randbytes(padding))
    return out.getvalue()


@pytest.mark.parametrize(
    ("rows", "cell", "cells", "padding"),
    [
        (1, b"<c/>", 2_000_000, 0),
        (2_000, b"<c/>", 1_000, 0),
        (1, b"<c/>", 2_000_000, 500_000),
        (1, b"text", 2_000_000, 0),
    ],
)
def test_a_swollen_sheet_is_refused_before_it_is_parsed(rows, cell, cells, padding, monkeypatch):
    monkeypatch.delattr(sandbox, "subprocess")
    assert refusal(with_xml((b"<row>" + cell * cells + b"</row>") * rows, padding)) == (1, "sheet-too-large")


def test_parsing_has_a_memory_limit(monkeypatch):
    """The padding lets the styles pass the size check."""
    monkeypatch.setattr(sandbox, "MAX_WORKBOOK_MEMORY_BYTES", 64 * 2**20)
    assert read(with_xml(b"", 200_000))[0].row_count == 1
    assert refusal(with_xml(b'<x a="1"/>' * 1_000_000, 200_000, b"</styleSheet>")) == (1, "sheet-too-large")
