"""Tests for password reset over HTTP: the reset flow, and responses that do not reveal whether a user exists."""

from typing import Any

import pytest

from deskraft.statemachine.accounts.password_recovery.model import AskReset
from deskraft.statemachine.limits import RESET_MS
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.accounts import NEW_PASSWORD, mailed_reset_code, register_with_trusted_address
from tests.api.support.paths import CONFIRM_RESET, RESET


async def test_reset_response_is_identical_for_known_and_unknown_logins(node: Node) -> None:
    await register_with_trusted_address(node)
    await node.register("bob")
    seen = set()
    for login in ("alice", "ALICE", "bob", "nobody", "а b", ""):
        commands, reads = len(node.replica.commands), node.replica.reads
        answer = await node.post(RESET, {"login": login})
        headers = {
            name: value
            for name, value in answer.headers.items()
            if name not in ("Date", "Deskraft-Index", "Deskraft-Digest")
        }
        work = len(node.replica.commands) - commands, node.replica.reads - reads
        seen.add((answer.status, await answer.text(), str(headers), work))
    assert len(seen) == 1, seen
    assert next(iter(seen))[0] == 202


async def test_mailed_reset_code_sets_password_and_ends_sessions(node: Node) -> None:
    await register_with_trusted_address(node)
    session = (await node.tokens("alice"))["access_token"]
    assert (await node.post(RESET, {"login": "Alice"})).status == 202
    code = mailed_reset_code(node)
    for body, status, problem in (
        ({"code": "x", "new_password": NEW_PASSWORD}, 403, "reset-ended"),
        ({"code": code, "new_password": "alice"}, 422, "weak-password"),
    ):
        await expect_problem(await node.post(CONFIRM_RESET, body), status, problem)
    good: dict[str, Any] = {"code": f" {code} ", "new_password": NEW_PASSWORD}
    for _ in range(2):
        assert (await node.post(CONFIRM_RESET, good, Idempotency_Key="k")).status == 204
    await expect_problem(await node.post(CONFIRM_RESET, good), 403, "reset-ended")
    await expect_problem(await node.get("/api/v1/me", session), 401, "unauthenticated")
    await expect_problem(
        await node.post("/api/v1/auth/login", {"login": "alice", "password": PASSWORD}),
        401,
        "wrong-credentials",
    )
    await node.tokens("alice", NEW_PASSWORD)


async def test_reset_code_expires_after_30_minutes(node: Node) -> None:
    await register_with_trusted_address(node)
    assert (await node.post(RESET, {"login": "alice"})).status == 202
    code = mailed_reset_code(node)
    assert (await node.post(f"{RESET}/check", {"code": code})).status == 204
    node.replica.advance(RESET_MS / 1000)
    await expect_problem(await node.post(f"{RESET}/check", {"code": code}), 403, "reset-ended")
    await expect_problem(
        await node.post(CONFIRM_RESET, {"code": code, "new_password": NEW_PASSWORD}), 403, "reset-ended"
    )


@pytest.mark.slow
async def test_reset_requests_over_rate_limit_write_no_log_entries(node: Node, monkeypatch) -> None:
    monkeypatch.setattr("deskraft.statemachine.delivery.address_consent.rules.MAX_CODES_PER_OFFICE", 55)
    for number in range(60):
        assert (await node.post(RESET, {"login": f"somebody{number}"})).status == 202
    assert sum(isinstance(each, AskReset) for each in node.replica.commands) == 55
