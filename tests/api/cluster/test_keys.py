"""Tests for signing keys and data keys over HTTP. Tokens are verified with `joserfc`, which the nodes do not use."""

from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import patch

import jwt
import pytest
from joserfc import jwk
from jwt.utils import base64url_decode

from deskraft.api.app import SERVICES
from deskraft.api.auth.key_upkeep import encrypted, maintain_keys
from deskraft.api.auth.tokens import AccessTokens
from deskraft.api.cluster.reload import take_up
from deskraft.api.core.problems import ApiError
from deskraft.api.delivery.sinks.webhook_tools import WebhookTools
from deskraft.node.config.data_keys import decrypt
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.transports.push_encryption import PushKeys, to_text
from deskraft.node.storage import backup
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.storage.backup_secret import backup_keys_of, key_for
from deskraft.node.storage.new_cluster import make_members
from tests.api import conftest
from tests.api.conftest import CONFIG, HOOK_URL, SECRET_LINE, Node, expect_problem
from tests.api.support.accounts import verified_claims

# RFC 9864 renames the EdDSA algorithm, but most libraries support only the name "EdDSA".
pytestmark = pytest.mark.filterwarnings("ignore:EdDSA is deprecated")
KEYS, JWKS, ME = "/api/v1/admin/keys", "/.well-known/jwks.json", "/api/v1/me"
HOOKS, HOOK = "/api/v1/admin/webhooks", {"url": HOOK_URL}
NEW_LINE, SEED = "n" * 40, b"a seed that nobody may read"


