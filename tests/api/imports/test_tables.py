"""Tests for table import and export: Deskraft's own format, other systems' exports, and per-line errors."""
# ruff: noqa: E501 - tables stand here as they are exported

import csv
import io
from typing import Any

import pytest

from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.imports import exported_rows, report_counts
from tests.api.support.paths import EXPORT, IMPORT
from tests.api.support.spaces import define_seat_fields

# Sample LibreBooking exports. The resources header lacks its closing quote, as it does in LibreBooking's template.
LIBRE_USERS = """\
"First Name","Last Name","Username","Email","Phone","Organization","Position","Created","Last Login","Status","Credits","Color","Timezone","Language","Groups"
"Ada","Lovelace","ada","ada@example.com","","","","1/5/26 9:00 AM","11/2/26 8:00 AM","Active","","","Europe/Moscow","en_us","Founders"
"Bob","Miller","bob","bob@example.com","","","","1/5/26 9:00 AM","11/2/26 8:00 AM","Active","","","Europe/Moscow","en_us",""
"""
LIBRE_RESOURCES = """\
"Name","Status","Schedule","Resource Type","Sort Order","Location","Maximum Concurrent Reservations
"Desk 12","Available","Default","",0,"Attic","",""
"A1","Available","Default","",1,"","",""
"""
LIBRE_RESERVATIONS = """\
"User","Resource","Title","Description","Begin","End","Duration","Created","Last Modified","Reference Number","Check In Time","Check Out Time","Original End"
"Ada Lovelace","A1","Workshop","bring
a projector","Tue, 12/1 10:00 AM","Tue, 12/1 12:00 PM","2 hours","11/20/2026 9:15:00 AM","","5f1","","",""
"Bob Miller","Desk A2","","","Mon, 1/4 9:00 AM","Mon, 1/4 10:00 AM","1 hour","11/20/2026 9:15:00 AM","","5f2","","",""
"Bob Miller","A2","","","Fri, 11/20 9:00 AM","Fri, 11/20 10:00 AM","1 hour","11/01/2026 9:15:00 AM","","5f3","","",""
"""
MRBS_REPORT = """\
"Brief description";"Area";"Room";"Start time";"End time";"Duration";"Full Description";"Type";"Created by";"Last updated"
"Writing";"Berlin";"D1";"10:00 - Tuesday 01 December 2026";"11:00 - Tuesday 01 December 2026";"1 hour";"";"Internal";"ada (Ada Lovelace)";"09:00 - Monday"
"Talk";"Berlin";"D2";"Wednesday, December 2, 2026 at 2:00\u202fPM";"Wednesday, December 2, 2026 at 3:00\u202fPM";"1 hour";"";"Internal";"carl";""
"""


async def imported(node: Node, what: str, text: str, *, dry: bool = False, **more: str) -> dict[str, Any]:
    body = {"what": what, "csv": text, **more}
    answer = await node.post(IMPORT + ("?dry_run=true" if dry else ""), body, await node.admin())
    assert answer.status == 200, await answer.text()
    view: dict[str, Any] = await answer.json()
    return view


async def test_librebooking_exports_are_imported(node: Node) -> None:
    """People keep their groups, and seat ids are derived from names. Bookings have no year and match users by full name."""
    admin = await node.admin()
    await node.post("/api/v1/admin/groups", {"id": "founders", "name": "Founders"}, admin)
    assert report_counts(await imported(node, "people", LIBRE_USERS, dry=True)) == (2, 0, 0, 0, 0)
    assert node.replica.state.user_by_login_key("ada") is None, "a dry run changes nothing"
    assert report_counts(await imported(node, "people", LIBRE_USERS)) == (2, 0, 0, 0, 0)
    assert report_counts(await imported(node, "people", LIBRE_USERS)) == (0, 0, 2, 0, 0)
    people = {row["login"]: row for row in await exported_rows(node, "what=people&role=user")}
    assert people["ada"]["groups"] == "founders" and people["bob"]["groups"] == ""

    assert report_counts(await imported(node, "seats", LIBRE_RESOURCES, space_id="hq")) == (1, 0, 1, 0, 0)
    seats = {row["seat_id"]: row for row in await exported_rows(node, "what=seats&space_id=hq")}
    assert (seats["Desk-12"]["label"], seats["Desk-12"]["zone"]) == ("Desk 12", "Attic")

    assert report_counts(await imported(node, "bookings", LIBRE_RESERVATIONS, space_id="hq")) == (
        2,
        0,
        0,
        1,
        0,
    )
    rows = await exported_rows(node, "what=bookings&space_id=hq")
    assert [(row["seat_id"], row["starts_at"], row["ends_at"], row["login"], row["note"]) for row in rows] == [
        ("A1", "2026-12-01T10:00:00+03:00", "2026-12-01T12:00:00+03:00", "ada", "Workshop – bring a projector"),
        ("A2", "2027-01-04T09:00:00+03:00", "2027-01-04T10:00:00+03:00", "bob", ""),
    ]  # fmt: skip


