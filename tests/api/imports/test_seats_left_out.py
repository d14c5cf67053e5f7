"""Tests the warning about the seats that a second file of seats leaves out."""

import pytest

from tests.api.support.imports import import_table

OTHERS = "A1\nA2\nA3\nB1\n"


async def left_out(node, table):
    view = await import_table(node, "seats", table, dry=True)
    return [line for line in view["warnings"] if line["code"] == "seats-left-out"]


async def test_corrected_name_warns_of_the_old_seat_and_the_advice_renames_it(node):
    await import_table(node, "seats", "Seat\nBordroom\n")
    (warning,) = await left_out(node, f"Seat\n{OTHERS}Boardroom\n")
    assert (warning["line"], warning["value"]) == (6, "Bordroom")
    assert "column Seat" in warning["detail"] and "column Label" in warning["detail"]
    view = await import_table(node, "seats", "Seat,Label\nBordroom,Boardroom\n")
    assert (view["added"], view["warnings"]) == (0, [])
    assert node.replica.state.spaces.by_id["hq"].seats[-1].label == "Boardroom"


@pytest.mark.parametrize("rows", ["A1\n", "N1\nN2\n", OTHERS + "N1\n"])
async def test_file_that_only_matches_only_adds_or_lists_all_gets_no_warning(node, rows):
    assert not await left_out(node, f"Seat\n{rows}")


async def test_retired_seats_are_not_named_and_a_long_list_is_counted(node):
    names = [f"Window desk {number}" for number in range(1, 26)]
    await import_table(node, "seats", "Seat,Retired\nOld,yes\n" + "".join(f"{name},no\n" for name in names))
    (warning,) = await left_out(node, f"Seat\n{OTHERS}N1\n")
    assert warning["value"] == ", ".join(names[:20]) + " … (+5)"