@pytest.fixture(autouse=True)
def own_secret(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give each test its own keyring, because these tests modify the cluster secret."""
    monkeypatch.setattr(conftest, "SECRET", Keyring([SECRET_LINE]))


async def rotate(node: Node, **body: Any) -> None:
    answer = await node.post(f"{KEYS}/rotate", body, await node.admin())
    assert answer.status == 204, await answer.text()


async def statuses(node: Node, kind: str = "signing_keys") -> list[str]:
    return [each["status"] for each in (await (await node.get(KEYS, await node.admin())).json())[kind]]


async def key_set(node: Node) -> Any:
    return await (await node.get(JWKS)).json()


async def test_key_rotation_keeps_tokens_valid_and_verifiable_via_jwks(node: Node) -> None:
    tokens = [await node.user()]
    assert await key_set(node) == {"keys": []}
    await expect_problem(await node.post(f"{KEYS}/rotate", {}, tokens[0]), 403, "forbidden")
    await expect_problem(await node.get(KEYS, tokens[0]), 403, "forbidden")
    for algorithm in (None, "HS256", None, "EdDSA"):
        await rotate(node, algorithm=algorithm)
        tokens.append((await node.tokens("alice"))["access_token"])
    headers = [jwt.get_unverified_header(each) for each in tokens]
    assert [each["alg"] for each in headers] == ["HS256", "EdDSA", "HS256", "HS256", "EdDSA"]
    assert len({each["kid"] for each in headers}) == 5
    node.replica.advance(14 * 60)
    (user_id,) = {(await (await node.get(ME, each)).json())["id"] for each in tokens}
    keys = await key_set(node)
    assert [set(each) for each in keys["keys"]] == [{"kty", "crv", "alg", "use", "kid", "x"}] * 2
    assert verified_claims(tokens[1], keys)["sub"] == verified_claims(tokens[4], keys)["sub"] == user_id
    node.replica.advance(6 * 60)
    assert (await key_set(node))["keys"] == keys["keys"][1:]


async def test_idempotent_login_retry_returns_same_token_after_rotation(node: Node) -> None:
    await node.register("alice")
    answers, body = set(), {"login": "alice", "password": conftest.PASSWORD}
    for _ in range(2):
        node.replica.advance(1)
        await rotate(node)
        answers.add(
            (await (await node.post("/api/v1/auth/login", body, Idempotency_Key="k")).json())["access_token"]
        )
    assert len(answers) == 1


async def test_signature_check_is_cached_but_revoked_key_is_rejected(node: Node) -> None:
    await rotate(node)
    await node.register("alice")
    tokens = await node.tokens("alice")
    with patch.object(AccessTokens, "_decode", autospec=True, side_effect=AccessTokens._decode) as decode:
        for _ in range(3):
            node.replica.advance(60)
            reads = node.replica.reads
            assert (await node.get(ME, tokens["access_token"])).ok
            assert node.replica.reads == reads + 1
    assert decode.call_count == 1
    await rotate(node, revoke=True)
    node.replica.advance(30)
    await expect_problem(await node.get(ME, tokens["access_token"]), 401, "unauthenticated")
    renewed = await (
        await node.post("/api/v1/auth/refresh", {"refresh_token": tokens["refresh_token"]})
    ).json()
    assert (await node.get(ME, renewed["access_token"])).ok


async def test_token_header_cannot_override_algorithm_or_key(node: Node) -> None:
    await rotate(node)
    keys = await key_set(node)
    claims, (public,) = verified_claims(await node.user(), keys), keys["keys"]
    kid, foreign = {"kid": public["kid"]}, jwk.OKPKey.generate_key("Ed25519")
    for forged in (
        jwt.encode(claims, base64url_decode(public["x"]), "HS256", kid),
        jwt.encode(claims, "", "none", kid),
        jwt.encode(
            claims, foreign.as_pem(private=True), "EdDSA", kid | {"jwk": foreign.as_dict(private=False)}
        ),
    ):
        await expect_problem(await node.get(ME, forged), 401, "unauthenticated")


async def test_lagging_node_catches_up_before_rejecting_unknown_key(node: Node) -> None:
    await rotate(node)
    token, state = await node.user(), node.replica.state
    ring, state.signing_keys = state.signing_keys, []
    with patch.object(node.replica, "read_index", side_effect=lambda _: state.signing_keys.extend(ring)):
        assert (await node.get(f"{ME}?consistency=stale", token)).ok


async def test_leader_rotates_old_signing_key_unless_cluster_is_idle(node: Node) -> None:
    services = node.client.app[SERVICES]
    await rotate(node, max_age_days=1)
    index = node.replica.applied_index
    node.replica.advance(2 * 24 * 3600)
    await maintain_keys(services)
    assert node.replica.applied_index == index
    for leader, expected in (
        ("n2", ["signing"]),
        ("n2", ["signing"]),
        ("n1", ["signing", "next"]),
        ("n1", ["signing", "next"]),
    ):
        node.replica.leader_id = leader
        await maintain_keys(services)
        assert await statuses(node) == expected
    cached = await key_set(node)
    node.replica.advance(3600)
    assert await statuses(node) == ["retiring", "signing"]
    assert verified_claims(await node.user(), {"keys": cached["keys"][1:]})


async def test_replacing_secret_without_overlap_invalidates_signing_key(node: Node) -> None:
    services = node.client.app[SERVICES]
    await rotate(node)
    token = await node.user()
    services.secret.take_over(Keyring([NEW_LINE]))
    await expect_problem(await node.get(ME, token), 401, "unauthenticated")
    assert (await key_set(node), await statuses(node)) == ({"keys": []}, ["lost"])
    assert (await node.get(ME, await node.user("bob"))).ok
    await maintain_keys(services)
    assert verified_claims(await node.user("carol"), await key_set(node))
    assert await statuses(node, "data_keys") == ["lost", "current"]


@pytest.mark.slow
@pytest.mark.parametrize("how", ["rotation", "restore", "restore by secret file"])
@pytest.mark.usefixtures("loopback_webhooks")
async def test_encrypted_data_survives_secret_rotation_and_restore(
    node: Node, how: str, tmp_path: Path
) -> None:
    services, recovery = node.client.app[SERVICES], RecoveryKey.generate()
    secret, kid, push = services.secret, services.secret.active_kid, PushKeys(services.secret)
    services.config = replace(CONFIG, web=replace(CONFIG.web, public_url="https://desks.example.org"))
    vapid, admin = to_text(push.public(kid)), await node.admin()
    device = {"endpoint": "https://push.example.org/1", "p256dh": vapid, "auth": to_text(bytes(16))}
    assert (await node.post(f"{ME}/devices", device, admin)).ok
    hook = await (await node.post(HOOKS, HOOK, admin)).json()
    box = await encrypted(services, SEED, "alice", 1)
    await rotate(node)
    keys = await key_set(node)
    assert SEED not in box and await statuses(node, "data_keys") == ["current"] * 3
    for lines in ([SECRET_LINE, NEW_LINE], [NEW_LINE, SECRET_LINE], [NEW_LINE])[
        : 3 if how == "rotation" else 1
    ]:
        secret.take_over(Keyring(lines, [] if "secret" in how else [recovery.backup_key]))
        await maintain_keys(services)
    if how != "rotation":
        file, config = (
            tmp_path / "backup",
            replace(CONFIG, data_dir=tmp_path, secret_file=tmp_path / "secret"),
        )
        file.write_bytes(b"".join(backup.chunks(*node.replica.backup(), backup_keys_of(secret))))
        if "secret" in how:
            (tmp_path / "old").touch(0o600)
            (tmp_path / "old").write_text(SECRET_LINE)
            recovery = key_for(file, tmp_path / "old")
        secret.take_over(Keyring.create(config.secret_file))
        with patch("deskraft.node.storage.backup.make_members", wraps=make_members) as made:
            backup.restore_cluster(file, config, recovery)
        node.replica.state = made.call_args.args[2]
        await maintain_keys(services)
    state = node.replica.state
    assert decrypt(secret, state, box, "alice") == SEED
    assert decrypt(secret, state, box, "bob") is decrypt(Keyring([SECRET_LINE]), state, box, "alice") is None
    assert push.authorization(kid, device["endpoint"], "me", 0, state).endswith(vapid)
    webhook = state.outbox.sinks[hook["id"]].webhook
    assert webhook is not None
    assert (
        services.features[WebhookTools].keys.shown(hook["id"], webhook.keys_at(state.now_ms)[0], state)
        == hook["secret"]
    )
    assert verified_claims(await node.user(), await key_set(node))
    assert (await key_set(node) == keys) == (how == "rotation")
    index = node.replica.applied_index
    await maintain_keys(services)
    assert node.replica.applied_index == index


@pytest.mark.usefixtures("loopback_webhooks")
async def test_webhook_from_rules_version_1_gets_encryption_key_after_upgrade(node: Node) -> None:
    node.replica.state.version = 1
    assert (await node.post(HOOKS, HOOK, await node.admin())).ok
    for version in (1, 2):
        node.replica.state.version, index = version, node.replica.applied_index
        await maintain_keys(node.client.app[SERVICES])
        assert len(node.replica.state.data_keys) == node.replica.applied_index - index == version - 1


async def test_cluster_secret_reload_that_would_make_encryption_keys_unreadable_is_rejected(
    node: Node, tmp_path: Path
) -> None:
    services, file = node.client.app[SERVICES], tmp_path / "secret"
    services.config = replace(CONFIG, secret_file=file)
    box = await encrypted(services, SEED, "alice", 1)
    file.touch(0o600)
    file.write_text(NEW_LINE)
    with pytest.raises(ApiError) as refused:
        await take_up(services)
    assert "keep both the old and the new line" in refused.value.detail
    for text in (f"{SECRET_LINE}\n{NEW_LINE}", NEW_LINE):
        file.write_text(text)
        assert (await take_up(services)).changed == ["secret"]
    assert decrypt(services.secret, node.replica.state, box, "alice") == SEED
