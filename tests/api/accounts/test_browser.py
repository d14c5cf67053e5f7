"""Browser sign-in: the session cookie's attributes, the origins that may use it, and what invalidates it."""

import pytest

from deskraft.api.auth.tokens import ACCESS_SECONDS, IDLE_MS, BrowserCookies
from deskraft.node.config.keyring import Keyring
from tests.api.conftest import PASSWORD, SECRET, Node, expect_problem
from tests.api.support.browser_sessions import (
    COOKIE_NAME,
    DAY_MS,
    cookies_of,
    page_headers,
    renew_token,
    sign_in,
)
from tests.api.support.paths import BROWSER_TOKEN, SIGN_IN

MEMBER = "http://127.0.0.1:8002"


@pytest.fixture
async def cookie(node: Node) -> str:
    """Register Alice, sign her in and return her session cookie."""
    await node.register("alice")
    return (await sign_in(node))[0]


async def test_sign_in_sets_httponly_cookies_and_returns_no_refresh_token(node: Node) -> None:
    await node.register("alice")
    answer = await node.client.post(
        SIGN_IN, json={"login": "alice", "password": PASSWORD}, headers=page_headers(node)
    )
    session, device = cookies_of(answer)
    assert session.startswith(f"{COOKIE_NAME}=")
    assert session.endswith("; Max-Age=2592000; Path=/; HttpOnly; SameSite=Strict")
    assert device.startswith("deskraft-device-demo=")
    assert device.endswith("; HttpOnly; SameSite=Strict")
    body = await answer.json()
    assert set(body) == {"access_token", "token_type", "expires_in", "user"}, "nothing that lasts"
    assert body["user"]["login"] == "alice"
    assert body["expires_in"] == ACCESS_SECONDS
    assert (await node.get("/api/v1/me", body["access_token"])).status == 200


async def test_https_origin_gets_secure_host_prefixed_cookie(node: Node, cookie: str) -> None:
    """Simulate a TLS-terminating proxy, where the `Host` header matches the page's HTTPS origin."""
    headers = page_headers(node, "https://desks.example") | {"Host": "desks.example"}
    answer = await node.client.post(SIGN_IN, json={"login": "alice", "password": PASSWORD}, headers=headers)
    assert answer.status == 200
    secure = cookies_of(answer)[0]
    assert secure.startswith(f"__Host-{COOKIE_NAME}=")
    assert secure.endswith("; Secure")
    assert "Path=/" in secure
    assert "Domain" not in secure
    plain = await node.client.post(BROWSER_TOKEN, headers=headers | {"Cookie": cookie})
    assert plain.status == 204, "a cookie that a neighbour may have planted counts for nothing there"
    kept = await node.client.post(BROWSER_TOKEN, headers=headers | {"Cookie": secure.partition(";")[0]})
    assert kept.status == 200


async def test_cookie_does_not_authenticate_other_routes(node: Node, cookie: str) -> None:
    for method, path in (("GET", "/api/v1/me"), ("POST", "/api/v1/auth/logout"), ("DELETE", "/api/v1/me")):
        answer = await node.client.request(method, path, headers=page_headers(node, cookie=cookie))
        await expect_problem(answer, 401, "unauthenticated")
    assert (await renew_token(node, cookie)).status == 200


@pytest.mark.parametrize(
    "headers",
    [
        {},
        {"Origin": "https://evil.example", "Deskraft-Page": "1"},
        {"Origin": "null", "Deskraft-Page": "1"},
        {"Origin": "http://127.0.0.1:9", "Deskraft-Page": "1"},
        {"Origin": "http://127.0.0.1:8002.evil.example", "Deskraft-Page": "1"},
        {"Origin": "http://[", "Deskraft-Page": "1"},
        {"Origin": MEMBER},
        {"Origin": MEMBER, "Deskraft-Page": "yes"},
        {"Deskraft-Page": "1"},
        {"Referer": MEMBER + "/", "Deskraft-Page": "1"},
    ],
)
async def test_cookie_routes_reject_foreign_origin_or_missing_csrf_header(
    node: Node, cookie: str, headers: dict[str, str]
) -> None:
    """Reject requests from another site, another port of the same host, an HTML form, or a client that sends no `Origin`."""
    for path, body in ((BROWSER_TOKEN, None), (SIGN_IN, {"login": "alice", "password": PASSWORD})):
        answer = await node.client.post(path, json=body, headers=headers | {"Cookie": cookie})
        await expect_problem(answer, 403, "foreign-page")
        assert not cookies_of(answer)
        assert "Access-Control-Allow-Credentials" not in answer.headers or headers["Origin"] == MEMBER


