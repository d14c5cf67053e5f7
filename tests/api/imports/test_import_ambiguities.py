"""Tests that imports report every assumption: headings, totals, gaps, units, whole days, corrections and passes."""

import pytest

from tests.api.support.files import workbook
from tests.api.support.imports import column_errors, exported_columns, import_table, questions, report_counts
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS, EXPORT, PASSES


async def new_seats(node, *names):
    return [
        seat[1:]
        for seat in await exported_columns(node, "seats", "label", "label", *names)
        if not seat[0].startswith("Desk ")
    ]


async def test_ignored_title_lines_columns_and_rows_produce_import_warnings(node):
    view = await import_table(
        node, "people", "Staff list\nLogin,Name (old),Phone\nada,Ada,101\nbob,Bob,102\nTotal,,2"
    )
    assert [(line["code"], line["column"], line["value"]) for line in view["warnings"]] == [
        ("title-ignored", "", "Staff list"), ("remark-ignored", "Name (old)", "old"), ("column-ignored", "Phone", "101, 102, 2"),
        ("rows-skipped", "", "Total"),
    ]  # fmt: skip


@pytest.mark.slow
async def test_truncated_import_warning_list_still_includes_rare_warning_codes(node):
    rows = "".join(f"user{number},admin,\n" for number in range(150))
    warnings = (await import_table(node, "people", f"login,role,staff\n{rows}last,,hq", dry=True))["warnings"]
    assert [line["code"] for line in warnings[-2:]] == ["staff-not-imported", "more-warnings"]
    assert len(warnings) - 1 + int(warnings[-1]["value"]) == 151


async def test_workbook_import_uses_displayed_formats_and_heading_rows(node):
    def change(sheet):
        for line in (3, 6):
            sheet.merge_cells(f"A{line}:C{line}")
        for line in (2, 4, 5):
            sheet[f"A{line}"].number_format = "0.00"
        sheet.row_dimensions[5].hidden = True
        sheet.parent.create_sheet("Annex").append(["More"])

    rows = (
        ["Desk", "Zone", "Features"],
        [1.5, "Hall"],
        ["Second floor"],
        [2.1, "North"],
        [3, "North"],
        ["Loft"],
        ["C1", None, "quiet"],
    )
    view = await import_table(
        node, "seats", workbook(*rows, ["Total desks", 4], change=change), answers={"line-6": "zone"}
    )
    assert await new_seats(node, "floor", "zone") == [
        ("1.50", "", "Hall"), ("2.10", "Second floor", "North"), ("3.00", "Second floor", "North"), ("C1", "Second floor", "Loft"),
    ]  # fmt: skip
    assert [line["code"] for line in view["warnings"]] == [
        "sheets-ignored",
        "heading-row",
        "hidden-rows",
        "heading-row",
        "rows-skipped",
    ]


@pytest.mark.parametrize(
    ("what", "table", "question", "answer", "values"),
    [
        (
            "seats",
            "Desk,Features\nNorth wing,\nN1,quiet",
            "line-2",
            "zone",
            {"seat": "N1", "zone": "North wing"},
        ),
        ("seats", "Desk,Zone\nN1,Hall\nLast updated on 3 March,", "line-3", "skip", {"seat": "N1"}),
        ("people", "Login,Name\nSales,\nada,Ada", "row-sales", "skip", {"login": "ada"}),
        ("closures", "Date,Reason\nMarch,\n2031-03-08,Holiday", "line-2", "skip", {"first": "2031-03-08"}),
        ("seats", "Desk,Zone,Zone\nN1,Old,New", "column-zone", "#3", {"zone": "New"}),
        (
            "passes",
            "Login,Balance (units)\nalice,3",
            "unit",
            "room_hour",
            {"unit": "room_hour", "amount": "3"},
        ),
        ("assignments", "Desk,Login,Status\nA1,alice,Trial", "status-trial", "data", {"login": "alice"}),
        (
            "bookings",
            "Date,Desk,Who\n2031-02-03,,\n,A2,alice",
            "blank-date",
            "above",
            {"starts": "2031-02-03 08:00"},
        ),
    ],
)
async def test_ambiguous_table_is_imported_only_after_admin_chooses_interpretation(
    node, what, table, question, answer, values
):
    await node.register("alice")
    ((asked, choices),) = questions((await import_table(node, what, table))["lines"])
    assert asked == question and answer in choices
    view = await import_table(node, what, table, dry=True, answers={question: answer})
    (added,) = (row["values"] for row in view["preview"] if row["action"] == "added")
    assert not view["lines"] and values.items() <= added.items()


