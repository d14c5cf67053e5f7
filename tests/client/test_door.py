"""Tests of the requests and output of `deskraft space now | qr | kiosk`, against a fake node."""

from pathlib import Path

from aiohttp import web

from tests.client.fake import BOOKING, SPACE, FakeNode, ok, problem
from tests.client.support.shell import Shell

KIOSKS = "/api/v1/spaces/hq/kiosks"
CODE = {"link": "https://desks.example.org/#/door?space=hq&seat=A1", "size": 2, "path": "M0 0h1v1h-1z"}
KIOSK = {
    "id": "k1",
    "space_id": "hq",
    "seat_id": None,
    "name": "Lobby",
    "initials": True,
    "created_at": "2026-11-22T12:00:00+00:00",
    "key": "secret",
    "link": CODE | {"link": "https://desks.example.org/#/door/kiosk?key=secret"},
}


def test_space_now_lists_current_seat_states(deskraft: Shell, node: FakeNode) -> None:
    then = {"starts_at": "2026-12-01T14:00:00+03:00", "ends_at": "2026-12-01T15:00:00+03:00", "who": None}
    taken = {"id": "A1", "label": "A1", "state": "taken", "until": "2026-12-01T12:00:00+03:00", "who": None}
    seats = [
        taken | {"next": then},
        taken | {"id": "A2", "label": "A2", "state": "free", "until": None, "next": None},
    ]
    result = {"space_id": "hq", "name": "HQ", "timezone": "Europe/Moscow", "seats": seats}
    node.on("GET /api/v1/spaces/hq/now", ok(result))
    lines = [line.split() for line in deskraft("space", "now", "hq").stdout.splitlines()[1:]]
    assert lines == [
        ["A1", "taken", "2026-12-01", "12:00", "2026-12-01", "14:00–15:00"],
        ["A2", "free"],
    ]
    node.on("GET /api/v1/spaces/none/now", problem(404, "not-found"))
    assert deskraft("space", "now", "none").exit_code == 1


def test_space_qr_writes_html_sheet_of_codes(deskraft: Shell, node: FakeNode, tmp_path: Path) -> None:
    node.on("GET /api/v1/spaces/hq", ok(SPACE | {"name": "Desks & <more>"}))
    node.on("GET /api/v1/spaces/hq/qr", ok(CODE))
    sheet = tmp_path / "codes.html"
    result = deskraft("space", "qr", "hq", "--out", str(sheet))
    assert result.exit_code == 0 and "They lead to https://desks.example.org" in result.stdout
    assert [asked.query["seat_id"] for asked in node.asked("GET /api/v1/spaces/hq/qr")] == ["A1", "A2"]
    text = sheet.read_text(encoding="utf-8")
    assert text.count('<svg viewBox="-4 -4 10 10"><path d="M0 0h1v1h-1z"/></svg>') == 2
    assert "Desks &amp; &lt;more&gt;" in text and "<more>" not in text
    assert deskraft("space", "qr", "hq", "--seat", "A2", "--out", str(sheet)).exit_code == 0
    assert sheet.read_text(encoding="utf-8").count("<figure>") == 1
    result = deskraft("space", "qr", "hq", "--out", str(tmp_path / "missing/codes.html"))
    assert result.exit_code == 2 and "codes.html: cannot be written: No such file" in result.stderr


def test_kiosks_are_added_listed_and_removed(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"POST {KIOSKS}", ok(KIOSK, 201))
    made = deskraft("space", "kiosk", "add", "hq", "Lobby", "--initials")
    assert made.stdout == "https://desks.example.org/#/door/kiosk?key=secret\n"
    assert node.asked(f"POST {KIOSKS}")[0].body == {"name": "Lobby", "seat_id": None, "initials": True}
    node.on(
        f"GET {KIOSKS}",
        ok({"items": [KIOSK, KIOSK | {"id": "k2", "seat_id": "A1", "key": None, "link": None}]}),
    )
    output = deskraft("space", "kiosk", "list", "hq").stdout
    assert "key=secret" in output and "with initials" in output and "add another screen" in output
    node.on(f"DELETE {KIOSKS}/k1", lambda: web.Response(status=204))
    assert deskraft("space", "kiosk", "remove", "hq", "k1").exit_code == 0
    node.on(f"GET {KIOSKS}", problem(403, "forbidden"))
    assert deskraft("space", "kiosk", "list", "hq").exit_code == 1


def test_book_command_sends_here_field_only_if_here_option_is_given(deskraft: Shell, node: FakeNode) -> None:
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("POST /book", ok(BOOKING, 201))
    for more in ((), ("--here",)):
        assert deskraft("book", "A1", "2026-12-01", "10:00", *more).exit_code == 0
    assert [asked.body.get("here") for asked in node.asked("POST /book")] == [None, True]
