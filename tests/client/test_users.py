"""Tests of the requests, output and exit codes of `deskraft password | sessions | export | erase | user | audit`."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import msgspec
import pytest
from aiohttp import web

from tests.client.fake import BOOKING, FakeNode, ok, problem
from tests.client.support.samples import ANN, AT, USERS
from tests.client.support.shell import Shell

LOGIN = {"id": "s-1", "created_at": AT, "refreshed_at": AT, "expires_at": AT, "current": True}
FIXED_DESK = {
    "id": "f1", "space_id": "hq", "seat_id": "A1", "user_id": "u-1", "user": {"id": "u-1", "login": "annie"},
    "from": "2026-12-01", "until": None, "weekdays": ["mon"], "status": "active", "revision": "7.0", "released": [],
}  # fmt: skip


@pytest.mark.parametrize("name", ["block", "unblock", "end-sessions", "promote", "demote"])
def test_user_command_targets_exact_login_ignoring_case(deskraft: Shell, node: FakeNode, name: str) -> None:
    node.on(f"GET {USERS}", ok({"items": [{**ANN, "id": "u-2", "login": "annie2"}, ANN], "next": None}))
    node.on(f"POST {USERS}/u-1/{name}", ok({}))
    result = deskraft("user", name, "Annie")
    assert (result.exit_code, result.stdout[:6]) == (0, "Annie "), result.output
    assert len(node.asked(f"POST {USERS}/u-1/{name}")) == 1
    node.on(f"POST {USERS}/u-1/{name}", problem(409, "last-administrator"))
    assert deskraft("user", name, "annie").exit_code == 1


def test_user_reset_prints_one_time_password(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"POST {USERS}/u-1/reset-password", ok({"user_id": "u-1", "one_time_password": "abcd-efgh"}))
    assert deskraft("user", "reset", "annie").stdout == "One-time password of annie: abcd-efgh\n"


def test_users_are_listed(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {USERS}", ok({"items": [{**ANN, "blocked_at": AT}], "next": None}))
    line = deskraft("user", "list", "ann").stdout.splitlines()[1]
    assert line.split() == ["annie", "user", "blocked", "2026-11-22", "12:00", "u-1"]
    assert json.loads(deskraft("user", "list", "--json").stdout)["items"][0]["login"] == "annie"


def test_password_command_sends_old_and_new_password(deskraft: Shell, node: FakeNode) -> None:
    given = {"DESKRAFT_PASSWORD": "old one", "DESKRAFT_NEW_PASSWORD": "new one"}
    node.on("POST /api/v1/me/password", ok({}))
    assert deskraft("password", **given).exit_code == 0
    (asked,) = node.asked("POST /api/v1/me/password")
    assert asked.body == {"old_password": "old one", "new_password": "new one"}
    node.on("POST /api/v1/me/password", problem(403, "wrong-password"))
    assert deskraft("password", **given).exit_code == 1


def test_sessions_are_listed_and_ended(deskraft: Shell, node: FakeNode) -> None:
    node.on("GET /api/v1/me/sessions", ok({"items": [LOGIN]}))
    node.on("DELETE /api/v1/me/sessions/s-1", ok({}))
    node.on("POST /api/v1/auth/logout-everywhere", ok({}))
    assert deskraft("sessions").stdout.splitlines()[1].split()[:3] == ["s-1", "2026-11-22", "12:00"]
    assert deskraft("sessions", "--end", "s-1").exit_code == 0
    assert deskraft("sessions", "--end", "s-1", "--end-all").exit_code == 2
    assert deskraft("sessions", "--end-all").exit_code == 0
    assert deskraft("sessions").exit_code == 1, "logged out"


def test_personal_export_file_is_readable_only_by_owner(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    mails: dict[str, Any] = {
        "address": None,
        "confirmed": False,
        "language": "en",
        "kinds": [],
        "remind_minutes": 0,
        "available": True,
    }
    kept = {"profile": ANN, "notifications": mails, "sessions": [LOGIN]}
    node.on("GET /api/v1/me/export", ok(kept | {"bookings": [], "series": [], "waiting": [], "next": None}))
    file = tmp_path / "me.json"
    assert deskraft("export", str(file)).exit_code == 0
    assert json.loads(file.read_text())["profile"]["login"] == "annie"
    assert file.stat().st_mode & 0o077 == 0
    assert json.loads(deskraft("export").stdout)["sessions"][0]["id"] == "s-1"
    assert deskraft("export", str(tmp_path / "no" / "where")).exit_code == 2


def test_erase_requires_confirmation_and_password(deskraft: Shell, node: FakeNode) -> None:
    node.on("DELETE /api/v1/me", ok({}))
    assert deskraft("erase").exit_code == 1
    assert not node.asked("DELETE /api/v1/me")
    assert deskraft("erase", "--yes", DESKRAFT_PASSWORD="secret one").exit_code == 0
    assert node.asked("DELETE /api/v1/me")[0].body == {"password": "secret one"}


def test_audit_lists_records_and_reports_pruned_count(deskraft: Shell, node: FakeNode) -> None:
    record = {
        "id": "7.1",
        "number": 3,
        "at": AT,
        "actor": "u-0",
        "actor_login": "admin",
        "what": "user-blocked",
    }
    record |= {"subject": "u-1", "subject_login": None, "detail": ""}
    node.on("GET /api/v1/admin/audit", ok({"items": [record], "forgotten": 2, "next": None}))
    result = deskraft("audit")
    assert result.stdout.splitlines()[1].split() == [
        "2026-11-22",
        "12:00",
        "admin",
        "user-blocked",
        "u-1",
        "7.1",
    ]
    assert "2 records are no longer kept" in result.stderr


def test_audit_is_exported_to_private_file(deskraft: Shell, node: FakeNode, tmp_path: Path) -> None:
    """The export fetches all pages, never overwrites an existing file, and leaves no file behind on failure."""
    records = [
        {"id": f"{number}.0", "number": number, "at": AT, "actor": "u-0", "actor_login": "ада", "what": "user-blocked",
         "subject": "u-1", "subject_login": None, "detail": "", "new": 1}
        for number in (3, 5, 9)
    ]  # fmt: skip
    export = "GET /api/v1/admin/audit/export"
    node.on(export, _lines(records[:2]), _lines(records[2:]), _lines([]))
    file = tmp_path / "audit.ndjson"
    result = deskraft("audit", "--export", str(file))
    assert "3 records" in result.stdout and "--after 9" in result.stdout
    assert [msgspec.json.decode(line)["number"] for line in file.read_bytes().splitlines()] == [3, 5, 9]
    assert file.stat().st_mode & 0o777 == 0o600
    assert [seen.query["after"] for seen in node.asked(export)] == ["0", "5", "9"]
    assert "already exists" in deskraft("audit", "--export", str(file)).stderr
    node.on(export, problem(403, "forbidden"))
    assert deskraft("audit", "--export", str(tmp_path / "other"), "--after", "9").exit_code == 1
    assert list(tmp_path.glob("*other*")) == []
    assert deskraft("audit", "--after", "9").exit_code == 2
    node.on(export, _lines(records[2:]), _lines([]))
    printed = deskraft("audit", "--export", "-", "--after", "5").stdout
    assert msgspec.json.decode(printed)["actor_login"] == "ада"


def _lines(records: list[Any]) -> Callable[[], web.StreamResponse]:
    text = msgspec.json.Encoder().encode_lines(records)
    return lambda: web.Response(body=text, content_type="application/x-ndjson")


def test_user_block_can_cancel_future_bookings(deskraft: Shell, node: FakeNode) -> None:
    live, over = {**BOOKING, "id": "b-1"}, {**BOOKING, "id": "b-2", "status": "cancelled"}
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"POST {USERS}/u-1/block", ok({}))
    node.on(f"GET {USERS}/u-1/bookings", ok({"items": [live, over], "next": None}))
    node.on("POST /api/v1/bookings/b-1/cancel", ok({**live, "status": "cancelled"}))
    node.on("GET /api/v1/assignments", ok({"items": [FIXED_DESK]}))
    node.on("DELETE /api/v1/spaces/hq/assignments/f1", ok({}))
    result = deskraft("user", "block", "annie", "--cancel-bookings")
    assert result.exit_code == 0 and "Bookings cancelled: 1. Fixed desks ended: 1." in result.stdout, (
        result.output
    )
    assert len(node.asked("POST /api/v1/bookings/b-1/cancel")) == 1


@pytest.mark.parametrize(("word", "last_day"), [("31.12.2030", "2030-12-31"), ("--clear", None)])
def test_user_last_day_sets_or_clears_the_date(deskraft: Shell, node: FakeNode, word, last_day) -> None:
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"POST {USERS}/u-1/last-day", ok({}))
    assert deskraft("user", "last-day", "annie").exit_code == 2
    result = deskraft("user", "last-day", "annie", word, "--json")
    assert (result.exit_code, json.loads(result.stdout)["last_day"]) == (0, last_day), result.output
    assert len(node.asked(f"POST {USERS}/u-1/last-day")) == 1


@pytest.mark.parametrize("earlier_day", ["2030-12-31", "2030-11-30", None])
def test_user_last_day_says_when_nothing_changed(deskraft: Shell, node: FakeNode, earlier_day) -> None:
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"GET {USERS}/u-1", ok({**ANN, "last_day": earlier_day}))
    node.on(f"POST {USERS}/u-1/last-day", ok({}))
    output = deskraft("user", "last-day", "annie", "31.12.2030").stdout
    is_repeated = earlier_day == "2030-12-31"
    assert ("Nothing changed" in output) == ("clear it and set it again" in output) == is_repeated