async def test_blank_floor_cells_can_be_filled_from_row_above(node):
    table = "Floor,Desk\n1,N1\n,N2\n2,N3\n,N4"
    assert questions((await import_table(node, "seats", table))["warnings"]) == [
        ("blank-floor", ["empty", "above"])
    ]
    await import_table(node, "seats", table, answers={"blank-floor": "above"})
    await import_table(node, "seats", "3 этаж\nСтол;Цена\nN5\nЧетвертый\xa0этаж;дорого\nN6\n2 мест;итого")
    assert await new_seats(node, "floor") == [
        ("N1", "1"), ("N2", "1"), ("N3", "2"), ("N4", "2"), ("N5", "3 этаж"), ("N6", "Четвертый этаж"),
    ]  # fmt: skip


async def test_assignment_import_handles_statuses_and_open_end_dates(node):
    for login in ("anna", "boris", "clara"):
        await node.register(login)
    table = (
        "Desk,Login,From,Until,Status\nFirst floor,,,,\nA1,anna,15/02/2027,31/12/9999,Active\nA2,boris,01/03/2027,never,\n"
        "A3,clara,,,Cancelled\nA3,clara,,,Inactive\nB1,,,,\nB1,free,,,"
    )
    assert report_counts(await import_table(node, "assignments", table)) == (2, 0, 0, 5, 0)
    assert await exported_columns(node, "assignments", "login", "from", "until") == [
        ("anna", "2027-02-15", ""),
        ("boris", "2027-03-01", ""),
    ]
    view = await import_table(node, "assignments", "Desk,Login,Status\nA1,anna,Cancelled")
    assert (2, "assignment-not-ended", "Status") in column_errors(view["warnings"])
    view = await import_table(
        node, "assignments", "Desk,Login,From (mm/dd/yyyy)\nA3,clara,01/03/2027", dry=True
    )
    assert view["preview"][0]["values"]["from"] == "2027-01-03"


async def test_booking_dates_without_times_span_opening_hours(node):
    await import_table(node, "closures", "date,opens,closes\n2031-02-05,,\n2031-02-06,10:00,14:00")
    table = "Desk,Date,Name\nA1,2031-02-03,Nina\nA2,2031-02-03,\nA3,04.02.2031 – 06.02.2031,Oleg"
    assert report_counts(await import_table(node, "bookings", table)) == (3, 0, 0, 1, 3)
    assert sorted(await exported_columns(node, "bookings", "seat_id", "starts_at", "ends_at")) == [
        ("A1", "2031-02-03T08:00", "2031-02-03T22:00"), ("A3", "2031-02-04T08:00", "2031-02-04T22:00"),
        ("A3", "2031-02-06T10:00", "2031-02-06T14:00"),
    ]  # fmt: skip
    assert report_counts(await import_table(node, "bookings", table)) == (0, 0, 3, 1, 3)
    view = await import_table(
        node, "bookings", "Desk,Date,Name\nA1,2031-02-05,Nina\nA1,2031-02-07 10:00,Nina"
    )
    assert [line["code"] for line in view["lines"]] == ["closed", "invalid-time"]


async def test_reimporting_edited_row_warns_that_existing_booking_is_not_updated(node):
    head = "Desk,Date,Time,Guest,Note,Status\nA1,2031-02-03,10-12,Nina,"
    await import_table(node, "bookings", head + "Call,")
    assert column_errors((await import_table(node, "bookings", head + "Talk,"))["warnings"]) == [
        (2, "booking-not-changed", "Note")
    ]
    assert (2, "booking-not-cancelled", "Status") in column_errors(
        (await import_table(node, "bookings", head + "Call,cancelled"))["warnings"]
    )


@pytest.mark.parametrize(
    ("table", "balances"),
    [
        ("Login,Balance (hours)\nalice,12", {"room_hour": 12}),
        ("Логин;Остаток, ч\nalice;1,5", {"room_hour": 1.5}),
        ("Login,Days left,Room hours\nalice,5,2\nbob,,", {"day": 5, "room_hour": 2}),
        ("Login,Balance\nalice,3 hours", {"room_hour": 3}),
        ("Login;Balance;Expires\nalice;5;31.12.9999", {"day": 5}),
    ],
)
async def test_pass_balance_unit_is_inferred_from_heading_or_cell(office, table, balances):
    await change_space(office, "/seats/B1", {"kind": "room", "capacity": 4})
    assert not (await import_table(office.node, "passes", table))["lines"]
    assert {
        row["unit"]: row["balance"] for row in (await office.get("/api/v1/me/passes"))["balances"]
    } == balances
    assert "9999" not in str(await office.get("/api/v1/me/passes"))


