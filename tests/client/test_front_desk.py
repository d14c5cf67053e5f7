"""Tests of the CLI commands for front desk staff, against a fake node."""

import json

import pytest
from aiohttp import web

from tests.client.fake import BOOKING, SPACE, FakeNode, ok, problem
from tests.client.support.samples import ALTERNATIVE, ANN, USERS
from tests.client.support.shell import Shell

DAY = "GET /api/v1/spaces/hq/day"
ITEM = {
    "id": "b1",
    "seat_id": "A1",
    "starts_at": "2026-12-01T10:00:00+03:00",
    "ends_at": "2026-12-01T11:00:00+03:00",
    "status": "confirmed",
    "checked_in": True,
    "user": {"id": "u1", "login": "annie", "display_name": None},
    "guest": None,
    "note": "quiet, please",
    "seat_unavailable": False,
    "assignment_id": None,
    "visitors": [],
    "no_show_from": None,
    "passes_paid": False,
    "began_at": None,
    "left_at": None,
    "revision": "7.0",
    "answers": {},
}


def test_space_day_prints_table_json_and_csv(deskraft: Shell, node: FakeNode) -> None:
    guest = {"user": None, "guest": {"name": "Vera"}, "note": None, "checked_in": False, "status": "released"}
    forgotten = guest | {"guest": None, "status": "completed"}
    items = [
        ITEM | {"visitors": [{"name": "Oleg"}]},
        ITEM | guest | {"id": "b2"},
        ITEM | forgotten | {"id": "b3"},
    ]
    day = {"space_id": "hq", "date": "2026-12-01", "timezone": "Europe/Moscow", "items": items}
    node.on(DAY, ok(day))
    lines = [line.split() for line in deskraft("space", "day", "hq", "2026-12-01").stdout.splitlines()[1:]]
    assert lines == [
        ["A1", "10:00–11:00", "annie", "is", "here", "quiet,", "please", "b1"],
        ["Oleg", "(visitor)"],
        ["A1", "10:00–11:00", "Vera", "(guest)", "released", "b2"],
        ["A1", "10:00–11:00", "–", "completed", "b3"],
    ]
    assert json.loads(deskraft("space", "day", "hq", "2026-12-01", "--json").stdout) == day
    node.on(DAY, lambda: web.Response(body=b"seat_id,id\r\nA1,b1\r\n", content_type="text/csv"))
    assert deskraft("space", "day", "hq", "2026-12-01", "--csv").stdout_bytes == b"seat_id,id\r\nA1,b1\r\n"
    assert node.asked(DAY)[-1].query == {"date": "2026-12-01", "format": "csv"}
    node.on(DAY, ok(day | {"items": []}))
    assert "No bookings in hq" in deskraft("space", "day", "hq", "2026-12-01").stdout


def test_staff_books_for_member_or_guest(deskraft: Shell, node: FakeNode) -> None:
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("GET /api/v1/people/annie", ok({"id": "u1", "login": "annie"}))
    node.on("POST /book", ok(BOOKING, 201))
    place = ("A1", "2026-12-01", "10:00")
    assert deskraft("book", *place, "--for", "annie", "--note", "as always").exit_code == 0
    assert deskraft("book", *place, "--guest", "Vera Orlova").exit_code == 0
    first, second = (asked.body for asked in node.asked("POST /book"))
    assert (first["user_id"], first["note"]) == ("u1", "as always")
    assert second["guest"] == {"name": "Vera Orlova"}
    assert "user_id" not in second and "note" not in second
    assert deskraft("book", *place, "--guest", "Vera", "--for", "annie").exit_code == 2
    node.on("POST /book", problem(409, "seat-taken", alternatives=[ALTERNATIVE]))
    output = deskraft("book", *place, "--guest", "Vera Orlova").stderr
    assert "--space hq --guest 'Vera Orlova'" in output
    assert "waitlist" not in output, "nobody waits for others"
    node.on("GET /api/v1/people/annie", problem(404, "user-not-found"))
    assert deskraft("book", *place, "--for", "annie").exit_code == 1


def test_staff_role_is_assigned_removed_and_shown(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"GET {USERS}/u-1", ok(ANN | {"staff_of": ["hq", "loft"]}))
    node.on(f"POST {USERS}/u-1/staff", ok({}))
    assert (
        deskraft("user", "staff", "annie", "hq", "loft").stdout
        == "annie works at the front desk of hq, loft.\n"
    )
    assert deskraft("user", "staff", "annie").stdout == "annie is no longer staff.\n"
    assert [each.body for each in node.asked(f"POST {USERS}/u-1/staff")] == [
        {"staff_of": ["hq", "loft"]},
        {"staff_of": []},
    ]
    assert "staff of hq, loft" in deskraft("user", "show", "annie").stdout


@pytest.mark.slow
def test_booking_requests_are_listed_approved_and_declined(deskraft: Shell, node: FakeNode) -> None:
    waits = {name: ITEM[name] for name in ("id", "seat_id", "starts_at", "ends_at", "user", "note")}
    waits |= {"created_at": "2026-11-30T10:00:00+03:00", "lapses_at": "2026-12-01T09:30:00+03:00"}
    path = "GET /api/v1/spaces/hq/requests"
    node.on(path, ok({"space_id": "hq", "timezone": "Europe/Moscow", "items": [waits]}))
    output = deskraft("space", "requests", "hq").stdout
    assert "annie" in output and "2026-12-01 09:30" in output
    node.on(path, ok({"space_id": "hq", "timezone": "Europe/Moscow", "items": []}))
    assert deskraft("space", "requests", "hq").stdout == "Nothing waits for approval in hq.\n"
    node.on("POST /api/v1/bookings/b1/approve", ok(BOOKING))
    node.on("POST /api/v1/bookings/b1/decline", ok(BOOKING | {"status": "declined"}))
    assert deskraft("space", "approve", "b1").stdout.startswith("Approved A1 in hq")
    assert deskraft("space", "decline", "b1", "--reason", "full").stdout.startswith("Declined A1 in hq")
    assert node.asked("POST /api/v1/bookings/b1/decline")[-1].body == {"reason": "full"}
    node.on("POST /book", ok(BOOKING | {"status": "requested"}, 201))
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    assert "Waits for approval: A1" in deskraft("book", "A1", "2026-12-01", "10:00").stdout
