"""Tests for passkeys, using a software authenticator that can also produce invalid responses.

For tests with a real browser, see `tests/browser/test_factors.py`.
"""

from dataclasses import replace

import pytest

from deskraft.api.accounts.factors import passkeys
from deskraft.api.app import SERVICES
from deskraft.api.core.transport.cors import Origins
from tests.api.conftest import CONFIG, PASSWORD, Node, expect_problem
from tests.api.identity_provider import SSO, Visitor, identity_provider
from tests.api.support.paths import AUTH, ME, USERS
from tests.api.support.responses import expect_success
from tests.api.support.second_factors import (
    PRESENT,
    Authenticator,
    enrol_passkey,
    log_in_with_passkey,
    login_ticket,
    passkey_challenge,
)

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])


async def test_passkey_alone_logs_in_and_invalid_attempts_commit_nothing(node: Node) -> None:
    device, forger = await enrol_passkey(node, await node.user()), Authenticator()
    forger.id, forger.user = device.id, device.user
    old = await passkey_challenge(node)
    node.replica.advance(300)
    assert await log_in_with_passkey(node, device.get(old)) == 422
    seen = device.get(await passkey_challenge(node))
    assert await log_in_with_passkey(node, seen) == 200
    index, options = node.replica.applied_index, await passkey_challenge(node)
    lies = [
        seen,
        forger.get(options),
        device.get(options, PRESENT),
        device.get(options | {"origin": "http://localhost:9"}),
        device.get(options | {"rpId": "evil.example"}),
        device.get(options | {"challenge": "AAAA"}),
        device.get(options) | {"rawId": 7},
        {"id": "я", "response": {"clientDataJSON": ""}},
        None,
    ]
    assert [await log_in_with_passkey(node, each) for each in lies] == [422] * len(lies)
    await node.client.app[SERVICES].failures.flush()
    assert node.replica.applied_index == index
    assert [
        await log_in_with_passkey(node, device.get(await passkey_challenge(node), count=each))
        for each in (5, 5, 6)
    ] == [
        200,
        422,
        200,
    ]


async def test_failed_import_of_the_library_is_not_blamed_on_the_passkey(node: Node, monkeypatch) -> None:
    device, other = await enrol_passkey(node, await node.user()), await node.user("bob")
    for name in "verify_authentication_response", "verify_registration_response":
        monkeypatch.setattr(passkeys, name, None)
        exec(f"lazy from not_installed import {name}", vars(passkeys))
    assert await log_in_with_passkey(node, device.get(await passkey_challenge(node))) == 500
    body = {"kind": "passkey", "password": PASSWORD}
    setup = await expect_success(await node.post(f"{ME}/factor-setup", body, other))
    passkey = Authenticator().create(setup["passkey"], PRESENT)
    body = {"ticket": setup["ticket"], "name": "Key", "passkey": passkey}
    await expect_problem(await node.post(f"{ME}/factors", body, other), 500, "internal")


async def test_passkey_works_as_second_factor_and_for_step_up(node: Node) -> None:
    token = await node.user()
    device, other, ticket = (
        await enrol_passkey(node, token, flags=PRESENT),
        await enrol_passkey(node, await node.user("bob")),
        await login_ticket(node),
    )
    options = await passkey_challenge(node, ticket=ticket)
    assert await log_in_with_passkey(node, device.get(options)) == 422, "it had no PIN when it was added"
    assert [
        await log_in_with_passkey(node, each.get(options, PRESENT), ticket=ticket) for each in (other, device)
    ] == [
        422,
        200,
    ]
    own = (await expect_success(await node.post(f"{AUTH}/step-up/options", {}, token)))["passkey"]
    for options, status in ((await passkey_challenge(node), 422), (own, 204), (own, 422)):
        assert (await node.post(f"{AUTH}/step-up", {"passkey": device.get(options)}, token)).status == status


@pytest.mark.slow
async def test_passkey_login_does_not_bypass_account_block_or_required_sso(node: Node) -> None:
    async def refused(device: Authenticator, code: str) -> None:
        await expect_problem(
            await node.post(f"{AUTH}/factor", {"passkey": device.get(await passkey_challenge(node))}),
            403,
            code,
        )

    alice, admin, visitor = await enrol_passkey(node, await node.user()), await node.admin(), Visitor(node)
    (user_id,) = node.replica.state.accounts.factors
    async with identity_provider(node):
        await visitor.log_in()
        await refused(await enrol_passkey(node, (await visitor.me())["token"], ""), "passwords-off")
        assert (await node.put(f"{SSO}/break-glass", {"logins": ["admin"]}, admin)).ok
        await refused(alice, "passwords-off")
    assert (await node.post(f"{USERS}/{user_id}/block", {}, admin)).ok
    await refused(alice, "user-blocked")


@pytest.mark.parametrize(
    ("url", "host"),
    [
        ("https://desks.example.org:8443", "desks.example.org"),
        ("http://desks.example.org", None),
        ("https://10.0.0.1", None),
        ("https://[::1]", None),
    ],
)
async def test_relying_party_id_is_host_name_of_public_url(node: Node, url: str, host: str | None) -> None:
    services = node.client.app[SERVICES]
    services.config = replace(CONFIG, web=replace(CONFIG.web, public_url=url))
    services.origins = Origins(node.replica, services.config)
    assert (await expect_success(await node.get(f"{AUTH}/options")))["passkey_host"] == host
    if host is None:
        await expect_problem(await node.post(f"{AUTH}/factor/options"), 409, "no-passkeys")
        return
    device, options = await enrol_passkey(node, await node.user(), origin=url), await passkey_challenge(node)
    origins = ("http://localhost:8001", "https://blog.desks.example.org", url)
    assert [await log_in_with_passkey(node, device.get(options | {"origin": each})) for each in origins] == [
        422,
        422,
        200,
    ]
