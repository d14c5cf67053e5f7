"""Tests for service accounts, space-restricted tokens and the OAuth client credentials grant."""

import asyncio
from typing import Any
from unittest.mock import patch

import pytest
from authlib.integrations.requests_client import OAuth2Session  # type: ignore[import-untyped]  # authlib has no type hints

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import client_credentials_form, create_token
from tests.api.support.bookings import PLACE
from tests.api.support.paths import BOOKINGS, ME, SERVICE_ACCOUNTS, TOKEN_GRANT, TOKENS

BOTH = ("bookings:read", "bookings:write")


async def test_service_account_actions_are_attributed_in_audit_and_events(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    service = await (await node.post(SERVICE_ACCOUNTS, {"login": "sync", "role": "admin"}, admin)).json()
    path, wish = (
        f"{SERVICE_ACCOUNTS}/{service['id']}",
        {"name": "HR", "scopes": ["admin:people", "admin:cluster"]},
    )
    made = await (await node.post(f"{path}/tokens", wish, admin)).json()
    for who, code in ((alice, "forbidden"), (made["token"], "not-in-scope")):
        await expect_problem(await node.get(SERVICE_ACCOUNTS, who), 403, code)
        await expect_problem(await node.post(SERVICE_ACCOUNTS, {"login": "mine"}, who), 403, code)
        await expect_problem(await node.post(f"{path}/tokens", wish, who), 403, code)
        await expect_problem(await node.delete(f"{path}/tokens/{made['id']}", who), 403, code)
        await expect_problem(await node.delete(path, who), 403, code)
    assert (await node.post("/api/v1/auth/logout-everywhere", {}, admin)).ok
    admin = await node.admin()
    assert (await node.post("/api/v1/admin/groups", {"id": "hr", "name": "HR"}, made["token"])).ok
    record = (await (await node.get("/api/v1/admin/audit", admin)).json())["items"][0]
    assert (record["actor_login"], record["token"], record["token_name"]) == ("sync", made["id"], "HR")
    acted = "/api/v1/events?limit=9&type=deskraft.user.token-acted"
    (event,) = (await (await node.get(acted, admin)).json())["items"]
    assert event["data"] == {
        "user_id": service["id"],
        "token_id": made["id"],
        "first_event_id": record["id"],
        "last_event_id": record["id"],
    }
    assert (await (await node.get(acted, alice)).json())["items"] == []
    (listed,) = (await (await node.get(SERVICE_ACCOUNTS, admin)).json())["items"]
    assert listed["tokens"][0]["used_at"] and made["token"] not in str(listed)
    assert (await node.delete(f"{path}/tokens/{made['id']}", admin)).ok
    await expect_problem(await node.get(ME, made["token"]), 401, "unauthenticated")


@pytest.mark.parametrize("space", ["hq", "berlin"])
@pytest.mark.parametrize("exchanged", [False, True])
async def test_space_restricted_token_cannot_access_other_spaces(
    node: Node, space: str, exchanged: bool
) -> None:
    admin = await node.admin()
    made = await create_token(node, admin, *BOTH, "admin:spaces", "admin:reports", space_ids=[space])
    token = (
        (await (await node.client.post(TOKEN_GRANT, data=client_credentials_form(made))).json())[
            "access_token"
        ]
        if exchanged
        else made["token"]
    )
    daily = PLACE | {
        "seat_id": "B1",
        "starts_at": "2026-12-05T10:00:00+03:00",
        "rrule": "FREQ=DAILY;COUNT=2",
    }
    booking = (await (await node.post(BOOKINGS, PLACE, await node.user())).json())["id"]
    waiting = (await (await node.post("/api/v1/waitlist", PLACE, admin)).json())["id"]
    series = (await (await node.post("/api/v1/series", daily, admin)).json())["id"]

    async def request(path: str, body: Any, *, allowed: bool) -> None:
        answer = await (node.get(path, token) if body is None else node.post(path, body, token))
        if allowed:
            assert answer.ok, (path, await answer.text())
        else:
            assert (await expect_problem(answer, 403, "not-in-scope"))["space_ids"] == [space]

    in_hq: dict[str, Any] = {
        "/api/v1/spaces/hq/day?date=2026-12-01": None,
        "/api/v1/admin/spaces/hq/checkin": {"grace_minutes": 15},
        "/api/v1/admin/reports/bookings?space_id=hq&from=2026-12-01&to=2026-12-02": None,
        "/api/v1/admin/reports/people?space_id=hq&from=2026-12-01&to=2026-12-02": None,
        "/api/v1/events?limit=9&space=hq": None,
        "/history?space_id=hq": None,
        f"{BOOKINGS}/{booking}": None,
        f"/api/v1/waitlist/{waiting}/leave": {},
        f"/api/v1/series/{series}/cancel": {},
        "/api/v1/series": daily,
        "/api/v1/waitlist": PLACE,
        BOOKINGS: PLACE | {"seat_id": "A2"},
        f"{BOOKINGS}/basket": {"items": [PLACE | {"seat_id": "A3"}]},
        "/book": {"space": "hq", "seat": "A1", "date": "2026-12-02", "time": "10:00"},
        "/cancel": {"booking_id": booking},
    }
    beyond: dict[str, Any] = {
        BOOKINGS: None,
        f"{BOOKINGS}/none": None,
        "/api/v1/admin/audit": None,
        "/api/v1/admin/export?what=people&space_id=hq": None,
        "/api/v1/events?limit=9": None,
        "/api/v1/events?limit=9&space=hq,berlin": None,
        f"{BOOKINGS}/basket": {"items": [PLACE, PLACE | {"space_id": "berlin", "seat_id": "D1"}]},
        f"{BOOKINGS}/cancel-days": {"first": "2026-12-01", "last": "2026-12-02"},
        "/book": {"seat": "A1", "date": "2026-12-03", "time": "10:00"},
    }
    for path, body in in_hq.items():
        await request(path, body, allowed=space == "hq")
    for path, body in beyond.items():
        await request(path, body, allowed=False)
    await request(ME, None, allowed=True)


async def test_global_scope_cannot_be_restricted_to_spaces(node: Node) -> None:
    body = {"name": "HR", "scopes": ["admin:people"], "space_ids": ["hq"]}
    await expect_problem(await node.post(TOKENS, body, await node.admin()), 422, "invalid-body")


@pytest.mark.parametrize("method", ["client_secret_basic", "client_secret_post"])
async def test_oauth_library_gets_scoped_token_that_is_not_a_session(node: Node, method: str) -> None:
    session = await node.user()
    made = await create_token(node, session, *BOTH)
    with OAuth2Session(made["id"], made["token"], method, scope="bookings:read") as client:
        client.trust_env = False
        got = await asyncio.to_thread(
            client.fetch_token, str(node.client.make_url(TOKEN_GRANT)), grant_type="client_credentials"
        )
    token, accounts = got["access_token"], node.replica.state.accounts
    assert (got["scope"], got["expires_in"]) == ("bookings:read", 900)
    assert (await node.get(BOOKINGS, token)).ok
    await expect_problem(await node.get(f"{ME}/export", token), 403, "not-in-scope")
    stored = accounts.tokens[made["id"]]
    accounts.drop_token(stored.id)  # Simulate a lagging node that has not applied the token yet.
    with patch.object(node.replica, "read_index", side_effect=lambda _: accounts.put_token(stored)):
        await expect_problem(await node.post(BOOKINGS, PLACE, token), 403, "not-in-scope")
    assert (await node.delete(f"{TOKENS}/{made['id']}", session)).ok
    await expect_problem(await node.get(BOOKINGS, token), 401, "unauthenticated")


async def test_unknown_fields_in_token_request_are_ignored(node: Node) -> None:
    """RFC 6749, section 3.2, requires the token endpoint to ignore unrecognised parameters."""
    form = client_credentials_form(await create_token(node, await node.user(), *BOTH)) | {
        f"unknown{n}": "x" for n in range(30)
    }
    assert (await node.client.post(TOKEN_GRANT, data=form)).status == 200


async def test_invalid_or_expired_client_credentials_grant_is_rejected(node: Node) -> None:
    form = client_credentials_form(await create_token(node, await node.user(), *BOTH, expires_in_days=1))
    index = node.replica.applied_index
    for wrong, status, error in (
        ({"grant_type": ""}, 400, "invalid_request"),
        ({"grant_type": "password"}, 400, "unsupported_grant_type"),
        ({"scope": "admin:people"}, 400, "invalid_scope"),
        ({"client_id": "other"}, 401, "invalid_client"),
        ({"client_secret": "dk_я"}, 401, "invalid_client"),
    ):
        answer = await node.client.post(TOKEN_GRANT, data=form | wrong)
        assert (answer.status, (await answer.json())["error"]) == (status, error)
    assert (
        await node.client.post(TOKEN_GRANT, data=form, headers={"Authorization": "Basic /"})
    ).status == 401
    assert node.replica.applied_index == index
    node.replica.advance(24 * 3600 - 60)
    assert (await (await node.client.post(TOKEN_GRANT, data=form)).json())["expires_in"] == 60
    node.replica.advance(60)
    assert (await node.client.post(TOKEN_GRANT, data=form)).status == 401


async def test_oauth_grant_cannot_narrow_admin_token_to_non_admin_scopes(node: Node) -> None:
    form = client_credentials_form(await create_token(node, await node.admin(), *BOTH, "admin:backup"))
    answer = await node.client.post(TOKEN_GRANT, data=form | {"scope": "bookings:write"})
    assert (await answer.json())["error"] == "invalid_scope"
    assert (await node.client.post(TOKEN_GRANT, data=form | {"scope": "admin:backup"})).ok


async def test_oauth_grant_is_rejected_while_token_owner_lacks_required_second_factor(node: Node) -> None:
    form = client_credentials_form(await create_token(node, await node.user(), *BOTH))
    node.replica.state.accounts.factor_policy = ["everybody"]
    assert (await (await node.client.post(TOKEN_GRANT, data=form)).json())["error"] == "unauthorized_client"


@pytest.mark.parametrize("scope", ["admin:spaces", "admin:events"])
async def test_account_events_require_admin_events_scope(node: Node, scope: str) -> None:
    token = (await create_token(node, await node.admin(), "bookings:read", scope))["token"]
    booking = await (await node.post(BOOKINGS, PLACE, await node.user())).json()
    events = (await (await node.get("/api/v1/events?limit=200", token)).json())["items"]
    topics = {each["type"].split(".")[1] for each in events if booking["user_id"] in str(each)}
    assert topics == ({"booking", "user", "session"} if scope == "admin:events" else {"booking"})