async def test_mrbs_report_is_imported(node: Node) -> None:
    """MRBS spells dates out, its areas map to spaces, and "login (Full Name)" matches an account by login."""
    await node.register("ada")
    assert report_counts(await imported(node, "bookings", MRBS_REPORT)) == (2, 0, 0, 0, 1)
    rows = await exported_rows(node, "what=bookings&from=2026-12-01&to=2026-12-02")
    assert [
        (row["space_id"], row["seat_id"], row["starts_at"], row["login"], row["guest"]) for row in rows
    ] == [
        ("berlin", "D1", "2026-12-01T10:00:00+01:00", "ada", ""),
        ("berlin", "D2", "2026-12-02T14:00:00+01:00", "", "carl"),
    ]
    assert len(await exported_rows(node, "what=bookings&from=2026-12-02")) == 1


async def test_exported_tables_reimport_as_unchanged(node: Node) -> None:
    """Text that a spreadsheet would treat as a formula is escaped on export and unescaped on import."""
    token = await node.user("ada")
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00", "note": "=1+1"}
    assert (await node.post("/api/v1/bookings", body, token)).status == 201
    admin = await node.admin()
    for what in ("people", "seats", "bookings"):
        table = await (await node.get(f"{EXPORT}?what={what}", admin)).text()
        view = await imported(node, what, table)
        assert view["unchanged"] == view["rows"] > 0, (what, view)
    assert (await exported_rows(node, "what=bookings"))[0]["note"] == "'=1+1"
    assert await exported_rows(node, "what=bookings&status=cancelled") == []


async def test_any_invalid_line_rejects_whole_import(node: Node) -> None:
    """Errors from API validation and from the state machine are both reported with their line numbers."""
    await node.register("ada")
    table = (
        "space_id,seat_id,starts_at,ends_at,login,note\n"
        "hq,A1,2026-12-01 10:00,2026-12-01 11:00,ada,fine\n"
        'hq,A1,2026-12-01 10:00,2026-12-01 12:00,ada,"over\ntwo lines"\n'
        "hq,A9,2026-12-01 10:00,2026-12-01 11:00,ada,\n"
        "moon,A1,2026-12-01 10:00,2026-12-01 11:00,ada,\n"
        "hq,A2,some day,2026-12-01 11:00,ada,\n"
        "hq,A2,2026-12-01 10:00,2026-12-01 10:30,ada,\n"
        "hq,A3,2026-12-01 10:00,2026-12-01 11:00,eve,\n"
        "hq,A3,2026-12-01 06:00,2026-12-01 07:00,ada,\n"
    )
    expected = [
        (3, "seat-taken", ""), (5, "unknown-seat", "A9"), (6, "unknown-space", "moon"), (7, "invalid-time", "some day"),
        (8, "off-grid", ""), (9, "user-not-found", "eve"), (10, "closed", ""),
    ]  # fmt: skip
    view = await imported(node, "bookings", table, dry=True)
    assert [(each["line"], each["code"], each["value"]) for each in view["lines"]] == expected
    answer = await node.post(IMPORT, {"what": "bookings", "csv": table}, await node.admin())
    problem = await expect_problem(answer, 422, "import-refused")
    assert [each["line"] for each in problem["lines"]] == [5, 6, 7, 8, 9]
    only_taken = "\n".join(table.split("\n")[:4]) + "\n"
    answer = await node.post(IMPORT, {"what": "bookings", "csv": only_taken}, await node.admin())
    problem = await expect_problem(answer, 422, "import-refused")
    assert [(each["line"], each["code"]) for each in problem["lines"]] == [(3, "seat-taken")]
    assert not node.replica.state.bookings.by_id


async def test_idempotent_import_retry_returns_first_response(node: Node) -> None:
    admin = await node.admin()
    body = {"what": "people", "csv": "login\nada\n"}
    first = await (await node.post(IMPORT, body, admin, Idempotency_Key="k")).json()
    again = await (await node.post(IMPORT, body, admin, Idempotency_Key="k")).json()
    assert first == again and first["added"] == 1


