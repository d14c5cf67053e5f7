"""Tests for importing real-world spreadsheet files: the stored data, the report, and re-importing an export."""

import csv
import io

import openpyxl
import pytest

from tests.api.conftest import expect_problem
from tests.api.support.files import workbook
from tests.api.support.imports import (
    column_errors,
    exported_columns,
    exported_rows,
    file_body,
    import_file,
    report_counts,
)
from tests.api.support.paths import CLOSURES, EXPORT, IMPORT

TIMES = "10.03.2031 10:00;10.03.2031 12:00"


async def test_booking_import_parses_times_and_seats_in_many_formats(node):
    """The files book consecutive days in March, each from 10:00 to 12:00 Moscow time."""
    files = [
        "seat;begin;end;guest\nA2;10.03.2031 10-00;10.03.2031 12-00;Нина",
        "seat;begin;end;guest\nA2;11. März 2031 10:00;11. März 2031 12:00;Нина",
        "seat;begin;end;guest\nA2;Wed, 12 Mar 2031 07:00:00 GMT;Wed, 12 Mar 2031 09:00:00 GMT;Нина",
        "seat;begin;end;guest\nA2;13.03.2031 10.00;13.03.2031 12.00;Нина",
        "desk;date;start time;end time;guest\nA2;14.03.2031;10:00;12:00;Нина",
        # The seat name starts with a Cyrillic letter.
        "seat;begin;end;guest\nА2;15.03.2031 10:00;15.03.2031 12:00;Нина",
        "Место;Начало;Конец;Статус;Для кого\nDesk A2;2031-03-16T10:00:00+03:00;2031-03-16T12:00:00+03:00;ждём;Нина",
        '"Помещение","Время начала","Время завершения","Создано","Статус утверждения"\n'
        '"A2","понедельник, 17 марта 2031 г. в 10:00","понедельник, 17 марта 2031 г. в 12:00","Нина","Утвержденный"',
        '"Benutzer","Ressource","Beginn","Ende","Referenznummer"\n"Нина","A2","18/03/2031 10:00","18/03/2031 12:00","7"',
        '"Пользователь","Помещение","Начало","Конец","Реферальный номер"\n"Нина","a2","19/03/2031 10:00","19/03/2031 12:00","7"',
        '"User","Resource","Title","Begin","End",\n"Нина","A2","The "new" team","20/03/2031 10:00","20/03/2031 12:00",',
        "seat;begin;end;guest;created by\nA2;21.03.2031 10:00;12:00;Нина;admin",
        "seat;begin;end;guest;time zone\nA2;22.03.2031 8:00;10:00;Нина;Europe/Berlin",
    ]
    for file in files:
        assert (await import_file(node, "bookings", file))["added"] == 1, file
    assert sorted(
        await exported_columns(node, "bookings", "starts_at", "ends_at", "seat_id", "guest", "note")
    ) == [
        (f"2031-03-{day}T10:00", f"2031-03-{day}T12:00", "A2", "Нина", 'The "new" team' * (day == 20))
        for day in range(10, 23)
    ]


async def test_past_or_unconfirmed_bookings_are_skipped_with_reason(node):
    libre = "User,Resource,Begin,End,Created,Reference Number\nNina,A1,"
    files = {
        f"seat;begin;end;guest;СТАТУС\nA1;{TIMES};Nina;Отменена": "cancelled",
        f"Room;Start time;End time;Created by;Approval status\nA1;{TIMES};nina;Awaiting approval": "requested",
        f"Raum;Anfangsdatum;Enddatum;Erstellt von;Genehmigungsstatus\nA1;{TIMES};nina;Genehmigung ausstehend": "requested",
        libre
        # 10 March is a Monday in both 2025 and 2031; the creation date selects 2025.
        + '"Mon, 3/10 2:00 PM","Mon, 3/10 4:00 PM",3/11/2025 9:15:00 AM,1': "past",
        libre + '"Tue, 3/10 2:00 PM","Tue, 3/10 4:00 PM",3/11/2026 9:15:00 AM,1': "past",
        "seat;begin;end;guest\nGone;10.03.2024 10:13;10.03.2024 12:00;Nina": "past",
        "seat;begin;end;guest\nВсего: 0;;;": "total",
    }
    for file, reason in files.items():
        view = await import_file(node, "bookings", file)
        assert report_counts(view) == (0, 0, 0, 1, 0), file
        assert [(each["line"], each["action"], each["reason"]) for each in view["preview"]] == [
            (2, "skipped", reason)
        ]
    assert not node.replica.state.bookings.by_id


