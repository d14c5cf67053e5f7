"""Tests for the security log over HTTP, and for the client's verification of the exported log."""

import asyncio
import random
from codecs import BOM_UTF8
from datetime import timedelta
from pathlib import Path
from typing import Any

import msgspec
import pytest
from click.testing import CliRunner
from msgspec.structs import replace

from deskraft.api.app import SERVICES
from deskraft.api.auth.failures import BURST_ENTRIES, origin_of
from deskraft.client.admin.security_log import RETENTION, verify
from deskraft.console import main
from deskraft.node.delivery.outbox import Deliver, Outbox
from deskraft.node.delivery.transports.syslog import message_of
from deskraft.node.replica import UnavailableError
from deskraft.statemachine.accounts.security_log.model import Failure
from deskraft.statemachine.limits import MAX_FAILURES_NOTED, SECURITY_LOG_DAYS
from deskraft.wire.security_log import SecurityReceiptView, SecurityRecordView
from tests.api.conftest import HOOK_URL, PASSWORD, Node, expect_problem
from tests.api.support.accounts import client_credentials_form, create_token
from tests.api.support.paths import TOKEN_GRANT

OWN, ALL, LOGIN = "/api/v1/me/security-log", "/api/v1/admin/security-log", "/api/v1/auth/login"
FIREFOX = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"


async def items(node: Node, path: str, token: str) -> Any:
    return (await (await node.get(path, token)).json())["items"]


async def evidence(node: Node) -> tuple[list[SecurityRecordView], SecurityReceiptView]:
    admin = await node.admin()
    lines, receipt = [await (await node.get(f"{ALL}/{each}", admin)).read() for each in ("export", "receipt")]
    return msgspec.json.Decoder(SecurityRecordView).decode_lines(lines), msgspec.json.decode(
        receipt, type=SecurityReceiptView
    )


async def test_users_see_own_security_records_and_admins_see_all(node: Node) -> None:
    alice, bob, admin = await node.user(), await node.user("bobby"), await node.admin()
    for login, password in (
        ("alice", PASSWORD),
        ("alice", "wrong"),
        ("alice", "wrong"),
        ("my-secret", "wrong"),
    ):
        await node.post(LOGIN, {"login": login, "password": password}, User_Agent=FIREFOX)
    await node.client.app[SERVICES].failures.flush()
    await create_token(node, alice, "bookings:read")
    await node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, alice)
    await node.post("/api/v1/auth/reset", {"login": "alice"})
    user_id = (await items(node, OWN, alice))[0]["subject"]
    await node.post(f"/api/v1/admin/users/{user_id}/staff", {"staff_of": ["hq"]}, admin)
    own = await items(node, OWN, alice)
    assert [each["what"] for each in own] == [
        "staff-changed", "reset-asked", "visibility-changed", "token-made", "log-in-failed", "logged-in", "logged-in", "registered",
    ]  # fmt: skip
    assert [own[4][each] for each in ("address", "device", "count")] == ["127.0.0.1", "Firefox, Linux", 2]
    assert own[0]["address"] == own[0]["salt"] == own[0]["actor_login"] == "", "they are the administrator's"
    assert await items(node, f"{OWN}?limit=2&cursor={own[1]['number']}", alice) == own[2:4]
    assert (await (await node.get("/api/v1/me/export", alice)).json())["security_log"] == own[::-1]
    assert (await items(node, "/api/v1/me/sessions", alice))[1]["device"] == "Firefox, Linux"
    assert len(await items(node, f"{ALL}?user_id={user_id}&address=127.0.0.1", admin)) == len(own)
    failed = await items(node, f"{ALL}?what=log-in-failed", admin)
    assert [each["subject_login"] for each in failed] == ["", "alice"]
    assert "my-secret" not in repr(node.replica.commands)
    assert "127.0.0.1" not in await (await node.get("/api/v1/events?limit=200", admin)).text()
    for path in (ALL, f"{ALL}/export", f"{ALL}/receipt"):
        await expect_problem(await node.get(path, bob), 403, "forbidden")


async def test_reporting_suspicious_activity_revokes_other_sessions_tokens_and_feeds(node: Node) -> None:
    alice, thief = await node.user(), (await node.tokens("alice"))["access_token"]
    token = (await create_token(node, thief, "bookings:read"))["token"]
    feed = (await (await node.post("/api/v1/me/calendars", None, thief)).json())["path"]
    await expect_problem(await node.post(f"{OWN}/3/not-me", None, await node.user("bobby")), 404, "not-found")
    assert (await node.post(f"{OWN}/3/not-me", None, alice)).status == 204
    assert [(await node.get("/api/v1/me", each)).status for each in (alice, thief, token)] == [200, 401, 401]
    assert (await node.get(feed)).status == 404
    assert [each["detail"] for each in await items(node, f"{ALL}?what=not-me", await node.admin())] == ["3"]


