"""Tests for workbook number formats, and for workbooks that expand excessively when read."""

import io
import random
import subprocess
import sys
import zipfile
from datetime import date
from xml.etree.ElementTree import ParseError

import pytest
from openpyxl.reader.excel import ExcelReader

from deskraft.api.imports.reader import sandbox
from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.number_formats import shown
from deskraft.api.imports.reader.workbook import MAX_UNPACKED_BYTES, Workbook
from tests.api.support.files import read_table, reader_refusal, workbook


@pytest.mark.parametrize(
    ("value", "number_format", "text"),
    [
        (2.1, "0.00", "2.10"), (3, "0.00", "3.00"), (2.005, "0.00", "2.01"), (2.1, "0.0#", "2.1"), (7, "000", "007"),
        (1234, "00", "1234"), (7, '"A"000', "A007"), (7, r"\B\-0", "B-7"), (204, "0-00", "2-04"), (1200, "#,##0", "1,200"),
        (0.5, "0%", "50%"), (4, '"Desk "General', "Desk 4"), (4, "@", "4"), (4, "0_);[Red](0)", "4"), (0.1 + 0.2, "General", "0.3"),
    ],
)  # fmt: skip
def test_number_is_rendered_with_its_cell_format(value, number_format, text):
    assert shown(value, number_format) == text


def test_amount_is_not_rounded_and_keeps_its_unit():
    def change(sheet):
        sheet["B2"].number_format = '0 "h"'

    _, (row,) = read_table(workbook(["login", "balance"], ["ada", 1.25], change=change), "passes")
    assert row.get("amount") == "1.25 h"


def test_seat_name_that_spreadsheet_converted_to_date_is_rejected():
    assert reader_refusal(workbook(["desk"], [date(2031, 2, 1)]), "seats") == (2, "date-as-name")


def with_xml(xml, padding=0, before=b"</sheetData>"):
    """Build a small workbook with `xml` inserted ahead of the tag `before`, plus `padding` incompressible bytes."""
    source, out = zipfile.ZipFile(io.BytesIO(workbook(["login"], ["ada"]))), io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name in source.namelist():
            archive.writestr(name, source.read(name).replace(before, xml + before))
        archive.writestr("xl/media/padding", random.Random(1).randbytes(padding))
    return out.getvalue()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rows", "cell", "cells", "padding"),
    [
        (1, b"<c/>", 2_000_000, 0),
        (2_000, b"<c/>", 1_000, 0),
        (1, b"<c/>", 2_000_000, 500_000),
        (1, b"text", 2_000_000, 0),
    ],
)
def test_oversized_sheet_xml_is_rejected_before_parsing(rows, cell, cells, padding, monkeypatch):
    monkeypatch.delattr(sandbox, "subprocess")
    assert reader_refusal(with_xml((b"<row>" + cell * cells + b"</row>") * rows, padding)) == (
        1,
        "sheet-too-large",
    )


@pytest.mark.system
def test_workbook_parsing_has_memory_limit(monkeypatch):
    """Incompressible padding gets the oversized stylesheet past the size check, so that the memory limit is reached."""
    monkeypatch.setattr(sandbox, "MAX_WORKBOOK_MEMORY_BYTES", 64 * 2**20)
    # On a busy machine, time must not run out first.
    monkeypatch.setattr(sandbox, "MAX_WORKBOOK_SECONDS", 60)
    assert read_table(with_xml(b"", 200_000))[0].row_count == 1
    assert reader_refusal(with_xml(b'<x a="1"/>' * 1_000_000, 200_000, b"</styleSheet>")) == (
        1,
        "sheet-too-large",
    )


def expat_error(code):
    error = ParseError()
    error.code = code
    return error


def conversion_error(cause):
    error = TypeError()
    error.__context__ = cause
    return error


@pytest.mark.parametrize(
    ("error", "code"),
    [
        (MemoryError(), "sheet-too-large"),
        (expat_error(1), "sheet-too-large"),
        (conversion_error(MemoryError()), "sheet-too-large"),
        (expat_error(2), "unsupported-file"),
        (conversion_error(ValueError()), "unsupported-file"),
    ],
)
def test_failed_allocation_is_not_reported_as_a_damaged_file(error, code, monkeypatch):
    def fail(_):
        raise error

    monkeypatch.setattr(ExcelReader, "read", fail)
    with pytest.raises(LineError) as raised:
        Workbook(workbook(["login"], ["ada"]), MAX_UNPACKED_BYTES)
    assert raised.value.code == code


OUT_OF_MEMORY = """
import atexit
from deskraft.api.imports.reader import sandbox

def fail(*_):
    raise MemoryError

atexit.register(print, "shutting down")
sandbox._read = fail
sandbox.main()
"""


@pytest.mark.system
def test_child_without_memory_skips_the_interpreter_shutdown():
    command = [sys.executable, "-P", "-c", OUT_OF_MEMORY, "1", str(sandbox.MAX_WORKBOOK_MEMORY_BYTES)]
    child = subprocess.run(command, input=b"", capture_output=True, check=False)
    assert (child.returncode, child.stdout, child.stderr) == (1, sandbox._STARTED, b"")


@pytest.mark.system
def test_broken_installation_is_not_blamed_on_the_workbook(tmp_path, monkeypatch):
    (tmp_path / "openpyxl.py").write_text("raise OSError('damaged')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    with pytest.raises(subprocess.CalledProcessError):
        read_table(workbook(["login"], ["ada"]))
