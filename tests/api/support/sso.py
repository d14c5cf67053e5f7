"""Reads the presets of identity providers, and runs the administrator's test login against `identity_provider`."""

from yarl import URL

from tests.api.identity_provider import SSO, Visitor

ADA = "ada@example.org"


async def provider_preset(node, name):
    presets = (await (await node.get(SSO, await node.admin())).json())["presets"]
    found = next(each for each in presets if each["id"] == name)
    return {key: value for key, value in found.items() if key not in ("id", "issuer")}


async def begin_test_login(node, token):
    path = (await (await node.post(f"{SSO}/providers/corp/test", {}, token)).json())["path"]
    visitor = Visitor(node)
    location = await visitor.go(path)
    while not location.startswith("/#/admin/sso?"):
        location = await visitor.go(location)
    assert not await visitor.me()
    return {"code": URL(location.removeprefix("/#")).query["code"]}


async def run_test_login(node):
    admin = await node.admin()
    before = node.replica.applied_index
    answer = await node.post(f"{SSO}/test-result", await begin_test_login(node, admin), admin)
    assert (answer.status, node.replica.applied_index) == (200, before), await answer.text()
    return await answer.json()