async def test_dry_run_reports_detected_format_and_parsed_rows(node):
    table = (
        "Брони на март\nСтол;Дата;Время;Гость;Цена\nA1;10/03/2031;9:00–11:00;Нина;500\n"
        "A2;10/03/2031;9:00–11:00;Олег;500;наличными\n"
    ).encode("cp1251")
    view = await import_file(node, "bookings", table, dry=True)
    assert column_errors(view["lines"]) == [(3, "ambiguous-date", "Дата"), (4, "extra-cell", "#6")]
    view = await import_file(node, "bookings", table, dry=True, date_order="dmy", columns={"Цена": "note"})
    reading = view["reading"]
    assert [reading[each] for each in ("encoding", "delimiter", "header_line", "date_order")] == [
        "windows-1251",
        ";",
        2,
        "dmy",
    ]
    assert [each["field"] for each in reading["columns"]] == ["seat", "date", "time", "guest", "note"]
    assert [(each["action"], each["values"]) for each in view["preview"]] == [
        ("added", {"space": "hq", "seat": "A1", "starts": "2031-03-10 09:00", "ends": "2031-03-10 11:00", "guest": "Нина", "note": "500"})
    ]  # fmt: skip
    answer = await node.post(IMPORT, {"what": "people"} | file_body(table), await node.admin())
    problem = await expect_problem(answer, 422, "import-refused")
    assert [each["heading"] for each in problem["reading"]["columns"]][:2] == ["Стол", "Дата"]


async def test_empty_or_oversized_table_is_rejected_with_error_code(node, monkeypatch):
    admin = await node.admin()
    monkeypatch.setattr("deskraft.api.imports.routes.MAX_FILE_BYTES", 100)
    for text, code in (("", "empty-file"), ("login\n" + "a" * 100, "file-too-large")):
        answer = await node.post(IMPORT, {"what": "people", "csv": text}, admin)
        assert (await expect_problem(answer, 422, "import-refused"))["lines"][0]["code"] == code
    for body in ({}, {"csv": "login", "file": ""}, {"file": "", "encoding": "zlib"}):
        await expect_problem(await node.post(IMPORT, {"what": "people", **body}, admin), 422, "invalid-body")


async def test_seat_import_handles_cyrillic_and_lookalike_names(node):
    await import_file(node, "seats", "seat_id,name\n1,Стол 1")
    before = await exported_columns(node, "seats", "seat_id", "label", "zone", "floor")
    assert before[-1] == ("1", "Стол 1", "", "")
    table = "Место;ЗОНА;Этаж\nКабинет 1;Юг;2\nБ3;;\nВ3;;\nКухня;;\nА2;Окно;\na1;Дверь;\nКухня;;\nИтого;6;"
    view = await import_file(node, "seats", table, dry=True)
    assert [(each["values"]["seat"], each["before"]) for each in view["preview"] if each["action"] == "changed"] == [
        ("A2", {"zone": ""}), ("A1", {"zone": ""}),
    ]  # fmt: skip
    assert report_counts(view) == report_counts(await import_file(node, "seats", table)) == (4, 2, 1, 1, 0)
    after = await exported_columns(node, "seats", "seat_id", "label", "zone", "floor")
    assert after[:2] == [("A1", "Desk A1", "Дверь", ""), ("A2", "Desk A2", "Окно", "")]
    assert after[len(before) - 1 :] == [
        ("1", "Стол 1", "", ""), ("Kabinet-1", "Кабинет 1", "Юг", "2"), ("B3", "Б3", "", ""), ("V3", "В3", "", ""),
        ("Kukhnya", "Кухня", "", ""),
    ]  # fmt: skip
    assert report_counts(await import_file(node, "seats", table)) == (0, 0, 7, 1, 0)


