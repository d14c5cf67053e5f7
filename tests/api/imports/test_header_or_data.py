"""Tests that a row of data is not taken for the header, and that a title above the header is passed over."""

import pytest

from deskraft.api.imports.reader.columns import find_header
from deskraft.api.imports.reader.delimited import header_candidates
from tests.api.support.imports import import_table

ASSETS = "Asset tag,Zone,Floor,Type\nD-01,Quiet,2,Desk\nD-02,Quiet,2,Desk\n"


@pytest.mark.parametrize(
    ("what", "line", "table"),
    [
        ("seats", 1, ASSETS),
        ("seats", 1, ASSETS.replace("Type\n", "Type\n\n")),
        ("seats", 2, "Our desks\n" + ASSETS.replace(",", ";")),
        ("seats", 1, "Asset tag,Zone,Type\nD-01,Quiet,Desk\n"),
        ("seats", 1, "Asset,Zone,Kind\nEverest,Quiet,Room\nAlps,Quiet,Desk\n"),
        ("seats", 1, "Nr.,Etage,Art\n101,1,Schreibtisch\n103,1,Raum\n"),
        ("people", 1, "First name,Last name,Role\nBen,Holm,Manager\nAnn,Berg,User\n"),
        ("seats", 2, "Our desks,,\nSeat,Zone,Floor\nD-01,Quiet,2\n"),
        ("seats", 2, "Floor,2\nSeat,Notes\nD-01,x\n"),
        ("seats", 2, "Floor,2,Zone,Quiet\nSeat,Notes,Monitor 1,Monitor 2\nD-01,x,y,z\n"),
        ("seats", 2, "Building A,Floor,2\nSeat,Monitor 1,Monitor 2\nD-01,x,y\n"),
        ("people", 2, "Staff,Department,Sales\nName,Email,Phone 1\nAnn Berg,ann@example.org,123\n"),
        ("seats", 1, "Asset,Zone,Type\nDesk 1,Quiet,Desk\nDesk 2,Quiet,Desk\n"),
        ("seats", 1, "Type,Asset tag,Zone\nDesk,D-01,Quiet\n"),
        ("people", 2, "Staff list,Department,Sales\nEmail,Phone 1,Phone 2\nann@example.org,1,2\n"),
        ("seats", 4, "Floor,Zone\n2,Quiet\n\nSeat,Notes\nD-01,x\n"),
        ("people", 2, "Department,Sales\nEmail,Phone\nann@example.org,123\n"),
        ("people", 2, "Staff list,Department,Sales\nEmail,Phone,Remarks\nann@example.org,123,x\n"),
    ],
)
def test_header_is_found_on_its_line(what, line, table):
    assert find_header(header_candidates(table), what, {}).record.line == line


async def test_unknown_name_column_is_asked_for_and_can_be_mapped(node):
    refusal = await import_table(node, "seats", ASSETS)
    assert [(line["line"], line["code"]) for line in refusal["lines"]] == [(1, "column-missing")]
    await import_table(node, "seats", ASSETS, columns={"Asset tag": "seat"})
    assert [seat.label for seat in node.replica.state.spaces.by_id["hq"].seats][-2:] == ["D-01", "D-02"]