async def test_failed_login_flood_writes_one_log_entry_and_its_record_survives_leader_loss(
    node: Node,
) -> None:
    failures, state = node.client.app[SERVICES].failures, node.replica.state
    index = state.index
    for number in range(5_000):
        failures.note(Failure("log-in-failed", "", "", "", 1, origin_of(f"2001:db8::{number}", "x" * 999)))
    for failure in (UnavailableError("no leader"), None, None):
        node.replica.failure = failure
        await failures.flush()
    counts = [each.count for each in state.security.records.values()]
    assert (state.index - index, len(counts), sum(counts)) == (1, MAX_FAILURES_NOTED, 5_000)


async def test_security_log_verification_detects_tampering_but_allows_erasure_and_expiry(node: Node) -> None:
    alice, _ = await node.user(), await node.user("bobby")
    records, receipt = await evidence(node)
    assert verify(records * 2, [receipt], receipt.at).problems == []
    for at in range(len(records)):
        assert verify(records[:at] + records[at + 1 :], [receipt], receipt.at).problems, at
    assert verify([], [receipt], receipt.at).problems
    for name in set(SecurityRecordView.__struct_fields__) - {
        "actor_login",
        "subject_login",
        "actor_display_name",
        "subject_display_name",
    }:
        value = getattr(records[1], name)
        step: Any = {str: "x", int: 1}.get(type(value), timedelta(milliseconds=1))
        assert verify([records[0], replace(records[1], **{name: value + step})], [], receipt.at).problems, (
            name
        )
    await node.client.delete(
        "/api/v1/me", json={"password": PASSWORD}, headers={"Authorization": f"Bearer {alice}"}
    )
    erased, _ = await evidence(node)
    assert [bool(each.address or each.subject_login) for each in erased] == [False, False, True, True, False]
    assert verify(erased, [receipt], receipt.at).problems == []
    assert RETENTION.days == SECURITY_LOG_DAYS
    node.replica.advance((SECURITY_LOG_DAYS + 1) * 86_400)
    await node.tokens("bobby")
    later, newest = await evidence(node)
    assert msgspec.structs.astuple(verify(later, [receipt, newest], newest.at)) == (1, [], ["account"])


async def test_cli_verifies_exported_security_log(node: Node, tmp_path: Path) -> None:
    await node.user()
    lines, file = msgspec.json.Encoder().encode_lines((await evidence(node))[0]), tmp_path / "log"
    altered = lines.replace(b"127.0.0.1", b"127.0.0.2")
    for text, status in ((lines, 0), (BOM_UTF8 + lines, 0), (altered, 1), (b"{}", 2)):
        file.write_bytes(text)
        assert CliRunner().invoke(main, ["security-log", "verify", str(file)]).exit_code == status


@pytest.mark.usefixtures("loopback_webhooks")
async def test_webhook_gets_security_log_only_if_subscribed_explicitly(node: Node) -> None:
    admin, ours = await node.admin(), "deskraft.security"
    for types, status in (
        ([ours], 201),
        ([], 201),
        ([ours, "deskraft.user"], 422),
        ([f"{ours}.not-me"], 422),
    ):
        assert (
            await node.post("/api/v1/admin/webhooks", {"url": HOOK_URL, "types": types}, admin)
        ).status == status
    outbox = Outbox({"webhook": lambda *_: True}, lambda *_: {"source": "s"}, random.Random(0))
    state = node.replica.state
    outbox.turn(True, state, state.now_ms, 0)
    outbox.confirmed(state.index)
    siem, other = (
        each.delivery.cloud for each in outbox.turn(True, state, state.now_ms, 0) if isinstance(each, Deliver)
    )
    assert (siem["type"], siem["data"]["address"], other) == (
        f"{ours}.sink-created",
        "127.0.0.1",
        {"source": "s"},
    )


@pytest.mark.slow
async def test_security_records_are_written_before_response_except_in_flood(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("deskraft.api.auth.failures.FLUSH_SECONDS", 3600)
    monkeypatch.setattr("deskraft.api.core.routing.dispatcher.SIDE_WRITE_SECONDS", 3600)
    form = client_credentials_form(await create_token(node, await node.user(), "bookings:read"))
    state, node.replica.hang_seconds = node.replica.state, 0.01
    assert (await node.client.post(TOKEN_GRANT, data=form)).ok
    assert state.accounts.tokens[form["client_id"]].used_at_ms
    recorder = asyncio.create_task(node.client.app[SERVICES].failures.run())
    try:
        for number in range(1, BURST_ENTRIES + 3):
            assert (await node.client.post(TOKEN_GRANT, data=form | {"client_secret": "wrong"})).status == 401
            assert len(state.security.chains["anonymous"]) == min(number, BURST_ENTRIES)
    finally:
        recorder.cancel()


@pytest.mark.parametrize("what", ["log-in-failed", "factor-refused", "codes-throttled"])
def test_auth_failure_is_a_single_line_syslog_warning(what: str) -> None:
    cloud = {"type": f"deskraft.security.{what}", "time": "-", "data": {"detail": "\n9 <0>1 \u2028"}}
    message = message_of("desks", cloud).decode("ascii")
    assert message.isprintable() and message.split()[1] == "<84>1"
