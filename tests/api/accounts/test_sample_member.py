"""The demo's "Try as a member": who is offered the log-in without a password, and who is refused."""

from dataclasses import replace
from ipaddress import ip_network
from typing import Any

import pytest
from aiohttp import ClientSession, HttpVersion10, web

from deskraft.api.app import SERVICES
from deskraft.api.sample_texts import SAMPLE_CUSTOMER, SAMPLE_LOGIN
from deskraft.node.config.web import WebConfig
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import add_sample_customer, add_sample_member
from tests.api.support.browser_sessions import cookies_of, page_headers, renew_token
from tests.api.support.responses import expect_ok

SAMPLE = "/api/v1/auth/browser/sample"


async def assert_refused(node: Node, headers: dict[str, str] | None = None) -> None:
    headers = headers or {}
    assert "data-try" not in await (await node.get("/", **headers)).text()
    origin = f"http://{headers['Host']}" if "Host" in headers else None
    await expect_problem(
        await node.client.post(SAMPLE, headers=page_headers(node, origin) | headers), 403, "forbidden"
    )


async def test_local_browser_logs_in_as_sample_member(node: Node) -> None:
    await add_sample_member(node)
    assert "data-try" in await (await node.get("/")).text()
    response = await node.client.post(SAMPLE, headers=page_headers(node))
    user = (await expect_ok(response))["user"]
    assert (user["login"], user["role"]) == (SAMPLE_LOGIN, "user")
    assert (await renew_token(node, cookies_of(response)[0].partition(";")[0])).status == 200
    foreign = await node.client.post(SAMPLE, headers=page_headers(node, "https://other.example"))
    await expect_problem(foreign, 403, "foreign-page")


async def test_account_outside_sample_group_is_not_offered(node: Node) -> None:
    await assert_refused(node)
    await node.register(SAMPLE_LOGIN)
    await assert_refused(node)


async def test_request_with_sign_of_proxy_is_refused(node: Node) -> None:
    await add_sample_member(node)
    for name, value in (
        ("Forwarded", "for=127.0.0.1"),
        ("X-Forwarded-For", "127.0.0.1"),
        ("X-Forwarded-Host", "localhost"),
        ("X-Forwarded-Proto", "https"),
        ("X-Real-IP", "127.0.0.1"),
        ("Via", "1.1 proxy"),
        ("Host", f"desks.example:{node.client.port}"),
        ("Host", "localhost"),
    ):
        await assert_refused(node, {name: value})
    async with ClientSession(version=HttpVersion10) as like_nginx:
        response = await like_nginx.post(node.client.make_url(SAMPLE), headers=page_headers(node))
        await expect_problem(response, 403, "forbidden")


async def test_other_machine_is_refused(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    await add_sample_member(node)
    monkeypatch.setattr(web.BaseRequest, "remote", "192.0.2.7")
    await assert_refused(node)


@pytest.mark.parametrize(
    "change",
    [
        {"cluster": "office"},
        {"web": WebConfig(public_url="https://desks.example")},
        {"web": WebConfig(trusted_proxies=(ip_network("127.0.0.1"),))},
    ],
)
async def test_other_cluster_or_published_demo_is_refused(node: Node, change: dict[str, Any]) -> None:
    await add_sample_member(node)
    services = node.client.app[SERVICES]
    services.config = replace(services.config, **change)
    await assert_refused(node)


@pytest.mark.parametrize(
    ("action", "body"), [("promote", {}), ("block", {}), ("staff", {"staff_of": ["hq"]})]
)
async def test_sample_member_with_rights_or_block_is_not_offered(node: Node, action: str, body: Any) -> None:
    user_id = await add_sample_member(node)
    assert (await node.post(f"/api/v1/admin/users/{user_id}/{action}", body, await node.admin())).ok
    await assert_refused(node)


async def sample_user(node: Node, **body: bool) -> Any:
    return (await expect_ok(await node.client.post(SAMPLE, json=body, headers=page_headers(node))))["user"]


@pytest.mark.parametrize("action", ["promote", "block"])
async def test_customer_is_logged_in_on_request_until_she_has_rights_or_a_block(
    node: Node, action: str
) -> None:
    await add_sample_member(node)
    await add_sample_customer(node)
    assert (await sample_user(node))["login"] == SAMPLE_LOGIN
    customer = await sample_user(node, customer=True)
    assert customer["login"] == SAMPLE_CUSTOMER
    assert (await node.post(f"/api/v1/admin/users/{customer['id']}/{action}", {}, await node.admin())).ok
    await assert_refused(node)


async def test_older_sample_data_offers_the_employee_and_never_a_namesake_of_the_customer(node: Node) -> None:
    await add_sample_member(node)
    assert (await sample_user(node, customer=True))["login"] == SAMPLE_LOGIN
    await node.register(SAMPLE_CUSTOMER)
    assert (await sample_user(node, customer=True))["login"] == SAMPLE_LOGIN
