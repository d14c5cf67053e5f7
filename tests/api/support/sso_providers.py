"""Shared fixtures and helpers for the tests of sso providers."""

import pytest
from yarl import URL

from tests.api.identity_provider import SSO, Visitor, identity_provider

ADA = "ada@example.org"


@pytest.fixture
async def idp(node):
    async with identity_provider(node) as made:
        yield made


async def preset(node, name):
    presets = (await (await node.get(SSO, await node.admin())).json())["presets"]
    found = next(each for each in presets if each["id"] == name)
    return {key: value for key, value in found.items() if key not in ("id", "issuer")}


async def begin_test(node, token):
    path = (await (await node.post(f"{SSO}/providers/corp/test", {}, token)).json())["path"]
    visitor = Visitor(node)
    location = await visitor.go(path)
    while not location.startswith("/#/admin/sso?"):
        location = await visitor.go(location)
    assert not await visitor.me()
    return {"code": URL(location.removeprefix("/#")).query["code"]}


async def report_of(node):
    admin = await node.admin()
    before = node.replica.applied_index
    answer = await node.post(f"{SSO}/test-result", await begin_test(node, admin), admin)
    assert (answer.status, node.replica.applied_index) == (200, before), await answer.text()
    return await answer.json()
