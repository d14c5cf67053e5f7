"""Tests of `deskraft month`."""

from aiohttp import web

from tests.client.fake import ok

CALL = "GET /api/v1/admin/reports/people"
USAGE = {
    "desk_hours": 2.3333, "room_hours": 0, "charged_desk_hours": 3, "charged_room_hours": 0, "charged_days": 1,
    "no_shows": 1,
}  # fmt: skip
SALE = {
    "date": "2028-02-03",
    "kind": "plan",
    "unit": "day",
    "amount": 9,
    "until": "2028-03-02",
    "reason": None,
}


def test_month_prints_its_rows_and_saves_a_workbook(shell, node, tmp_path):
    shell("login", "admin")
    rows = [
        USAGE | {"kind": "group", "name": "Acme", "user": None, "sales": [SALE]},
        USAGE | {"kind": "guest", "name": "[b]Ada", "user": None},
        USAGE | {"kind": "anonymous", "name": "", "user": None},
    ]
    period = {"space_id": None, "first_date": "2028-02-01", "last_date": "2028-02-29"}
    node.on(CALL, ok(period | {"total": USAGE, "rows": rows, "charges_incomplete": True}))
    result = shell("month", "2028-02")
    assert node.asked(CALL)[0].query == {"from": "2028-02-01", "to": "2028-02-29"}
    assert "[b]Ada (guest) 2.33 0 3 desk hours, 1 desk day 1 Names deleted" in " ".join(result.stdout.split())
    assert "Acme (group)" in result.stdout and "2028-02-03 plan: 9 desk days" in result.stdout
    assert "until 2028-03-02" in result.stdout
    assert "Charges may be missing" in result.stderr
    node.on(CALL, lambda: web.Response(body=b"workbook"))
    assert shell("month", "2028-02", "--xlsx", str(tmp_path / "m.xlsx")).exit_code == 0
    assert (tmp_path / "m.xlsx").read_bytes() == b"workbook"
    assert shell("month", "2028-13").exit_code == 2
