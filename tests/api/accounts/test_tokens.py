"""Tests for personal access tokens over HTTP: format, scopes and immediate revocation."""

import re
from typing import Any

import pytest

from deskraft.api.app import API_ROUTES
from deskraft.api.auth.access_tokens import hash_of_token, text_of
from deskraft.api.auth.scopes import Scope
from deskraft.api.core.routing.required_scopes import ALWAYS, NEVER, scope_of
from deskraft.node.config.derived_secrets import hash_of
from deskraft.statemachine.accounts.tokens.model import NoteTokenUse
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_token
from tests.api.support.bookings import PLACE
from tests.api.support.paths import ME, TOKENS


def test_token_format_has_prefix_and_checksum() -> None:
    """The prefix lets secret scanners recognise a token, and the checksum detects a typo without a cluster read."""
    secret = "A" * 42 + "E"
    text = text_of(secret)
    assert re.fullmatch(r"dk_[0-9A-Za-z]{49}", text)
    assert hash_of_token(text) == hash_of(secret)
    for wrong in (
        text[:-1],
        text + "0",
        text.lower(),
        "dk_",
        "",
        "dk_" + "z" * 49,
        text[:9] + "я" + text[10:],
        text[3:],
    ):
        assert hash_of_token(wrong) is None, wrong


async def test_token_is_shown_once_and_limited_to_its_scopes(node: Node) -> None:
    session = await node.user()
    made = await create_token(node, session, "bookings:read")
    assert (await (await node.get(TOKENS, session)).json())["items"] == [
        {name: value for name, value in made.items() if name != "token"}
    ]
    token = made["token"]
    assert (await (await node.get(ME, token)).json())["login"] == "alice"
    assert (await node.get("/api/v1/bookings", token)).status == 200
    problem = await expect_problem(await node.post("/api/v1/bookings", PLACE, token), 403, "not-in-scope")
    assert problem["scope"] == "bookings:write"
    writer = (await create_token(node, session, "bookings:write"))["token"]
    assert (await node.post("/api/v1/bookings", PLACE, writer)).status == 201
    for path in ("/api/v1/me/export", TOKENS, "/api/v1/me/notifications", "/api/v1/me/sessions"):
        await expect_problem(await node.get(path, writer), 403, "not-in-scope")
    exported = await (await node.get("/api/v1/me/export", session)).json()
    assert [each["name"] for each in exported["tokens"]] == ["Lights", "Lights"]
    assert token not in str(exported)


async def test_revoked_or_expired_token_is_rejected_immediately(node: Node) -> None:
    session = await node.user()
    made = await create_token(node, session, "bookings:read", "bookings:write", expires_in_days=1)
    other = (await create_token(node, session, "bookings:read", expires_in_days=1))["token"]
    assert (await node.delete(f"{TOKENS}/{made['id']}", session)).status == 204
    await expect_problem(await node.get(ME, made["token"]), 401, "unauthenticated")
    await expect_problem(await node.post("/api/v1/bookings", PLACE, made["token"]), 401, "unauthenticated")
    await expect_problem(await node.delete(f"{TOKENS}/{made['id']}", session), 404, "token-not-found")
    node.replica.advance(24 * 3600)
    await expect_problem(await node.get(ME, other), 401, "unauthenticated")


async def test_idempotent_retry_returns_same_token(node: Node) -> None:
    session, body = await node.user(), {"name": "Lights", "scopes": ["bookings:read"]}
    one = await (await node.post(TOKENS, body, session, Idempotency_Key="k")).json()
    assert await (await node.post(TOKENS, body, session, Idempotency_Key="k")).json() == one


async def test_token_used_only_for_reads_has_its_last_use_recorded_once_a_day(node: Node) -> None:
    session = await node.user()
    token = (await create_token(node, session, "bookings:read"))["token"]
    for _ in range(3):
        assert (await node.get(ME, token)).status == 200
    assert sum(isinstance(each, NoteTokenUse) for each in node.replica.commands) == 1
    (body,) = (await (await node.get(TOKENS, session)).json())["items"]
    assert body["used_at"] is not None


