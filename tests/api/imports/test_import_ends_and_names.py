"""Tests of ordinary ways to write a booking's end and a person's name in imported tables."""

from datetime import time, timedelta

import pytest

from tests.api.support.files import workbook
from tests.api.support.imports import import_table, questions
from tests.api.support.responses import expect_ok

DAY = "2030-12-02"


@pytest.fixture
async def people(node):
    table = (
        "Login,Name\nberg,Anna Berg\nanna,Anna Karlsson\nivanova,Иванова Анна\nlee1,Sam Lee\nlee2,Sam Lee\n"
    )
    assert (await import_table(node, "people", table))["added"] == 5


async def previewed(node, what, table, *names, **more):
    view = await import_table(node, what, table, dry=True, **more)
    assert not view["lines"]
    return [tuple(row["values"].get(name, "") for name in names) for row in view["preview"]]


async def times(node, headings, cells, **more):
    table = f"Desk;Guest;{headings}\nA1;Vera;{cells}\n"
    rows = await previewed(node, "bookings", table, "starts", "ends", **more)
    return [f"{starts[8:]}-{ends[11:]}" for starts, ends in rows]


@pytest.mark.parametrize(
    ("headings", "cells", "expected"),
    [
        ("Date;Start;End", f"{DAY};09:00;16:59", ["02 09:00-17:00"]),
        ("Date;Time", f"{DAY};1:00 PM - 1:59 PM", ["02 13:00-14:00"]),
        ("Start;End", f"{DAY}T06:00:00Z;{DAY}T13:59:59.999Z", ["02 09:00-17:00"]),
        ("Date;Start;End", f"{DAY};00:00;23:59", ["02 08:00-22:00"]),
        ("Start;End", f"{DAY} 00:00:00;2030-12-03 23:59:59", ["02 08:00-22:00", "03 08:00-22:00"]),
        ("Date;Start;Duration", f"{DAY};09:00;2:00", ["02 09:00-11:00"]),
        ("Date;Time;Duration", f"{DAY};09:00;1h 59m", ["02 09:00-11:00"]),
        ("Start;Duration", f"{DAY} 09:00;PT2H", ["02 09:00-11:00"]),
        ("Start;Duration (min)", f"{DAY} 09:00;120", ["02 09:00-11:00"]),
        ("Start;Hours", f"{DAY} 09:00;2,0", ["02 09:00-11:00"]),
        ("Начало;Длительность", f"{DAY} 09:00;1 ч. 60 мин.", ["02 09:00-11:00"]),
        ("Date;Start;End;Duration", f"{DAY};09:00;10:00;2:00", ["02 09:00-10:00"]),
    ],
)
async def test_early_end_or_duration_gives_the_end_of_the_slot(node, headings, cells, expected):
    assert await times(node, headings, cells) == expected


@pytest.mark.parametrize(
    ("heading", "cell", "code"),
    [
        ("End", "16:58", "off-grid"),
        ("End", "17:01", "off-grid"),
        ("End", "16:29", "off-grid"),
        ("Duration", "2", "ambiguous-duration"),
        ("Duration", "0:00", "ends-before-start"),
        ("Duration", "1:30", "off-grid"),
        *(("Duration", text, "invalid-duration") for text in ("-2h", "2 days", "1h 30", "1,000 min", "long")),
    ],
)
async def test_unclear_end_or_duration_is_refused_in_its_column(node, heading, cell, code):
    view = await import_table(
        node, "bookings", f"Desk;Guest;Date;Start;{heading}\nA1;Vera;{DAY};09:00;{cell}\n", dry=True
    )
    assert [(line["code"], line["column"]) for line in view["lines"]] == [(code, heading)]


async def test_bare_duration_takes_the_unit_that_the_user_chooses(node):
    view = await import_table(
        node, "bookings", f"Desk;Guest;Start;Duration\nA1;Vera;{DAY} 09:00;60\n", dry=True
    )
    assert questions(view["lines"]) == [("duration-unit", ["hours", "minutes"])]
    answers = {"duration-unit": "minutes"}
    assert await times(node, "Start;Duration", f"{DAY} 09:00;60", answers=answers) == ["02 09:00-10:00"]


@pytest.mark.system
@pytest.mark.parametrize("duration", [time(2), timedelta(hours=2)])
async def test_workbook_gives_a_duration_as_a_time_cell(node, duration):
    table = workbook(["Desk", "Guest", "Start", "Duration"], ["A1", "Vera", f"{DAY} 09:00", duration])
    assert await previewed(node, "bookings", table, "ends") == [(f"{DAY} 11:00",)]