async def test_imported_user_can_log_in_after_password_reset(node: Node) -> None:
    await imported(node, "people", "login\nada\n")
    wrong = await node.post("/api/v1/auth/login", {"login": "ada", "password": "!"})
    await expect_problem(wrong, 401, "wrong-credentials")
    (row,) = await exported_rows(node, "what=people&search=ada")
    reset = await node.post(f"/api/v1/admin/users/{row['id']}/reset-password", {}, await node.admin())
    password = (await reset.json())["one_time_password"]
    assert password != PASSWORD and await node.tokens("ada", password)


@pytest.mark.slow
async def test_closures_are_imported_from_table_and_public_holidays(node: Node) -> None:
    """Holidays do not overwrite days with special hours, and the admin must decide what happens to affected bookings."""
    admin, path = await node.admin(), "/api/v1/admin/spaces/hq/closures"
    token = await node.user("ada")
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": "2027-01-05T10:00:00+03:00"}
    assert (await node.post("/api/v1/bookings", body, token)).status == 201
    table = "first,last,opens,closes,reason\n2027-01-02,,10:00,16:00,Short\n2026-12-31,,,,Party\n"
    answer = await node.post(path, {"csv": table}, admin)
    assert answer.status == 200, await answer.text()
    wish: dict[str, Any] = {"country": "RU", "year": 2027, "language": "ru"}
    problem = await expect_problem(await node.post(path, wish, admin), 409, "affected-changed")
    wish |= {"affected_token": problem["affected"]["token"], "if_affected": "keep"}
    assert (await node.post(path, wish, admin)).status == 200
    rows = await exported_rows(node, "what=closures&space_id=hq")
    assert [(row["first"], row["last"], row["opens"], row["reason"]) for row in rows][:4] == [
        ("2026-12-31", "2026-12-31", "", "Party"),
        ("2027-01-01", "2027-01-01", "", "Новогодние каникулы"),
        ("2027-01-02", "2027-01-02", "10:00", "Short"),
        ("2027-01-03", "2027-01-06", "", "Новогодние каникулы"),
    ]
    text = await (await node.get(f"{EXPORT}?what=closures", admin)).text()
    assert (await node.post(path, {"csv": text}, admin)).status == 200
    assert await exported_rows(node, "what=closures&space_id=hq") == rows
    answer = await node.post(path, {"csv": "first\n2027-02-30\n"}, admin)
    assert (await expect_problem(answer, 422, "import-refused"))["lines"][0]["line"] == 2
    for wrong in (
        {},
        {"country": "RU"},
        {"country": "XX", "year": 2027},
        {"country": "RU", "year": 2027, "csv": "first\n"},
    ):
        await expect_problem(await node.post(path, wrong, admin), 422, "invalid-body")


async def test_holiday_import_opens_official_working_saturday(node: Node) -> None:
    admin, token = await node.admin(), await node.user("ada")
    changed = await node.patch("/api/v1/admin/spaces/hq", {"hours": {"sat": None, "sun": None}}, admin)
    assert changed.status == 200, await changed.text()
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": "2027-02-20T10:00:00+03:00"}
    await expect_problem(await node.post("/api/v1/bookings", body, token), 422, "closed")
    answer = await node.post("/api/v1/admin/spaces/hq/closures", {"country": "RU", "year": 2027}, admin)
    assert answer.status == 200, await answer.text()
    assert (await node.post("/api/v1/bookings", body, token)).status == 201


async def test_missing_region_is_warned_of_only_where_regions_differ(node: Node) -> None:
    admin = await node.admin()
    britain, england, poland, france = [
        await (await node.get(f"/api/v1/admin/holidays?year=2027&country={query}", admin)).json()
        for query in ("GB", "GB&region=ENG", "PL", "FR")
    ]
    assert "ENG (England)" in britain["warning"] and not britain["moved_days_unknown"]
    assert len(england["days"]) == len(britain["days"]) + 2
    assert england["warning"] == poland["warning"] == "" and poland["regions"] == []
    assert {"code": "971", "name": "Guadeloupe"} in france["regions"]
    closed = await node.post("/api/v1/admin/spaces/hq/closures", {"country": "GB", "year": 2027}, admin)
    assert (await closed.json())["warning"] == britain["warning"]


