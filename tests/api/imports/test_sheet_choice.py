"""Tests for the choice between a sheet of packed rows and the other sheets of a workbook."""

import io
from itertools import permutations

import openpyxl
import pytest

from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.opening import open_table
from deskraft.api.imports.reader.table import Options
from deskraft.api.imports.reader.workbook import MAX_UNPACKED_BYTES

EXPORT = [["Name,Email,Team"], ["Ann Berg,ann@example.org,Sales"], ["Tom Roth,tom@example.org,Design"]]
ROWS = [["Ann Berg", "ann@example.org", "Sales"], ["Eva Lind", "eva@example.org", "Design"]]
NOTES = [["Read me"], ["Update this list every month."]]


def table_of(sheets, what="people", **options):
    book, data = openpyxl.Workbook(write_only=True), io.BytesIO()
    for name, rows in sheets:
        sheet = book.create_sheet(name)
        for row in rows:
            sheet.append(row)
    book.save(data)
    return open_table(data.getvalue(), what, Options(**options), MAX_UNPACKED_BYTES)


def sheets_read(what="people", **sheets):
    """Return the sheets that are chosen in any order of the sheets."""
    return {table_of(order, what).sheet for order in permutations(sheets.items())}


@pytest.mark.parametrize(
    "staff",
    [
        [["Name", "Email", "Team"], *ROWS],
        [["Name", "Email", "Unit", "Phone", "Room", "Badge"], *ROWS],
        [["Name", "Work address", "Team"], *ROWS],
        [["Staff"], [], ["Name", "Work address", "Unit"], *ROWS, ["Questions, hr@example.org"]],
        [["Name", "Work address", "Team"], *[["Trainee", "", "Sales"]] * 60, *ROWS],
        [["Email"], ["ann@example.org"], ["eva@example.org"]],
    ],
)
def test_table_in_real_columns_wins_over_the_pasted_export(staff):
    assert sheets_read(export=EXPORT, staff=staff, notes=NOTES) == {"staff"}


@pytest.mark.parametrize("address", ["eva@example.org", "Eva Lind <eva@example.org>"])
def test_list_of_addresses_under_an_unknown_heading_wins_over_a_later_export(address):
    assert table_of([("staff", [["Members"], [address]]), ("export", EXPORT)]).sheet == "staff"


def test_table_of_seats_wins_over_the_pasted_export():
    export = [["Desk,Zone,Floor"], ["A1,North,1"]]
    assert sheets_read("seats", export=export, desks=[["Desk", "Colour"], ["B7", "red"]]) == {"desks"}


def test_table_with_two_address_columns_is_asked_about_instead_of_passed_over():
    staff = [["Name", "Contact", "Second", "Team"], ["Eva Lind", "eva@example.org", "lind@example.org", ""]]
    with pytest.raises(LineError) as caught:
        table_of([("export", EXPORT), ("staff", staff)])
    assert caught.value.code == "ambiguous-address-column"


@pytest.mark.parametrize(
    "other",
    [
        NOTES,
        [["Staff export"], ["Questions go to hr@example.org"]],
        [["Team", "Head count"], ["Sales", 12]],
        [["Name", "Email", "Phone"]],
        [["Supplier", "Contact", "Phone"], ["Cleaners", "office@example.com", "101"]],
    ],
)
def test_export_is_read_if_no_better_sheet_has_a_table_of_people(other):
    assert sheets_read(other=other, export=EXPORT) == {"export"}


@pytest.mark.parametrize("other", [NOTES, [["Email,Phone", "Remarks"], ["tom@example.org,101", "new"]]])
def test_export_with_many_unknown_columns_is_read_instead_of_a_later_sheet_without_a_table(other):
    export = [["Name,Contact,Team,A,B,C,D,E,F"], ["Ann Berg,ann@example.org,Sales,,,,,,"]]
    assert table_of([("export", export), ("other", other)]).sheet == "export"


def test_requested_sheet_of_packed_rows_is_read_and_split():
    table = table_of([("staff", [["Name", "Email", "Team"], *ROWS]), ("export", EXPORT)], sheet="export")
    assert (table.sheet, table.header.record.cells) == ("export", ["Name", "Email", "Team"])
