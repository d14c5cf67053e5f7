"""Tests the columns that an import ignores: they can tell seats apart, and passwords in them are never quoted."""

import json

import pytest

from deskraft.client._async_client import Client
from deskraft.client.admin.table_files import ReadOptions
from tests.api.support.imports import import_table, questions
from tests.api.support.staff_lists import people_counts

WINGS = "Desk,Wing\n1,East\n2,East\n3,East\n1,West\n2,West\n"
SEPARATE = {"same-name": "separate"}


def labels(node):
    """Return the labels of the imported seats by id."""
    seats = node.replica.state.spaces.by_id["hq"].seats
    return {seat.id: seat.label for seat in seats if not seat.label.startswith("Desk ")}


async def test_seats_that_differ_in_an_ignored_column_are_counted_and_only_a_repeat_is_unchanged(node):
    view = await import_table(node, "seats", WINGS + "3,East\n")
    assert (view["added"], view["skipped"], view["unchanged"]) == (3, 2, 1)
    assert questions(view["warnings"]) == [("same-name", ["skip", "separate"])]
    assert [line["value"] for line in view["warnings"] if line["code"] == "seats-differ"] == ["2"]


@pytest.mark.parametrize("was_imported", [False, True])
@pytest.mark.parametrize(
    ("table", "expected"),
    [
        (WINGS, ["1 (East)", "1 (West)", "2 (East)", "2 (West)", "3"]),
        ("id,Side,Desk no\n11,N,1\n12,N,2\n13,S,1\n14,S,2", ["1 (N)", "1 (S)", "2 (N)", "2 (S)"]),
        ("Desk,House,Wing\n1,A,N\n1,A,S\n1,B,N", ["1 (A, N)", "1 (A, S)", "1 (B, N)"]),
        ("Стол;Зал\nОкно;Тихий\nОкно;", ["Окно", "Окно (Тихий)"]),
        ("Desk,Label,Wing\n1,Window,East\n1,Window,West", ["Window (East)", "Window (West)"]),
    ],
)
async def test_answer_makes_separate_seats_that_the_next_import_finds(node, table, expected, was_imported):
    if was_imported:
        await import_table(node, "seats", table)
    assert questions((await import_table(node, "seats", table, answers=SEPARATE))["warnings"]) == []
    assert sorted(labels(node).values()) == expected
    header, *rows = table.splitlines()
    for answers in (SEPARATE, {}):
        view = await import_table(node, "seats", "\n".join([header, *reversed(rows)]), answers=answers)
        assert people_counts(view) == (0, 0, 0, len(expected))


async def test_seats_that_also_differ_in_floor_are_refused_until_the_answer(node):
    table = "Desk,Floor,Wing\n1,1,East\n1,2,West"
    assert questions((await import_table(node, "seats", table))["lines"]) == [("same-name", ["separate"])]
    assert people_counts(await import_table(node, "seats", table, answers=SEPARATE))[0] == 2


@pytest.mark.system
async def test_job_separates_seats(node):
    table = "Desk,Wing\n" + "".join(f"{number},{wing}\n" for wing in "NESW" for number in range(52))
    async with Client(str(node.client.make_url("")), token=await node.admin()) as client:
        result = await client.import_table(
            "seats", table, space_id="hq", options=ReadOptions(answers=SEPARATE), atomic=False
        )
    assert result.added == 208


@pytest.mark.parametrize(
    "table",
    [
        "Label,Meeting room\nOslo,yes\nRiga,no",
        "Label,Meeting room\nOslo,1\nRiga,0",
        "Label,Meeting room\nOslo,да\nRiga,",
        "Meeting room\nOslo\nRiga",
    ],
)
async def test_meeting_room_column_names_seats_unless_it_says_yes_and_no(node, table):
    await import_table(node, "seats", table)
    assert list(labels(node)) == ["Oslo", "Riga"]


@pytest.mark.parametrize("heading", ["Password [Required]", "Initial password", "Пароль", "Kennwort"])
@pytest.mark.parametrize(
    ("what", "table"),
    [
        ("people", "Login,{}\nida,secret"),
        ("people", "Login,{}\nida,p@secret"),
        ("people", "Login,{}\nida,x\n,secret"),
        ("people", "Login,Name,{}\nida,Falk, Ida,secret"),
        ("seats", "Desk,{}\n1,secret\n1,secret2"),
    ],
)
async def test_response_never_quotes_a_password(node, heading, what, table):
    view = await import_table(node, what, table.format(heading), dry=True, answers=SEPARATE)
    assert "secret" not in json.dumps(view)
    assert heading in [line["column"] for line in view["warnings"]]


@pytest.mark.parametrize(
    "cells",
    [("x,", ",x"), ("East,", "east,"), ("Main house " * 12 + "East,", "Main house " * 12 + "West,")],
)
async def test_seats_whose_ignored_cells_read_alike_can_be_separated(node, cells):
    table = "Desk,Path,Annex\n1,,\n" + "".join(f"1,{text}\n" for text in cells)
    assert (await import_table(node, "seats", table, dry=True))["skipped"] == 2
    assert (await import_table(node, "seats", table, answers={"same-name": "separate"}))["added"] == 3
    assert (await import_table(node, "seats", table))["unchanged"] == 3


async def test_seats_that_differ_in_three_long_cells_can_be_separated(node):
    rows = (",".join(letter * 50 for letter in letters) for letters in ("aaa", "baa", "aba", "aab"))
    table = "Desk,Path,Annex,Wing\n" + "".join(f"1,{cells}\n" for cells in rows)
    assert (await import_table(node, "seats", table, answers=SEPARATE))["added"] == 4