async def test_holiday_import_warns_if_substitute_days_off_are_unknown_for_year(node: Node) -> None:
    admin, path = await node.admin(), "/api/v1/admin/holidays"
    known, unknown, never = [
        await (await node.get(f"{path}?{query}", admin)).json()
        for query in ("country=RU&year=2027", "country=RU&year=2090", "country=PL&year=2090")
    ]
    assert known["working_days"] == [{"date": "2027-02-20", "name": "Working day"}]
    assert "RU in 2090" in unknown["warning"] and known["warning"] == never["warning"] == ""
    assert unknown["moved_days_unknown"] and not known["moved_days_unknown"]
    for query in ("?dry_run=true", ""):
        closed = await node.post(
            f"/api/v1/admin/spaces/hq/closures{query}", {"country": "RU", "year": 2090}, admin
        )
        assert (await closed.json())["warning"] == unknown["warning"]


async def test_holidays_route_lists_countries_regions_and_days(node: Node) -> None:
    admin, path = await node.admin(), "/api/v1/admin/holidays"
    countries = (await (await node.get(path, admin)).json())["countries"]
    assert {"code": "DE", "regions": []} in countries and len(countries) > 200
    (germany,) = (await (await node.get(f"{path}?country=DE", admin)).json())["countries"]
    assert "BY" in germany["regions"]
    view = await (await node.get(f"{path}?country=DE&region=BY&year=2027", admin)).json()
    assert {"date": "2027-01-06", "name": "Epiphany"} in view["days"]
    for query in (
        "year=2027",
        "country=XX",
        "country=XX&year=2027",
        "country=Russia&year=2027",
        "country=RU&year=27",
    ):
        await expect_problem(await node.get(f"{path}?{query}", admin), 422, "invalid-parameter")


@pytest.mark.parametrize(
    ("cells", "code"),
    [
        ("12/11/2026 10:00,12/11/2026 11:00,", "ambiguous-date"),
        ("0001-01-01 00:00,0001-01-01 01:00,", "invalid-time"),
        ("9999-12-31 10:00,9999-12-31 11:00,", "invalid-time"),
        ("2026-12-01 10:00,2026-12-01 11:00,perhaps", "unknown-status"),
        ("2026-12-01 10:00,2026-12-01 11:00,Confirmed", None),
    ],
)
async def test_ambiguous_booking_date_or_status_is_an_import_error(
    node: Node, cells: str, code: str | None
) -> None:
    table = f"seat,guest,starts_at,ends_at,status\nA1,Vera,{cells}\n"
    view = await imported(node, "bookings", table, dry=True, space_id="hq")
    assert [(each["line"], each["code"]) for each in view["lines"]] == ([(2, code)] if code else [])
    assert view["added"] == (code is None)


async def test_seat_floor_rotation_and_fields_survive_import_and_export(node: Node) -> None:
    await define_seat_fields(node)
    table = 'seat_id,retired,floor,turn,fields\nN1,no,2,90,"screen=27,side=south,standing"\nN2,yes,,0,\n'
    assert (await imported(node, "seats", table, space_id="hq"))["added"] == 2
    assert (await imported(node, "seats", table, space_id="hq"))["unchanged"] == 2
    rows = await exported_rows(node, "what=seats&space_id=hq")
    for given, row in zip(csv.DictReader(io.StringIO(table)), rows[-2:], strict=True):
        assert given.items() <= row.items()
    wrong = 'seat_id,turn,fields\nA1,360,\nA2,,screen>=27\nA3,,sofa\nB1,,"screen=1,screen=2"\n'
    view = await imported(node, "seats", wrong, dry=True, space_id="hq")
    assert [each["line"] for each in view["lines"]] == [2, 3, 4, 5]


async def test_import_processed_in_batches_reports_correct_line_numbers(node: Node, monkeypatch) -> None:
    monkeypatch.setattr("deskraft.api.imports.routes.BOOKINGS_A_TURN", 1)
    table = "seat,guest,starts_at,ends_at\n" + "".join(
        f"{seat},Vera,2026-12-01 10:00,2026-12-01 11:00\n" for seat in ("A1", "nowhere", "A2", "A1")
    ).replace("Vera", "Nina", 1)
    view = await imported(node, "bookings", table, dry=True, space_id="hq")
    assert [each["line"] for each in view["lines"]] == [3, 5]
    assert report_counts(await imported(node, "bookings", LIBRE_RESERVATIONS, space_id="hq")) == (
        2,
        0,
        0,
        1,
        2,
    )
