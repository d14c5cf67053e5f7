"""Determining the client's address: use forwarding headers from a trusted proxy, and otherwise only the connection's peer address."""

from dataclasses import replace
from ipaddress import ip_network

import pytest
from aiohttp.test_utils import TestClient, make_mocked_request

from deskraft.api.app import build_app
from deskraft.api.core.transport.client_address import Client, client_of
from deskraft.node.config.web import WebConfig
from tests.api.conftest import CHEAP, CONFIG, SECRET, _Server, bootstrap_cluster, expect_problem
from tests.api.fake_replica import FakeReplica

PROXIES = (ip_network("10.0.0.0/8"), ip_network("2001:db8:1::/48"))
TRUSTING = WebConfig(trusted_proxies=PROXIES)
HERE = "http://node.example:8001"


@pytest.mark.parametrize(
    ("peer", "headers", "expected"),
    [
        ("198.51.100.7", {}, Client("198.51.100.7", HERE)),
        ("198.51.100.7", {"X-Forwarded-For": "192.0.2.1"}, Client("198.51.100.7", HERE)),
        ("198.51.100.7", {"Forwarded": "for=192.0.2.1"}, Client("198.51.100.7", HERE)),
        ("10.0.0.1", {"X-Forwarded-For": "192.0.2.1"}, Client("192.0.2.1", HERE)),
        ("10.0.0.1", {"X-Forwarded-For": "192.0.2.9, 192.0.2.1, 10.0.0.2"}, Client("192.0.2.1", HERE)),
        ("10.0.0.1", {"X-Forwarded-For": "192.0.2.1:4711"}, Client("192.0.2.1", HERE)),
        (
            "10.0.0.1",
            {"X-Forwarded-For": "192.0.2.9", "Forwarded": "for=192.0.2.1"},
            Client("10.0.0.1", HERE),
        ),
        ("10.0.0.1", {"X-Forwarded-For": "nonsense"}, Client("nonsense", HERE)),
        ("10.0.0.1", {"X-Forwarded-For": "192.0.2.1 person=ann"}, Client("unknown", HERE)),
        (
            "10.0.0.1",
            {
                "X-Forwarded-For": "192.0.2.1",
                "X-Forwarded-Proto": "https",
                "X-Forwarded-Host": "desks.example",
            },
            Client("192.0.2.1", "https://desks.example"),
        ),
        (
            "10.0.0.1",
            {"X-Forwarded-For": "192.0.2.1", "X-Forwarded-Proto": "gopher", "X-Forwarded-Host": "a b"},
            Client("192.0.2.1", HERE),
        ),
        (
            "2001:db8:1::5",
            {"Forwarded": 'for="[2001:db8:2::1]:4711";proto=https;host=desks.example, for=10.1.2.3'},
            Client("2001:db8:2::1", "https://desks.example"),
        ),
        ("10.0.0.1", {"Forwarded": "for=unknown"}, Client("unknown", HERE)),
    ],
)
def test_client_address_uses_forwarding_headers_only_from_trusted_proxy(
    peer: str, headers: dict[str, str], expected: Client
) -> None:
    request = make_mocked_request("GET", "/", headers={"Host": "node.example:8001", **headers})
    assert expected == client_of(request.clone(remote=peer), TRUSTING)


@pytest.mark.parametrize("strange", [',"' * 200_000, "a" * 400_000, 'for="'])
def test_hostile_forwarded_prefix_is_cheap_and_cannot_hide_client(strange: str) -> None:
    """The proxy appends its entry after the client's text. Matching a regex against the whole header would block the node for minutes."""
    request = make_mocked_request("GET", "/", headers={"Host": "h", "Forwarded": f"{strange}, for=192.0.2.1"})
    assert client_of(request.clone(remote="10.0.0.1"), TRUSTING) == Client("192.0.2.1", "http://h")
    request = make_mocked_request("GET", "/", headers={"Host": "h", "Forwarded": f"{strange}, for=10.0.0.2"})
    assert client_of(request.clone(remote="10.0.0.1"), TRUSTING).origin == "http://h"


def test_forwarding_headers_are_ignored_without_trusted_proxies() -> None:
    request = make_mocked_request("GET", "/", headers={"Host": "h", "X-Forwarded-For": "192.0.2.1"})
    assert client_of(request.clone(remote="10.0.0.1"), WebConfig()) == Client("10.0.0.1", "http://h")


async def test_unknown_host_header_returns_421(replica: FakeReplica) -> None:
    """Guard against DNS rebinding: with `public_url` set, unknown host names are rejected. IP addresses and localhost stay allowed."""
    await bootstrap_cluster(replica)
    config = replace(CONFIG, web=WebConfig(public_url="https://desks.example.org"))
    app = build_app(replica, SECRET, config, "n1", password_cost=CHEAP)
    async with TestClient(_Server(app, replica)) as client:
        for host, status in (
            ("desks.example.org", 200), ("127.0.0.1:8001", 200), ("localhost:8001", 200), ("[::1]:1", 200),
            ("evil.example", 421), ("desks.example.org.evil.example", 421),
        ):  # fmt: skip
            answer = await client.get("/api/v1/spaces", headers={"Host": host})
            assert answer.status == status, host
        await expect_problem(answer, 421, "wrong-host")


async def test_cluster_status_lists_members_public_urls(replica: FakeReplica) -> None:
    """Member URLs include the scheme, and a client that connected over HTTPS gets only HTTPS URLs."""
    await bootstrap_cluster(replica)
    nodes = dict(CONFIG.nodes)
    nodes["n1"] = replace(nodes["n1"], url="https://n1.example.org")
    nodes["n2"] = replace(nodes["n2"], url="http://n2.example.org")
    here = WebConfig(public_url="https://desks.example.org", trusted_proxies=(ip_network("127.0.0.0/8"),))
    app = build_app(replica, SECRET, replace(CONFIG, nodes=nodes, web=here), "n1", password_cost=CHEAP)
    async with TestClient(_Server(app, replica)) as client:

        async def read_reported(**headers: str) -> list[str]:
            sent = {name.replace("_", "-"): value for name, value in headers.items()}
            answer = await client.get("/api/v1/cluster", headers=sent)
            return [member["url"] for member in (await answer.json())["members"]]

        by_proxy = await read_reported(X_Forwarded_For="192.0.2.1", X_Forwarded_Proto="https")
        assert by_proxy == ["https://n1.example.org", "https://n2.example.org", "https://127.0.0.1:8003"]
        assert (await client.get("/api/v1/spaces", headers={"Host": "n1.example.org"})).status == 200
    app = build_app(replica, SECRET, replace(CONFIG, nodes=nodes), "n1", password_cost=CHEAP)
    async with TestClient(_Server(app, replica)) as client:
        assert await read_reported() == [
            "https://n1.example.org",
            "http://n2.example.org",
            "http://127.0.0.1:8003",
        ]