@pytest.mark.slow
async def test_pass_import_reads_valid_until_and_does_not_duplicate_existing_pass(office):
    await office.grant(3, expires_on="2031-01-31")
    view = await import_table(
        office.node, "passes", "Login,Balance,Valid until\nalice,3,2031-01-31\nalice,2,2031-02-28"
    )
    assert report_counts(view)[:3] == (1, 0, 1)
    table = await (await office.node.get(f"{PASSES}?format=csv", office.admin)).text()
    assert table.split()[1:] == ["alice,,day,3,2031-01-31,", "alice,,day,2,,2031-02-28"]
    assert report_counts(await import_table(office.node, "passes", table))[:3] == (0, 0, 2)


async def test_reimporting_pass_balances_restores_spent_passes_only_if_requested(office):
    table = "login,amount\nalice,5"
    await import_table(office.node, "passes", table)
    await office.book(2)
    view = await import_table(office.node, "passes", table)
    assert (column_errors(view["warnings"]), await office.left()) == ([(2, "passes-not-refilled", "")], 4)
    view = await import_table(office.node, "passes", table, answers={"spent-passes": "refill"})
    assert (column_errors(view["warnings"]), await office.left()) == ([(2, "passes-refilled", "")], 5)


@pytest.mark.slow
async def test_exported_bookings_can_be_imported_as_paid(office):
    await office.grant(2)
    paths = [await office.book(2), await office.book(3)]
    table = await (await office.node.get(f"{EXPORT}?what=bookings", office.admin)).text()
    for path in paths:
        await office.post(path + "/cancel", token=office.alice)
    await import_table(office.node, "passes", "login,amount\nalice,1", answers={"sold-passes": "lower"})
    again = {"changed-since": "again"}
    view = await import_table(office.node, "bookings", table, dry=True, answers=again)
    assert column_errors(view["lines"]) == [(3, "no-pass", "")] and (
        2,
        "passes-charged",
        "",
    ) in column_errors(view["warnings"])
    assert (
        (await import_table(office.node, "bookings", table, paid=True, answers=again))["added"],
        await office.left(),
    ) == (2, 1)
    booking = (await office.get(f"{BOOKINGS}?status=confirmed"))["items"][0]
    await office.post(f"{BOOKINGS}/{booking['id']}/cancel", token=office.alice)
    assert await office.left() == 1


async def test_semicolon_csv_export_uses_decimal_commas(office):
    await office.grant(1.5, unit="room_hour")
    for delimiter, cell in (("semicolon", ";1,5;"), ("comma", ",1.5,")):
        table = await (
            await office.node.get(f"{PASSES}?format=csv&delimiter={delimiter}", office.admin)
        ).text()
        assert cell in table and (await import_table(office.node, "passes", table))["unchanged"] == 1


@pytest.mark.parametrize(
    ("heading", "booth"),
    [("Room", "room"), ("Meeting room", "room"), ("Переговорная", "room"), ("Name", None)],
)
async def test_seats_with_a_capacity_are_desks_until_the_answer_says_rooms(node, heading, booth):
    table = f"{heading},Capacity\nOak,6\nBooth,1\n"
    view = await import_table(node, "seats", table, dry=True)
    assert questions(view["warnings"]) == [("kind", ["desks", "rooms"])]
    assert [row["values"].get("kind") for row in view["preview"]] == [None, None]
    view = await import_table(node, "seats", table, dry=True, answers={"kind": "rooms"})
    assert ([row["values"].get("kind") for row in view["preview"]], view["warnings"]) == (["room", booth], [])


async def test_room_without_a_capacity_does_not_become_a_desk(node):
    view = await import_table(node, "seats", "Room,Capacity\nOak,6\nElm,\n", answers={"kind": "rooms"})
    assert [(error["line"], error["code"]) for error in view["lines"]] == [(3, "missing-value")]


@pytest.mark.parametrize(
    ("second_row", "added"),
    [
        ("Employee Number,Full Name,Business Email,Employment Status", 1),
        ("Табельный номер,ФИО,Почта,Статус", 1),
        ("Matricule,Nom,E-mail,Statut", 1),
        ("Unique key,Name of the person,Their work e-mail,Whether employed", 1),
        ("AB,Jon Berg,no email,Active", 2),
    ],
)
async def test_second_header_row_is_no_person(node, second_row, added):
    view = await import_table(
        node, "people", f"employee_id,name,email,status\n{second_row}\nE1,Ida Falk,ida@example.com,Active\n"
    )
    assert (view["added"], view["skipped"]) == (added, 2 - added)