async def test_cors_preflight_allows_credentials_only_for_cluster_origins(node: Node) -> None:
    wanted = {"Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "deskraft-page"}
    answer = await node.client.options(BROWSER_TOKEN, headers=wanted | {"Origin": MEMBER})
    assert answer.headers["Access-Control-Allow-Origin"] == MEMBER
    assert answer.headers["Access-Control-Allow-Credentials"] == "true"
    assert "Deskraft-Page" in answer.headers["Access-Control-Allow-Headers"]
    answer = await node.client.options(BROWSER_TOKEN, headers=wanted | {"Origin": "https://evil.example"})
    assert not {"Access-Control-Allow-Origin", "Access-Control-Allow-Credentials"} & set(answer.headers)
    answer = await node.client.options("/api/v1/bookings", headers=wanted | {"Origin": MEMBER})
    assert "Access-Control-Allow-Credentials" not in answer.headers, "no other call takes a cookie"


async def test_session_cookie_is_accepted_from_origin_of_another_cluster_node(
    node: Node, cookie: str
) -> None:
    answer = await renew_token(node, cookie, MEMBER)
    assert answer.status == 200
    assert answer.headers["Access-Control-Allow-Origin"] == MEMBER
    assert answer.headers["Access-Control-Allow-Credentials"] == "true"


async def test_token_request_without_cookie_returns_204(node: Node) -> None:
    answer = await renew_token(node, None)
    assert answer.status == 204
    assert not cookies_of(answer)


@pytest.mark.parametrize(
    "text", ["", "x", ".", "a.b", "я.я", "a" * 500, '"', "%00", "018f0000-0000-7000-8000-000000000000."]
)
async def test_forged_cookie_yields_no_token_and_is_cleared(node: Node, cookie: str, text: str) -> None:
    answer = await renew_token(node, f"{COOKIE_NAME}={text}")
    assert answer.status == 204
    assert all(each.startswith(f"{COOKIE_NAME}=; Max-Age=0; Path=/") for each in cookies_of(answer))
    assert (await renew_token(node, cookie[:-1] + ("A" if cookie[-1] != "A" else "B"))).status == 204


@pytest.mark.slow
async def test_cookie_can_be_reused_by_several_tabs(node: Node, cookie: str) -> None:
    """The same cookie can be exchanged for tokens repeatedly, also after the daily extension of the session."""
    for _ in range(3):
        assert (await renew_token(node, cookie)).status == 200
    node.replica.clock_ms += DAY_MS + 1
    answers = [await renew_token(node, cookie) for _ in range(2)]
    assert [each.status for each in answers] == [200, 200]
    assert [len(cookies_of(each)) for each in answers] == [1, 0], "prolonged once"
    for each in answers:
        assert (await node.get("/api/v1/me", (await each.json())["access_token"])).status == 200


@pytest.mark.slow
async def test_cookie_expires_30_days_after_login(node: Node, cookie: str) -> None:
    for _ in range(29):
        node.replica.clock_ms += DAY_MS
        assert (await renew_token(node, cookie)).status == 200
    node.replica.clock_ms += DAY_MS + 1
    answer = await renew_token(node, cookie)
    assert answer.status == 204
    assert cookies_of(answer) == [f"{COOKIE_NAME}=; Max-Age=0; Path=/; HttpOnly; SameSite=Strict"]


async def test_cookie_expires_after_idle_timeout(node: Node, cookie: str) -> None:
    node.replica.clock_ms += IDLE_MS - DAY_MS
    assert (await renew_token(node, cookie)).status == 200, "which begins its time anew"
    node.replica.clock_ms += IDLE_MS - 1
    assert (await renew_token(node, cookie)).status == 200
    node.replica.clock_ms += IDLE_MS
    assert (await renew_token(node, cookie)).status == 204


async def test_cookie_renews_expired_access_token(node: Node, cookie: str) -> None:
    token = (await (await renew_token(node, cookie)).json())["access_token"]
    node.replica.clock_ms += ACCESS_SECONDS * 1000
    await expect_problem(await node.get("/api/v1/me", token), 401, "unauthenticated")
    token = (await (await renew_token(node, cookie)).json())["access_token"]
    assert (await node.get("/api/v1/me", token)).status == 200


@pytest.mark.slow
async def test_every_way_of_ending_session_invalidates_cookie(node: Node) -> None:
    admin = await node.admin()
    for number, end in enumerate(("logout", "logout-everywhere", "session", "password", "block", "erase")):
        login = f"person{number}"
        user_id = await node.register(login)
        cookie, response = await sign_in(node, login)
        token = response["access_token"]
        listed = (await (await node.get("/api/v1/me/sessions", token)).json())["items"]
        assert [each["current"] for each in listed] == [True], "it is listed as any other"
        match end:
            case "logout" | "logout-everywhere":
                answer = await node.post(f"/api/v1/auth/{end}", token=token)
            case "session":
                other = (await node.tokens(login))["access_token"]
                answer = await node.delete(f"/api/v1/me/sessions/{listed[0]['id']}", other)
            case "password":
                other = (await node.tokens(login))["access_token"]
                body = {"old_password": PASSWORD, "new_password": "another phrase"}
                answer = await node.post("/api/v1/me/password", body, other)
            case "block":
                answer = await node.post(f"/api/v1/admin/users/{user_id}/block", {}, admin)
            case _:
                answer = await node.client.delete(
                    "/api/v1/me",
                    json={"password": PASSWORD},
                    headers={"Authorization": f"Bearer {token}"},
                )
        assert answer.status == 204, (end, await answer.text())
        await expect_problem(await node.get("/api/v1/me", token), 401, "unauthenticated")
        assert (await renew_token(node, cookie)).status == 204, end


async def test_blocked_user_or_wrong_password_gets_no_cookie(node: Node) -> None:
    user_id = await node.register("alice")
    body = {"login": "alice", "password": "not this one"}
    answer = await node.client.post(SIGN_IN, json=body, headers=page_headers(node))
    await expect_problem(answer, 401, "wrong-credentials")
    assert not cookies_of(answer)
    await node.post(f"/api/v1/admin/users/{user_id}/block", {}, await node.admin())
    answer = await node.client.post(SIGN_IN, json=body | {"password": PASSWORD}, headers=page_headers(node))
    assert answer.status == 403
    assert not cookies_of(answer)


async def test_sign_in_retry_with_idempotency_key_returns_same_cookies(node: Node) -> None:
    await node.register("alice")
    headers = page_headers(node) | {"Idempotency-Key": "once"}
    body = {"login": "alice", "password": PASSWORD}
    answers = [await node.client.post(SIGN_IN, json=body, headers=headers) for _ in range(2)]
    assert cookies_of(answers[0]) == cookies_of(answers[1])


async def test_token_renewal_returns_current_role(node: Node, cookie: str) -> None:
    user_id = (await (await renew_token(node, cookie)).json())["user"]["id"]
    await node.post(f"/api/v1/admin/users/{user_id}/promote", {}, await node.admin())
    assert (await (await renew_token(node, cookie)).json())["user"]["role"] == "admin"


def test_cookies_stay_valid_during_secret_rotation() -> None:
    """A cookie signed with any secret in the keyring is accepted; a cookie signed with another secret is not."""
    old, new = "an old line of the secret, long enough", "a new line of the secret, long enough"
    before = BrowserCookies(Keyring([old]), "demo")
    after = BrowserCookies(Keyring([new, old]), "demo")
    assert after.read(before.issue("s1")) == "s1"
    assert before.read(after.issue("s1")) is None
    assert BrowserCookies(SECRET, "demo").read(before.issue("s1")) is None
