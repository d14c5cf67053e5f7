"""Registration, login, logout and token refresh: the documented behaviour and malicious input."""

import asyncio
import base64
import json
import threading
import time
from types import SimpleNamespace
from typing import Any

import jwt
import msgspec
import pytest

from deskraft.api.auth import password_strength
from deskraft.api.auth.password_hashing import MAX_WAITING, Cost, PasswordHasher, Source
from deskraft.api.auth.tokens import (
    ACCESS_SECONDS,
    ADMINISTRATOR_IDLE_MS,
    IDLE_MS,
    AccessTokens,
    RefreshTokens,
)
from deskraft.api.core.problems import ApiError
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.limits import REFRESH_GRACE_MS
from tests.api.conftest import CHEAP, PASSWORD, SECRET, Node, expect_problem, serving

ME = "/api/v1/me"
REGISTER, LOGIN = "/api/v1/auth/register", "/api/v1/auth/login"
REFRESH, LOGOUT = "/api/v1/auth/refresh", "/api/v1/auth/logout"


ALICE = Source(known=True, client="alice")


async def test_login_before_bootstrap_returns_503(replica: Any, request_seconds: float) -> None:
    async with serving(replica, request_seconds) as node:
        await expect_problem(
            await node.post(LOGIN, {"login": "admin", "password": PASSWORD}), 503, "not-born"
        )


async def test_register_login_and_get_own_profile(node: Node) -> None:
    answer = await node.post(REGISTER, {"login": "Alice", "password": PASSWORD})
    user = await answer.json()
    assert (201, {"id": user["id"], "login": "Alice", "role": "user", "display_name": None}) == (
        answer.status,
        user,
    )
    tokens = await node.tokens("alice")
    assert {"access_token", "token_type", "expires_in", "refresh_token", "device_token"} == set(tokens)
    assert (tokens["token_type"], tokens["expires_in"]) == ("Bearer", 900)
    answer = await node.get(ME, tokens["access_token"])
    assert (200, user | {"staff_of": [], "groups": [], "emails_paused": None, "last_day": None}) == (
        answer.status,
        await answer.json(),
    )


@pytest.mark.parametrize("other", ["alice", "ALICE", "Ａｌｉｃｅ"])
async def test_username_differing_from_existing_one_only_in_case_or_unicode_width_is_rejected(
    node: Node, other: str
) -> None:
    await node.register("Alice")
    answer = await node.post(REGISTER, {"login": other, "password": PASSWORD})
    await expect_problem(answer, 409, "login-taken")


async def test_cyrillic_lookalike_of_existing_username_is_rejected_as_taken(node: Node) -> None:
    await node.register("cop")
    await expect_problem(
        await node.post(REGISTER, {"login": "сор", "password": PASSWORD}), 409, "login-taken"
    )
    await expect_problem(
        await node.post(REGISTER, {"login": "СОР", "password": PASSWORD}), 409, "login-taken"
    )


@pytest.mark.parametrize(
    "login",
    [
        "",
        "ab",
        "a" * 65,
        "аlice",
        "a b c",
        "a\x00bc",
        "al\u200bice",
        "李小龙",
        "a/b/c",
        "😀😀😀",
        "İİİ",
        "x" * 9999,
    ],
)
async def test_registration_with_invalid_username_is_rejected(node: Node, login: str) -> None:
    answer = await node.post(REGISTER, {"login": login, "password": PASSWORD})
    problem = await expect_problem(answer, 422, "invalid-login")
    assert problem["errors"][0]["pointer"] == "/login"


@pytest.mark.parametrize(
    "password",
    [
        "",
        "short",
        "x" * 10_000,
        "aaaaaaaaaa",
        "PASSWORD",
        "Weak.Login",
        "я" * 129,
        "Passw0rd!",
        "monkey123",
        "weak.login1",
        "Weak.L0gin!",
        "deskraft2026",
        "Коворкинг1",
        "12/12/1990",
        "пароль123",
        "йцукенгшщз",
        "привет123",
        "Наташа1985",
    ],
)
async def test_weak_password_is_rejected(node: Node, password: str) -> None:
    answer = await node.post(REGISTER, {"login": "weak.login", "password": password})
    problem = await expect_problem(answer, 422, "weak-password")
    assert problem["errors"][0]["pointer"] == "/password"