@pytest.mark.slow
async def test_seat_exports_of_other_systems_import_idempotently(node):
    files = [
        '"Name","Status"\n"Booth 4","Hidden"',
        '"Имя","Статус","Планировщик","Место"\n"Зал","Доступен","Default","Мансарда"',
        "seat;retired\nC1;ИСТИНА\nC2;FALSCH",
        '"Area","Room","Start time"\n"Main","Hall","09:00"\n"Main","Hall","11:00"',
        "Место;Подпись\nСтол 9;У окна",
    ]
    known = len(await exported_columns(node, "seats", "seat_id"))
    for file in files * 2:
        await import_file(node, "seats", file)
    assert (await exported_columns(node, "seats", "label", "zone", "retired"))[known:] == [
        ("Зал", "Мансарда", "no"), ("C2", "", "no"), ("Hall", "", "no"), ("У окна", "", "no"),
        ("Booth 4", "", "yes"), ("C1", "", "yes"),
    ]  # fmt: skip
    view = await import_file(
        node, "seats", "seat;zone;retired\nA1;;ja\nD1;;maybe\nD2;North;\nd2;South;\n;North;", dry=True
    )
    assert column_errors(view["warnings"]) == [(2, "seat-not-retired", "retired"), (3, "seats-left-out", "")]
    assert column_errors(view["lines"]) == [
        (3, "invalid-flag", "retired"),
        (5, "seat-exists", "seat"),
        (6, "missing-value", "seat"),
    ]


async def test_inconsistent_rows_produce_errors_or_warnings(node):
    view = await import_file(node, "seats", "Room,Desk\nNorth,7\nSouth,7\nSouth Total,1", dry=True)
    assert column_errors(view["lines"]) == [(3, "seat-exists", "Desk")] and view["skipped"] == 1
    table = f"seat;date;begin;end;guest\nA1;11.03.2031;{TIMES};Nina\nA2;;10:00;12:00;Nina"
    view = await import_file(node, "bookings", table, dry=True)
    assert column_errors(view["warnings"] + view["lines"]) == [
        (2, "date-ignored", "date"),
        (3, "invalid-time", "date"),
    ]
    view = await import_file(
        node, "bookings", "seat;date;time;guest\nA1;10.03.2031;2-4 PM;N\nA2;10.03.2031;11-1 PM;N", dry=True
    )
    assert [each["values"]["starts"][-5:] for each in view["preview"]] == ["14:00", "11:00"]


async def test_zone_names_differing_only_in_whitespace_are_merged(node):
    view = await import_file(
        node, "seats", "seat;zone;Features\nA1;North wing;window, sofa\n---;---\nA2;North\xa0 wing;"
    )
    assert column_errors(view["warnings"]) == [(2, "unknown-attribute", "Features")] and view["rows"] == 2
    assert (await exported_columns(node, "seats", "zone", "attributes"))[:2] == [
        ("North wing", "window"),
        ("North wing", ""),
    ]


@pytest.mark.real_clock  # The workbook goes through the real parser process.
async def test_people_import_keeps_names_groups_and_blocked_status(node):
    await node.post("/api/v1/admin/groups", {"id": "sales", "name": "Продажи"}, await node.admin())
    files = [
        "ЛОГИН;ФИО;Группа\nnina;Нина Орлова;продажи".encode("cp1251"),
        "Benutzername;Vorname;Name\njuergen;Jürgen;Weiß".encode("cp1252"),
        workbook(["Логин", "Фамилия", "Имя"], ["oleg", "Ким", "Олег"]),
        '"Username","Status","Groups"",Badge"",Car"\n"pat","Active","Продажи","4",""',
        "Login,Name,Surname\nmstone,Mary,Stone",
        "Login,Name,Surname\nwlee,Wei Lee,Lee",
        "login;group\nsam;\nSAM;sales",
    ]
    for file in files:
        assert (await import_file(node, "people", file))["added"] == 1
    view = await import_file(
        node, "people", "login,role,staff_of,blocked\ntom,user,,yes\numa,admin,hq,no\nnina,user,,yes"
    )
    assert column_errors(view["warnings"]) == [
        (3, "role-not-imported", "role"), (3, "staff-not-imported", "staff_of"),
    ]  # fmt: skip
    assert sorted(await exported_columns(node, "people", "login", "display_name", "groups", "blocked", "staff_of")) == [
        ("juergen", "Jürgen Weiß", "", "no", ""), ("mstone", "Mary Stone", "", "no", ""),
        ("nina", "Нина Орлова", "sales", "yes", ""), ("oleg", "Олег Ким", "", "no", ""),
        ("pat", "", "sales", "no", ""), ("sam", "", "sales", "no", ""), ("tom", "", "", "yes", ""), ("uma", "", "", "no", ""),
        ("wlee", "Wei Lee", "", "no", ""),
    ]  # fmt: skip


