"""A node whose `public_url` has a path answers with and without it, and puts it into every link and cookie."""

import re
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
from aiohttp.test_utils import TestClient

from deskraft import AsyncClient
from deskraft.api.app import SERVICES, build_app, routes_of
from deskraft.client._node_selection import parse_servers
from deskraft.node.config.web import OWN_PATHS, WebConfig
from tests.api.conftest import (
    CHEAP,
    CONFIG,
    PASSWORD,
    SECRET,
    Node,
    _Server,
    bootstrap_cluster,
    expect_problem,
)
from tests.api.fake_replica import FakeReplica
from tests.api.identity_provider import OIDC, SSO, identity_provider

ORIGIN = "https://intranet.example.org"
SITE = f"{ORIGIN}/office/desks"
BOOKING = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-11-23T10:00:00+03:00"}


@pytest.fixture
async def node(replica: FakeReplica) -> AsyncIterator[Node]:
    await bootstrap_cluster(replica)
    config = replace(CONFIG, web=WebConfig(public_url=SITE))
    async with TestClient(
        _Server(build_app(replica, SECRET, config, "n1", password_cost=CHEAP), replica)
    ) as client:
        yield Node(client, replica)


def test_no_base_path_can_hide_a_route() -> None:
    first_segments = {route.path.split("/")[1] for route in routes_of(CONFIG.cluster, "", bundled=True)}
    # A base path cannot be empty or begin with a dot.
    assert first_segments - {"", ".well-known"} == OWN_PATHS


async def test_retry_without_base_path_is_the_same_request(node: Node) -> None:
    alice = await node.user()
    first = await node.post("/office/desks/api/v1/bookings", BOOKING, alice, Idempotency_Key="once")
    again = await node.post("/api/v1/bookings", BOOKING, alice, Idempotency_Key="once")
    location = f"/office/desks/api/v1/bookings/{(await first.json())['id']}"
    assert [(each.status, each.headers["Location"]) for each in (first, again)] == [(201, location)] * 2
    assert (await node.get(location, alice)).status == 200
    for path in ("/office/desksapi/v1/spaces", "/office/api/v1/spaces", "/office/desks//livez"):
        await expect_problem(await node.get(path), 404, "not-found")


async def test_client_and_next_page_link_follow_base_path(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The other members of the in-memory node do not exist, so the client must not look for them.
    monkeypatch.setattr(AsyncClient, "_learn_soon", lambda *_: None)
    alice = await node.user()
    for seat in ("A1", "A2"):
        assert (await node.post("/api/v1/bookings", BOOKING | {"seat_id": seat}, alice)).status == 201
    link = (await node.get("/office/desks/api/v1/bookings?limit=1", alice)).links["next"]["url"]
    assert str(link).startswith(str(node.client.make_url("/office/desks/api/v1/bookings?")))
    async with AsyncClient(str(node.client.make_url("/office/desks/"))) as client:
        await client.login("alice", PASSWORD)
        assert (await client.me()).login == "alice"
    assert parse_servers("http://a:1/desks/,2") == ["http://a:1/desks", "http://a:2/desks"]


@pytest.mark.slow
async def test_links_in_responses_have_base_path(node: Node) -> None:
    admin, own = await node.admin(), str(node.client.make_url("/office/desks"))
    feed = await (await node.post("/api/v1/me/calendars", {}, admin)).json()
    assert feed["url"] == own + feed["path"]
    assert (await node.get(f"/office/desks{feed['path']}")).content_type == "text/calendar"
    invitation = await (await node.post("/api/v1/admin/invitations", {}, admin)).json()
    assert invitation["url"].startswith(f"{own}/#/join?")
    assert (await (await node.get("/api/v1/spaces/hq/qr", admin)).json())["link"].startswith(f"{SITE}/#/")
    assert (await (await node.get("/openapi.json")).json())["servers"][0]["url"] == "/office/desks"
    manifest = await (await node.get("/manifest.json")).text()
    assert set(re.findall(r'"(/[^/]*/[^/]*/)', manifest)) == {"/office/desks/"} and '"/"' not in manifest
    for page in ("/", "/office/desks", "/office/desks/", "/office/desks/docs"):
        links = re.findall(r'(?:href|src)="(/[^"]*)"', await (await node.get(page)).text())
        assert links and all(link.startswith("/office/desks/") for link in links)


async def test_single_sign_on_moves_to_public_url(node: Node) -> None:
    async with identity_provider(node):
        start = await node.client.get(f"{OIDC}/corp/start", allow_redirects=False)
        assert start.headers["Location"] == f"{SITE}{OIDC}/corp/start?moved=1"
        assert f"{SITE}{OIDC}/corp/callback" in await (await node.get(SSO, await node.admin())).text()


async def test_cookies_are_limited_to_base_path(node: Node) -> None:
    await node.register("alice")
    body = {"login": "alice", "password": PASSWORD}
    answer = await node.post("/office/desks/api/v1/auth/browser", body, Origin=ORIGIN, Deskraft_Page="1")
    assert len(answer.cookies) == 2
    for name, cookie in answer.cookies.items():
        assert name.startswith("__Secure-office.desks.")
        assert (cookie["path"], cookie["secure"]) == ("/office/desks/", True)


async def test_reloaded_base_path_applies_at_once(node: Node) -> None:
    node.client.app[SERVICES].config = replace(CONFIG, web=WebConfig(public_url=f"{ORIGIN}/seats"))
    assert 'data-base="/seats"' in await (await node.get("/seats/")).text()
    await expect_problem(await node.get("/office/desks/"), 404, "not-found")