async def test_only_well_formed_unknown_token_triggers_read_index(node: Node) -> None:
    """An unknown token with a valid checksum may have just been created on another node, so the node catches up first."""
    before = node.replica.reads
    await expect_problem(await node.get(ME, "dk_" + "a" * 49), 401, "unauthenticated")
    assert node.replica.reads == before
    await expect_problem(await node.get(ME, text_of("A" * 42 + "E")), 401, "unauthenticated")
    assert node.replica.reads == before + 1


async def test_audit_log_records_which_token_acted(node: Node) -> None:
    admin = await node.admin()
    made = await create_token(node, admin, "admin:people", "admin:reports")
    group = {"id": "founders", "name": "Founders"}
    assert (await node.post("/api/v1/admin/groups", group, made["token"])).status == 201
    (body,) = (await (await node.get("/api/v1/admin/audit", made["token"])).json())["items"]
    assert (body["actor_login"], body["token"]) == ("admin", made["id"])
    await expect_problem(await node.get("/api/v1/admin/settings", made["token"]), 403, "not-in-scope")
    user = (await create_token(node, await node.user(), "admin:people"))["token"]
    await expect_problem(await node.get("/api/v1/admin/users", user), 403, "forbidden")


@pytest.mark.slow
async def test_backup_scope_allows_only_backup_download(node: Node) -> None:
    opened = [call.path for call in API_ROUTES if scope_of(call.method, call.path) == "admin:backup"]
    assert opened == ["/api/v1/cluster/backup"]
    for scope in ("admin:cluster", "admin:backup"):
        token = (await create_token(node, await node.admin(), scope))["token"]
        assert (await (await node.get(opened[0], token)).read()).startswith(b"DKRBACK1")
    for path in ("/api/v1/admin/settings", "/api/v1/admin/users", "/api/v1/bookings"):
        await expect_problem(await node.get(path, token), 403, "not-in-scope")
    await expect_problem(await node.post("/api/v1/cluster/reload", {}, token), 403, "not-in-scope")


@pytest.mark.parametrize("more", [(), ("admin:spaces",)])
async def test_token_has_admin_role_only_with_an_admin_scope(node: Node, more: tuple[str, ...]) -> None:
    booking = await (await node.post("/api/v1/bookings", PLACE, await node.user())).json()
    token = (await create_token(node, await node.admin(), "bookings:read", "bookings:write", *more))["token"]
    path, hq = f"/api/v1/bookings/{booking['id']}", "/api/v1/spaces/hq"
    for read in (
        path,
        f"{path}/history",
        f"{hq}/day?date=2026-12-01",
        f"{hq}/kiosks",
        "/api/v1/people/alice",
    ):
        assert (await node.get(read, token)).ok == bool(more), read
    feed = await (await node.get("/api/v1/events?limit=100", token)).text()
    assert (booking["user_id"] in feed) == bool(more)
    for_her = {**PLACE, "seat_id": "A2", "user_id": booking["user_id"]}
    assert (await node.post("/api/v1/bookings", for_her, token)).ok == bool(more)
    assert (await node.post(f"{path}/cancel", {}, token)).ok == bool(more)
    assert (await node.post("/api/v1/bookings", {**PLACE, "seat_id": "A3"}, token)).ok


def test_every_authenticated_route_has_a_scope() -> None:
    """Account management routes are closed to all tokens, and admin scopes cover only admin and cluster routes."""
    scopes = {
        f"{call.method} {call.path}": scope_of(call.method, call.path)
        for call in API_ROUTES
        if call.access == "user"
    }
    assert set(scopes.values()) == {ALWAYS, NEVER, *Scope.__args__}  # type: ignore[attr-defined]  # `__args__` holds the values of a Literal
    never = {name for name, scope in scopes.items() if scope == NEVER}
    assert {f"POST {TOKENS}", f"DELETE {ME}", f"POST {ME}/password", "POST /api/v1/auth/logout"} <= never
    assert {
        name for name, scope in scopes.items() if scope.startswith("admin:") and "/admin/" not in name
    } == {name for name in scopes if "/api/v1/cluster" in name}


@pytest.mark.parametrize(
    "wrong", [{"scopes": []}, {"scopes": ["everything"]}, {"name": " "}, {"expires_in_days": 0}]
)
async def test_invalid_token_request_is_rejected(node: Node, wrong: dict[str, Any]) -> None:
    body = {"name": "Lights", "scopes": ["bookings:read"], **wrong}
    await expect_problem(await node.post(TOKENS, body, await node.user()), 422, "invalid-body")