async def test_closure_import_parses_hours_and_date_ranges(node):
    files = [
        "date;open;close\n07.03.2031;9:00;15:00",
        "date;until\n01.05.2031;04.05.2031",
        "Datum;von;bis;Grund\n24.12.2031;9.00;12.00;Heiligabend",
        "Даты;Часы работы\n29.12.2031 – 30.12.2031;10-16\n31.12.2031;выходной",
    ]
    for file in files:
        view = await import_file(node, "closures", file)
        assert view["added"] == view["rows"] and all(each["field"] for each in view["reading"]["columns"])
    assert await exported_columns(node, "closures", "first", "last", "opens", "closes") == [
        ("2031-03-07", "2031-03-07", "09:00", "15:00"), ("2031-05-01", "2031-05-04", "", ""),
        ("2031-12-24", "2031-12-24", "09:00", "12:00"), ("2031-12-29", "2031-12-30", "10:00", "16:00"),
        ("2031-12-31", "2031-12-31", "", ""),
    ]  # fmt: skip
    answer = await node.post(
        CLOSURES, file_body("date;opens\n08.03.2031 14:00;\n09.03.2031;9:00"), await node.admin()
    )
    problem = await expect_problem(answer, 422, "import-refused")
    assert [(each["line"], each["code"]) for each in problem["lines"]] == [
        (2, "invalid-date"),
        (3, "invalid-body"),
    ]


@pytest.mark.system
@pytest.mark.parametrize("form", ["format=csv", "delimiter=semicolon", "format=xlsx"])
async def test_export_has_no_formulas_and_reimports_unchanged(node, form):
    admin = await node.admin()
    odd = ["a;=1+1;b", 'a,"=1"', "'=1", "@a", " two  spaces\xa0here ", "007", "<a&b>_x0041_"]

    async def post(path, body):
        answer = await node.post("/api/v1/" + path, body, admin)
        assert answer.status < 300, await answer.text()

    for number, text in enumerate(odd):
        await post("admin/spaces/hq/seats", {"id": f"N{number}", "label": text, "zone": text, "width": 150})
        booking = {"space_id": "hq", "seat_id": f"N{number}", "starts_at": "2026-12-01T10:00:00+03:00"}
        await post("bookings", booking | {"guest": {"name": text}, "note": text})
        for space in ("hq", "berlin"):
            await post(f"admin/spaces/{space}/days", {"first": f"2031-03-1{number}", "reason": text})
    await import_file(node, "people", "login,blocked,name\n+7900,yes,=Nina")
    for what in ("people", "seats", "bookings", "closures"):
        before = await exported_rows(node, f"what={what}")
        data = await (await node.get(f"{EXPORT}?what={what}&{form}", admin)).read()
        if form == "format=xlsx":
            cells = [cell for row in openpyxl.load_workbook(io.BytesIO(data)).active for cell in row]
            assert {cell.data_type for cell in cells if isinstance(cell.value, str)} == {"s"}
            assert what == "people" or set(odd[:4]) <= {cell.value for cell in cells}
        for separator in ",;\t" if form != "format=xlsx" else "":
            cells = [
                cell for row in csv.reader(io.StringIO(data.decode()), delimiter=separator) for cell in row
            ]
            assert not [cell for cell in cells if cell.startswith(tuple("=+-@"))]
        view = await import_file(node, what, data, space_id=None)
        assert (view["added"], view["changed"], view["warnings"]) == (0, 0, []) and view["unchanged"], what
        assert await exported_rows(node, f"what={what}") == before
