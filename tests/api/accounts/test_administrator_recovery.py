"""An administrator who forgot the password chooses a new one with a code made from the cluster's secret."""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from deskraft.api.accounts.factors.operator_codes import FOR_FACTOR, FOR_PASSWORD, VALID_MS, make
from deskraft.console import main
from deskraft.node.config.keyring import Keyring
from tests.api.conftest import SECRET, SECRET_LINE, Node, expect_problem

CONFIRM = "/api/v1/auth/reset/confirm"
NEW = "a quite different phrase"


async def test_code_sets_password_once_and_ends_sessions(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = await node.admin()
    file = tmp_path / "secret"
    file.touch(0o600)
    file.write_text(SECRET_LINE)
    clock = SimpleNamespace(time=lambda: node.replica.now_ms() / 1000)
    monkeypatch.setattr("deskraft.offline.recovery_code.time", clock)
    args = ["cluster", "recovery-code", "Admin", "--secret-file", str(file), "--password", "--json"]
    body = {"code": json.loads(CliRunner().invoke(main, args).stdout)["code"], "new_password": NEW}

    assert (await node.post("/api/v1/auth/reset/check", {"code": body["code"]})).status == 204
    await expect_problem(await node.post(CONFIRM, body | {"new_password": "password"}), 422, "weak-password")
    for _ in range(2):
        assert (await node.client.post(CONFIRM, json=body, headers={"Idempotency-Key": "key"})).status == 204
    await expect_problem(await node.post(CONFIRM, body), 403, "reset-ended")

    assert (await node.get("/api/v1/me", token)).status == 401
    assert (await node.post("/api/v1/auth/login", {"login": "admin", "password": NEW})).status == 200
    records = node.replica.state.security.records.values()
    assert [record.detail for record in records if record.what == "password-changed"] == ["operator-code"]


async def test_other_codes_set_no_password(node: Node) -> None:
    await node.register("alice")
    now_ms = node.replica.now_ms()
    for code in (
        make(Keyring([SECRET_LINE + "x"]), "admin", now_ms, FOR_PASSWORD),
        make(SECRET, "alice", now_ms, FOR_PASSWORD),
        make(SECRET, "admin", now_ms, FOR_FACTOR),
        make(SECRET, "admin", now_ms - VALID_MS - 1, FOR_PASSWORD),
        make(SECRET, "admin", now_ms + 60_000, FOR_PASSWORD),
        "operator-я",
    ):
        await expect_problem(
            await node.post(CONFIRM, {"code": code, "new_password": NEW}), 403, "reset-ended"
        )
