"""Struck-out rows cause a question, and a name that two members share is nobody's by default."""

import pytest
from openpyxl.styles import Font

from tests.api.support.files import workbook
from tests.api.support.imports import exported_columns, import_table, line_errors, questions, run_job
from tests.api.support.staff_lists import HEAD, OTHERS, blocked_logins, staff_row, sync_list

STRUCK = ("struck-rows", ["skip", "data"])
SKIP = {"struck-rows": "skip"}
TABLES = {
    "people": "login,name\nada,Ada Falk\nbob,Bob Horn",
    "seats": "seat,zone\nZ1,North\nZ2,North",
    "bookings": "seat,date,time,login\nA1,2031-03-10,10:00-12:00,admin\nA1,2031-03-11,10:00-12:00,admin",
    "assignments": "seat,login,weekdays\nA1,admin,mon\nA2,admin,tue",
    "passes": "login,amount,valid_until\nadmin,1,2031-03-10\nadmin,2,2031-03-11",
}


def with_last_row_struck(table, cells=slice(None)):
    def change(sheet):
        for cell in sheet[sheet.max_row][cells]:
            cell.font = Font(strike=True)

    return workbook(*(line.split(",") for line in table.splitlines()), change=change)


def booking(day, name="Ann Berg", column="who"):
    return f"seat,starts,ends,{column}\nA1,{day} 10:00,{day} 12:00,{name}\n"


async def add_namesakes(node):
    await import_table(node, "people", "login,name\nann,Ann Berg\nberg,Ann Berg")


@pytest.mark.parametrize("what", TABLES)
async def test_struck_out_row_is_a_question_that_skips_or_imports_it(node, what):
    table = with_last_row_struck(TABLES[what])
    lines = (await import_table(node, what, table))["lines"]
    assert ([line["line"] for line in lines], questions(lines)) == ([3], [STRUCK])
    view = await import_table(node, what, table, answers=SKIP)
    assert (view["added"], view["skipped_by_reason"]) == (1, {"struck-out": 1})
    assert (await import_table(node, what, table, answers={"struck-rows": "data"}))["added"] == 1


@pytest.mark.usefixtures("small_parts")
async def test_job_asks_about_a_struck_out_row(node):
    table = with_last_row_struck(TABLES["bookings"])
    assert questions((await run_job(node, table))["result"]["lines"]) == [STRUCK]
    assert (await run_job(node, table, answers=SKIP))["result"]["added"] == 1


async def test_row_with_a_cell_that_is_not_struck_out_is_imported_with_a_warning(node):
    view = await import_table(node, "people", with_last_row_struck(TABLES["people"], slice(1)))
    assert (view["added"], [line["code"] for line in view["warnings"]]) == (2, ["hidden-rows"])


async def test_struck_out_person_waits_with_hold_and_is_missing_once_skipped(node):
    await sync_list(node, staff_row())
    table = with_last_row_struck(HEAD + OTHERS + staff_row(2, "Max Horn", "max@example.com") + staff_row())
    view = await import_table(node, "people", table, sync=True, hold=True)
    assert (view["added"], questions(view["held"]), blocked_logins(node)) == (1, [STRUCK], [])
    view = await import_table(node, "people", table, sync=True, hold=True, answers=SKIP)
    assert (view["held"], blocked_logins(node)) == ([], ["ida"])


@pytest.mark.parametrize(
    ("what", "table"),
    [
        ("bookings", booking("2031-03-10")),
        ("bookings", booking("2031-03-10", "berg ann", "login")),
        ("assignments", "seat,login\nA1,Ann Berg"),
        ("passes", "name,amount\nAnn Berg,1"),
    ],
)
async def test_shared_name_is_refused_with_both_logins(node, what, table):
    await add_namesakes(node)
    view = await import_table(node, what, table)
    assert line_errors(view) == [(2, "ambiguous-holder")]
    assert all("ann, berg" in view["lines"][0][field] for field in ("detail", "value"))


async def test_past_booking_under_a_shared_name_is_a_guests_with_a_warning(node):
    await add_namesakes(node)
    view = await import_table(node, "bookings", booking("2026-11-20"), history=True)
    assert [line["code"] for line in view["warnings"]] == ["namesake-as-guest"]
    assert await exported_columns(node, "bookings", "login", "guest") == [("", "Ann Berg")]


async def test_shared_name_is_accepted_for_a_named_guest_and_for_a_stored_booking(node):
    await import_table(node, "people", "login,name\nann,Ann Berg")
    await import_table(node, "bookings", booking("2031-03-10"))
    await add_namesakes(node)
    assert (await import_table(node, "bookings", booking("2031-03-10")))["unchanged"] == 1
    assert (await import_table(node, "bookings", booking("2031-03-11", column="guest")))["as_guests"] == 1