async def test_space_that_never_closes_takes_whole_days_and_elapsed_hours(node):
    space = {"id": "night", "name": "Night", "timezone": "Europe/Berlin", "opens": "00:00", "closes": "24:00"}
    space |= {"slot_minutes": 60, "seats": [{"id": "A1"}]}
    await expect_ok(await node.post("/api/v1/admin/spaces", space, await node.admin()), 201)
    csv = f"Desk;Guest;Start;End;Duration\nA1;Vera;{DAY} 00:00;2030-12-03 23:59;\nA1;Vera;2031-03-30 00:00;;4h\n"
    body = {"what": "bookings", "space_id": "night", "csv": csv}
    view = await expect_ok(await node.post("/api/v1/admin/import?dry_run=true", body, await node.admin()))
    ends = [row["values"]["ends"] for row in view["preview"]]
    assert ends == ["2030-12-03 00:00", "2030-12-04 00:00", "2031-03-30 05:00"], (
        "the clocks change on 30 March"
    )


async def test_table_with_early_ends_is_unchanged_when_imported_again_and_imports_as_history(node):
    table = f"Desk;Guest;Date;Start;End\nA1;Vera;{DAY};09:00;16:59\nA1;Vera;2024-12-02;09:00;16:59:59\n"
    assert (await import_table(node, "bookings", table, history=True))["added"] == 2
    assert (await import_table(node, "bookings", table, history=True))["added"] == 0


@pytest.mark.usefixtures("people")
@pytest.mark.parametrize(
    ("headings", "cells", "login"),
    [
        ("First name;Last name", "Anna;Berg", "berg"),
        ("Surname;Name", "Berg;Anna", "berg"),
        ("Name;Vorname", "Berg;Anna", "berg"),
        ("Name;Last name", "Anna Berg;Berg", "berg"),
        ("Фамилия;Имя", "Иванова;Анна", "ivanova"),
        ("Name", "anna\u00a0berg", "berg"),
        ("Login;First name;Last name", "anna;Anna;Berg", "anna"),
    ],
)
async def test_bookings_passes_and_fixed_desks_find_a_person_by_name(node, headings, cells, login):
    tables = {
        "bookings": ("Desk;Date", f"A1;{DAY}"),
        "passes": ("Balance", "10"),
        "assignments": ("Desk", "A2"),
    }
    for what, (more_headings, more_cells) in tables.items():
        table = f"{headings};{more_headings}\n{cells};{more_cells}\n"
        assert await previewed(node, what, table, "login") == [(login,)], what


@pytest.mark.usefixtures("people")
async def test_unknown_name_in_two_columns_is_a_guest_and_an_empty_one_is_vacant(node):
    table = f"Desk;Date;First name;Last name\nA1;{DAY};Anna;Novak\nA2;{DAY};;\n"
    assert await previewed(node, "bookings", table, "guest") == [("Anna Novak",), ("",)]
    assert (await import_table(node, "bookings", table))["added"] == 1


@pytest.mark.usefixtures("people")
async def test_passes_go_to_no_namesake_or_stranger_and_a_login_outranks_a_name(node):
    await expect_ok(
        await node.post("/api/v1/admin/groups", {"id": "dev", "name": "Dev"}, await node.admin()), 201
    )
    view = await import_table(
        node, "passes", "Name;Team;Balance\nSam Lee;;1\nAnna Novak;;1\nAnna Berg;Dev;1\n", dry=True
    )
    assert [line["code"] for line in view["lines"]] == ["ambiguous-holder", "unknown-holder", "one-holder"]
    table = "Name;Login;Team;Balance\nanna;berg;;1\nFlex plan;;Dev;2\n"
    assert await previewed(node, "passes", table, "login", "group") == [("berg", ""), ("", "dev")]


@pytest.mark.parametrize(
    "status", ["Reserved", "Accepted", "Scheduled", "Upcoming", "Checked in", "Checked-In"]
)
async def test_live_status_is_booked_beside_a_cancelled_row(node, status):
    table = f"Desk,Date,Guest,Status\nA1,{DAY},Vera,{status}\nA2,{DAY},Nora,Cancelled\n"
    view = await import_table(node, "bookings", table)
    assert (view["added"], view["skipped_by_reason"]) == (1, {"cancelled": 1})


async def test_headings_holiday_date_and_holiday_name_are_known(node):
    view = await import_table(node, "closures", f"Holiday Name,Holiday Date\nFounders’ Day,{DAY}\n")
    assert [column["field"] for column in view["reading"]["columns"]] == ["reason", "first"]
    assert view["added"] == 1


@pytest.mark.parametrize("number", ["47484", "47484,5", "45000.0", "2958465"])
async def test_leaving_date_saved_as_a_day_number_asks_for_a_date(node, number):
    (line,) = (await import_table(node, "people", f"Login;Leaving date\nberg;{number}\n"))["lines"]
    assert (line["code"], line["question"]) == ("invalid-time", "")
    assert "format the column as dates" in line["detail"]