@pytest.mark.parametrize(
    "password", ["correct horse", "x9#kLm2$", "три весёлых кота", "夏の夜の夢と猫たち", "a" * 5 + "x7#q" * 30]
)
async def test_strong_password_is_accepted(node: Node, password: str) -> None:
    await node.register("weak.login", password)


async def test_password_strength_check_is_bounded_and_off_event_loop(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Guard against a denial of service: zxcvbn tries thousands of variants of 20 distinct leetspeak characters, which takes two seconds."""
    checked: list[tuple[str, str]] = []

    def check(text: str, user_inputs: list[str]) -> dict[str, int]:
        checked.append((threading.current_thread().name, text))
        return {"guesses": 10**9}

    monkeypatch.setattr(password_strength, "zxcvbn", check)
    await node.register("alice", "4@8({[<369!1|0$5+7%2")
    assert checked
    for thread, text in checked:
        assert thread.startswith("argon2")
        assert not set("@{[<!|$+") & set(text)


async def test_wrong_password_and_unknown_login_get_same_response(node: Node) -> None:
    await node.register("alice")
    wrong = await expect_problem(
        await node.post(LOGIN, {"login": "alice", "password": "not it at all"}), 401, "wrong-credentials"
    )
    unknown = await expect_problem(
        await node.post(LOGIN, {"login": "nobody", "password": PASSWORD}), 401, "wrong-credentials"
    )
    impossible = await expect_problem(
        await node.post(LOGIN, {"login": "а b", "password": PASSWORD}), 401, "wrong-credentials"
    )
    assert wrong == unknown == impossible


async def test_login_audit_log_omits_password_and_unknown_username(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    """A password typed into the username field by mistake must not appear in the log."""
    await node.register("alice")
    caplog.set_level("INFO", "deskraft.audit")
    for login, password in (("Alice", PASSWORD), ("alice", "not it at all"), ("my-secret-phrase", "alice")):
        await node.post(LOGIN, {"login": login, "password": password})
    lines = [record.getMessage() for record in caplog.records if record.name == "deskraft.audit"]
    assert lines == [
        "event=log-in outcome=ok user=alice address=127.0.0.1 device=new",
        "event=log-in outcome=wrong-credentials user=alice address=127.0.0.1 device=new",
        "event=log-in outcome=wrong-credentials user=- address=127.0.0.1 device=new",
    ]


async def test_hash_flood_from_one_client_does_not_starve_others() -> None:
    """While one client fills the password hashing queue, every other client is served after waiting for at most a few hashes."""
    hasher = PasswordHasher(CHEAP)
    order: list[str] = []

    async def hashed(source: Source) -> None:
        await hasher.hash(PASSWORD, 30.0, source)
        order.append(source.client)

    try:
        flood = [asyncio.create_task(hashed(Source(known=False, client="greedy"))) for _ in range(200)]
        await asyncio.sleep(0)
        clients = [f"stranger {number}" for number in range(8)] + [f"known {number}" for number in range(4)]
        honest = [hashed(Source(client.startswith("known"), client)) for client in clients]
        assert await asyncio.gather(*honest) == [None] * 12, "nobody honest is refused"
        assert order.count("greedy") <= 12, "each other client has waited for one turn of it at most"
        ended = await asyncio.gather(*flood, return_exceptions=True)
        refused = [each for each in ended if isinstance(each, ApiError)]
        assert {each.code for each in refused} == {"overloaded"}
        assert len(flood) - len(refused) <= MAX_WAITING + 1
        assert hasher.waiting == 0
    finally:
        hasher.close()


async def test_no_hash_starts_that_cannot_finish(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each hash takes a second of a simulated clock. Of 25 s, a request keeps 5 for its write."""
    hashed: list[str] = []
    monkeypatch.setattr(
        "deskraft.api.auth.password_hashing.time", SimpleNamespace(monotonic=lambda: len(hashed))
    )
    gate = threading.Event()

    def slow_hash(_: object, password: str) -> str:
        gate.wait()
        hashed.append(password)
        return "hash"

    monkeypatch.setattr("argon2.PasswordHasher.hash", slow_hash)
    hasher = PasswordHasher(CHEAP)
    try:
        crowd = asyncio.gather(*(hasher.hash(PASSWORD, 25, ALICE) for _ in range(30)), return_exceptions=True)
        await asyncio.sleep(0)
        gate.set()
        assert (await crowd).count("hash") == len(hashed) == 20
        assert await hasher.hash(PASSWORD, 25, ALICE) == "hash"
    finally:
        hasher.close()


async def test_one_slow_hash_does_not_refuse_the_next(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = SimpleNamespace(now=0, monotonic=lambda: clock.now)
    monkeypatch.setattr("deskraft.api.auth.password_hashing.time", clock)
    monkeypatch.setattr("deskraft.api.auth.password_hashing._LONGEST_ESTIMATE_SECONDS", 100)

    def slow_at_first(*_: object) -> str:
        clock.now = 100
        return "hash"

    monkeypatch.setattr("argon2.PasswordHasher.hash", slow_at_first)
    hasher = PasswordHasher(CHEAP)
    try:
        assert await hasher.hash(PASSWORD, 200, ALICE) == "hash"
        assert await hasher.hash(PASSWORD, 100, ALICE) == "hash"
    finally:
        hasher.close()


async def test_cancelled_password_hashing_request_does_not_block_queue() -> None:
    """A hash request that is cancelled while queued, or just as it is scheduled, does not block later requests."""
    hasher = PasswordHasher(CHEAP)
    try:
        for moment in range(6):
            waiting = [asyncio.create_task(hasher.hash(PASSWORD, 30.0, ALICE)) for _ in range(4)]
            for _ in range(moment):
                await asyncio.sleep(0)
            for each in waiting[:3]:
                each.cancel()
            await waiting[3]
            assert hasher.waiting == 0
    finally:
        hasher.close()


@pytest.mark.system
async def test_password_hashing_requests_over_queue_limit_are_rejected(node: Node) -> None:
    await node.register("alice")
    hasher = PasswordHasher(Cost(memory_kib=8192, passes=3, lanes=1))
    try:
        attempts = [hasher.hash(PASSWORD, 30.0, ALICE) for _ in range(60)]
        results = await asyncio.gather(*attempts, return_exceptions=True)
    finally:
        hasher.close()
    refused = [result for result in results if isinstance(result, Exception)]
    assert {"overloaded"} == {getattr(error, "code", "") for error in refused}
    assert len(refused) == 60 - MAX_WAITING - 1, "one is being hashed"


@pytest.mark.slow
async def test_default_argon2_parameters_verify_and_detect_outdated_hash() -> None:
    hasher, cheap = PasswordHasher(), PasswordHasher(Cost(8, 1, 1))
    try:
        made = await hasher.hash(PASSWORD, 10.0, ALICE)
        assert made.startswith("$argon2id$v=19$m=19456,t=2,p=1$")
        assert await hasher.verify(PASSWORD, made, 10.0, ALICE)
        assert not await hasher.verify("another one", made, 10.0, ALICE)
        assert not await hasher.verify("nobody has this password", None, 10.0, ALICE)
        assert not hasher.is_outdated(made)
        assert hasher.is_outdated(await cheap.hash(PASSWORD, 10.0, ALICE))
    finally:
        hasher.close()
        cheap.close()


async def test_login_rehashes_password_with_outdated_parameters(node: Node) -> None:
    user_id = await node.register("alice")
    old = PasswordHasher(Cost(16, 1, 1))
    outdated = await old.hash(PASSWORD, 5.0, ALICE)
    old.close()
    node.replica.state.accounts.users[user_id] = msgspec.structs.replace(
        node.replica.state.accounts.users[user_id], password_hash=outdated
    )
    await node.tokens("alice")
    assert "$m=8,t=1,p=1$" in node.replica.state.accounts.users[user_id].password_hash
    await node.tokens("alice")


async def test_right_password_gets_in_without_time_to_renew_its_hash(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def overloaded(*_: object) -> str:
        raise ApiError("overloaded")

    user_id = await node.register("alice")
    stored_hash = node.replica.state.accounts.users[user_id].password_hash
    monkeypatch.setattr(PasswordHasher, "is_outdated", lambda *_: True)
    monkeypatch.setattr(PasswordHasher, "hash", overloaded)
    assert await node.tokens("alice")
    assert node.replica.state.accounts.users[user_id].password_hash == stored_hash


# Token refresh and logout.


async def test_refresh_rotates_tokens_and_reuse_revokes_session(node: Node) -> None:
    await node.register("alice")
    first = await node.tokens("alice")
    node.replica.advance(5)
    answer = await node.post(REFRESH, {"refresh_token": first["refresh_token"]})
    second = await answer.json()
    assert answer.status == 200
    assert first["access_token"] != second["access_token"]
    assert (await node.get(ME, second["access_token"])).status == 200
    node.replica.advance(REFRESH_GRACE_MS / 1000 + 1)
    await expect_problem(
        await node.post(REFRESH, {"refresh_token": first["refresh_token"]}), 401, "refresh-reused"
    )
    await expect_problem(await node.get(ME, second["access_token"]), 401, "unauthenticated")
    await expect_problem(
        await node.post(REFRESH, {"refresh_token": second["refresh_token"]}), 401, "unauthenticated"
    )


async def test_refresh_retry_with_idempotency_key_returns_same_tokens(node: Node) -> None:
    await node.register("alice")
    first = await node.tokens("alice")
    node.replica.advance(5)
    body = {"refresh_token": first["refresh_token"]}
    once = await (await node.post(REFRESH, body, Idempotency_Key="r1")).json()
    node.replica.advance(5)
    again = await node.post(REFRESH, body, Idempotency_Key="r1")
    assert (200, once) == (again.status, await again.json())


async def test_forged_refresh_tokens_are_rejected(node: Node) -> None:
    await node.register("alice")
    tokens = await node.tokens("alice")
    session, generation, mac = tokens["refresh_token"].split(".")
    for token in (
        "",
        "x",
        f"{session}.{int(generation) + 1}.{mac}",
        f"{session}.{generation}.{mac[:-4]}AAAA",
        f"{session}.{generation}.я",
        tokens["access_token"],
        "..",
        f"{session}.-1.{mac}",
    ):
        await expect_problem(await node.post(REFRESH, {"refresh_token": token}), 401, "refresh-invalid")
    assert (await node.post(REFRESH, {"refresh_token": tokens["refresh_token"]})).status == 200


async def test_logout_immediately_rejects_reads_and_writes(node: Node) -> None:
    token = await node.user()
    answer = await node.post(LOGOUT, None, token)
    assert (answer.status, await answer.read()) == (204, b"")
    await expect_problem(await node.get(ME, token), 401, "unauthenticated")
    await expect_problem(await node.get("/history", token), 401, "unauthenticated")
    await expect_problem(await node.post("/cancel", {"booking_id": "x"}, token), 401, "unauthenticated")
    await expect_problem(await node.post(LOGOUT, None, token), 401, "unauthenticated")


async def test_logout_is_idempotent_with_idempotency_key_and_accepts_empty_json_body(node: Node) -> None:
    token = await node.user()
    assert (await node.post(LOGOUT, {}, token, Idempotency_Key="bye")).status == 204
    assert (await node.post(LOGOUT, {}, token, Idempotency_Key="bye")).status == 204
    await expect_problem(await node.post(LOGOUT, {"x": 1}, token), 422, "invalid-body")


# Idempotency.


async def test_register_and_login_retries_with_idempotency_key_return_same_response(node: Node) -> None:
    body = {"login": "alice", "password": PASSWORD}
    once = await node.post(REGISTER, body, Idempotency_Key="k")
    again = await node.post(REGISTER, body, Idempotency_Key="k")
    assert (201, await once.json()) == (again.status, await again.json())
    one = await (await node.post(LOGIN, body, Idempotency_Key="l")).json()
    node.replica.advance(20)
    two = await node.post(LOGIN, body, Idempotency_Key="l")
    assert (200, one) == (two.status, await two.json())
    await expect_problem(await node.post(LOGIN, body, Idempotency_Key="k"), 422, "key-reused")


# Access tokens.


def _forged(claims: dict[str, Any], key: Any, algorithm: str | None = "HS256", kid: str | None = "") -> str:
    headers = {"kid": SECRET.active_kid if kid == "" else kid} if kid is not None else {}
    return jwt.encode(claims, key, algorithm=algorithm, headers=headers)


def _forged_raw(claims: dict[str, Any], key: bytes) -> str:
    """Sign the claims as raw JSON, which allows values that `jwt.encode` would not produce."""
    return jwt.PyJWS().encode(json.dumps(claims).encode(), key, "HS256", headers={"kid": SECRET.active_kid})


async def test_forged_access_tokens_are_rejected(node: Node) -> None:
    token = await node.user()
    key = SECRET.derive(b"access token")
    good = jwt.decode(token, options={"verify_signature": False})
    # Control case: `_forged` yields a valid token from valid claims and the right key.
    assert (await node.get(ME, _forged(good, key))).status == 200
    header, payload, signature = token.split(".")
    now = node.replica.now_ms() // 1000

    def unsigned(alg: str) -> str:
        head = base64.urlsafe_b64encode(
            json.dumps({"alg": alg, "kid": SECRET.active_kid}).encode(), padded=False
        ).decode()
        return f"{head}.{payload}."

    long_key = key * 2
    attacks = {
        "none": unsigned("none"),
        "None": unsigned("NONE"),
        "no signature": f"{header}.{payload}.",
        "wrong algorithm": _forged(good, long_key, "HS512"),
        "HS384": _forged(good, long_key, "HS384"),
        "wrong key": _forged(good, b"x" * 32),
        "another purpose": _forged(good, SECRET.derive(b"refresh token")),
        "no kid": _forged(good, key, kid=None),
        "unknown kid": _forged(good, key, kid="000000000000"),
        "wrong audience": _forged(good | {"aud": "other"}, key),
        "list of audiences": _forged(good | {"aud": ["deskraft", "other"]}, key),
        "wrong issuer": _forged(good | {"iss": "other"}, key),
        "expired": _forged(good | {"iat": now - 1000, "exp": now - 100}, key),
        "from the future": _forged(good | {"iat": now + 5000, "exp": now + 5900}, key),
        "too long a life": _forged(good | {"exp": now + 10**6}, key),
        "exp as text": _forged_raw(good | {"exp": str(now + 100)}, key),
        "exp as a fraction": _forged_raw(good | {"exp": now + 0.5}, key),
        "payload changed": f"{header}.{payload}x.{signature}",
        "another session": _forged(good | {"sid": "0198"}, key),
        "another user": _forged(good | {"sub": "0198"}, key),
        "empty": "",
        "junk": "a.b.c",
        "too long": token + "A" * 3000,
    }
    for claim in ("iss", "aud", "exp", "sub", "sid", "iat"):
        attacks[f"no {claim}"] = _forged({k: v for k, v in good.items() if k != claim}, key)
    for name, attack in attacks.items():
        answer = await node.get(ME, attack)
        assert answer.status == 401, name
        await expect_problem(answer, 401, "unauthenticated")
        assert answer.headers["WWW-Authenticate"] == "Bearer"
    refresh = (await node.tokens("alice"))["refresh_token"]
    await expect_problem(await node.get(ME, refresh), 401, "unauthenticated")


@pytest.mark.parametrize("value", ["", "Bearer", "Basic YTpi", "bearer  ", "Token x", "Bearer " + "x" * 5000])
async def test_malformed_authorization_header_returns_401(node: Node, value: str) -> None:
    await expect_problem(await node.get(ME, Authorization=value), 401, "unauthenticated")


async def test_missing_token_returns_401_before_body_is_parsed(node: Node) -> None:
    for path in ("/book", "/cancel", "/api/v1/bookings", "/api/v1/auth/logout", "/api/v1/bookings/x/cancel"):
        await expect_problem(await node.post(path, b"{"), 401, "unauthenticated")
    for path in ("/history", "/api/v1/bookings", "/api/v1/bookings/x", ME):
        await expect_problem(await node.get(path), 401, "unauthenticated")


async def test_cached_access_token_still_expires(node: Node) -> None:
    token = await node.user()
    node.replica.advance(ACCESS_SECONDS - 5)
    assert (await node.get(ME, token)).status == 200
    node.replica.advance(5)
    await expect_problem(await node.get(ME, token), 401, "unauthenticated")


async def test_refresh_revokes_older_access_tokens(node: Node) -> None:
    """Older access tokens stop working for reads, writes and event streams, after a grace period for requests in flight."""
    await node.register("alice")
    tokens = [await node.tokens("alice")]
    for _ in range(2):
        node.replica.advance(REFRESH_GRACE_MS // 1000)
        answer = await node.post(REFRESH, {"refresh_token": tokens[-1]["refresh_token"]})
        assert answer.status == 200
        tokens.append(await answer.json())
    first, second, third = (each["access_token"] for each in tokens)
    stream = await node.get("/api/v1/events", second)
    assert stream.status == 200
    await expect_problem(await node.get(ME, first), 401, "unauthenticated")
    assert (await node.get(ME, second)).status == 200, "it was replaced a moment ago"
    node.replica.advance(REFRESH_GRACE_MS // 1000 + 1)
    await expect_problem(await node.get(ME, second), 401, "unauthenticated")
    await expect_problem(await node.post("/api/v1/me/calendars", {}, second), 401, "unauthenticated")
    assert (await node.get(ME, third)).status == 200
    assert (await node.post("/api/v1/me/calendars", {}, third)).status == 201
    await node.tokens("alice")  # A new login triggers an event on this user's streams.
    await asyncio.wait_for(stream.read(), 10)  # The server closes the stream.


async def test_idle_session_expires(node: Node) -> None:
    """An administrator's session expires after an hour of inactivity. Each refresh restarts the idle timer."""
    user_id, admin = await node.register("alice"), await node.admin()
    idle_s, administrator_idle_s = IDLE_MS // 1000, ADMINISTRATOR_IDLE_MS // 1000

    async def lasts(seconds: int) -> None:
        tokens = await node.tokens("alice")
        for _ in range(2):
            node.replica.advance(seconds - 1)
            answer = await node.post(REFRESH, {"refresh_token": tokens["refresh_token"]})
            assert answer.status == 200, await answer.text()
            tokens = await answer.json()
        node.replica.advance(seconds)
        answer = await node.post(REFRESH, {"refresh_token": tokens["refresh_token"]})
        await expect_problem(answer, 401, "unauthenticated")

    assert (await node.post(f"/api/v1/admin/users/{user_id}/promote", {}, admin)).status == 204
    await lasts(administrator_idle_s)
    admin = await node.admin()
    assert (await node.post(f"/api/v1/admin/users/{user_id}/demote", {}, admin)).status == 204
    await lasts(idle_s)


async def test_tokens_stay_valid_during_secret_rotation() -> None:
    old_line, new_line = "the old line of the secret, long enough", "the new line of the secret, long enough"
    before, during, after = Keyring([old_line]), Keyring([new_line, old_line]), Keyring([new_line])
    now_ms = int(time.time() * 1000)
    session = Session("0a", "0b", 3, now_ms, now_ms, now_ms + 1000, "1.0")
    token, refresh = AccessTokens(before, "demo").issue(session), RefreshTokens(before).issue(session)
    assert AccessTokens(during, "demo").verify(token, now_ms)[:2] == ("0b", "0a")
    assert RefreshTokens(during).read(refresh) == ("0a", 3)
    with pytest.raises(ApiError, match="unauthenticated"):
        AccessTokens(after, "demo").verify(token, now_ms)
    with pytest.raises(ApiError, match="refresh-invalid"):
        RefreshTokens(after).read(refresh)


async def test_new_password_must_differ_from_current(node: Node) -> None:
    """Reusing a one-time password is especially unsafe, because an administrator has seen that password."""
    user_id, admin = await node.register("alice"), await node.admin()
    once = (await (await node.post(f"/api/v1/admin/users/{user_id}/reset-password", {}, admin)).json())[
        "one_time_password"
    ]
    token = (await node.tokens("alice", once))["access_token"]
    body = {"old_password": once, "new_password": once}
    problem = await expect_problem(await node.post("/api/v1/me/password", body, token), 422, "weak-password")
    assert problem["errors"] == [
        {"pointer": "/new_password", "detail": "must differ from the current password"}
    ]


async def test_logout_everywhere_invalidates_device_token(node: Node) -> None:
    await node.register("alice")
    tokens = await node.tokens("alice")
    node.replica.advance(1)
    assert (await node.post("/api/v1/auth/logout-everywhere", None, tokens["access_token"])).status == 204
    for _ in range(5):
        await node.post(LOGIN, {"login": "alice", "password": "wrong one"})
    body = {"login": "alice", "password": PASSWORD, "device_token": tokens["device_token"]}
    await expect_problem(await node.post(LOGIN, body), 429, "too-many-attempts")


async def test_whitespace_around_login_is_ignored(node: Node) -> None:
    await node.register("alice")
    assert (
        await node.post("/api/v1/auth/login", {"login": " Alice\u00a0", "password": PASSWORD})
    ).status == 200
