"""Display names: how they are set, who can see them, and how staff search by name."""

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.identity_provider import Visitor, identity_provider
from tests.api.support.accounts import create_clerk, id_of, register_and_log_in
from tests.api.support.bookings import create_booking
from tests.api.support.paths import FRONT_DESK_DAY

OWN = "/api/v1/me/display-name"
INVITATIONS = "/api/v1/admin/invitations"


async def read(node: Node, path: str, token: str):
    answer = await node.get(path, token)
    assert answer.status == 200, await answer.text()
    return await answer.json()


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        ("  Maria \u00a0 Lopez ", "Maria Lopez"),
        ("Семе\u0308н", "Семён"),
        ("Ann\u200b Lee\ufeff", "Ann Lee"),
        ("علی\u200cرضا", "علی\u200cرضا"),
        (" \u200d", None),
        (None, None),
    ],
)
async def test_display_name_is_normalized(node: Node, typed, stored) -> None:
    token = await register_and_log_in(node, "maria", display_name="Before")
    assert (await node.put(OWN, {"display_name": typed}, token)).status == 204
    assert (await read(node, "/api/v1/me", token))["display_name"] == stored


async def test_display_name_is_visible_to_same_users_as_username(node: Node) -> None:
    maria, bob, clerk = (
        await register_and_log_in(node, "maria", display_name="Maria Lopez"),
        await node.user("bob"),
        await create_clerk(node),
    )
    await create_booking(node, maria)
    assert (await read(node, FRONT_DESK_DAY, clerk))["items"][0]["user"]["display_name"] == "Maria Lopez"
    who_is_in = "/api/v1/spaces/hq/people?date=2026-12-01"
    assert (await read(node, who_is_in, bob))["items"] == []
    assert (await node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, maria)).ok
    assert (await read(node, who_is_in, bob))["items"][0]["display_name"] == "Maria Lopez"
    found = await read(node, "/api/v1/admin/users?search=LOPEZ", await node.admin())
    assert [each["display_name"] for each in found["items"]] == ["Maria Lopez"]
    assert (await read(node, "/api/v1/me/export", maria))["profile"]["display_name"] == "Maria Lopez"


async def test_only_admin_renames_others_and_erasure_clears_name(node: Node) -> None:
    maria, clerk, admin = await node.user("maria"), await create_clerk(node), await node.admin()
    user_id = await id_of(node, maria)
    path, body = f"/api/v1/admin/users/{user_id}", {"display_name": "Maria Lopez"}
    await expect_problem(await node.put(f"{path}/display-name", body, clerk), 403, "forbidden")
    await expect_problem(await node.put(OWN, {"display_name": "x" * 101}, maria), 422, "invalid-body")
    assert (await node.put(f"{path}/display-name", body, admin)).status == 204
    last = (await read(node, "/api/v1/admin/audit", admin))["items"][0]
    assert (last["what"], last["subject_display_name"]) == ("user-renamed", "Maria Lopez")
    assert (await node.delete(path, admin)).ok
    assert node.replica.state.accounts.users[user_id].display_name == ""
    assert "Lopez" not in await (await node.get("/api/v1/admin/audit", admin)).text()


async def test_staff_search_matches_any_part_of_name(node: Node) -> None:
    clerk, admin = await create_clerk(node), await node.admin()
    people = {"ashlee": "", "jlee": "Jennifer Lee", "lee": "", "semen": "Семён Орлов", "gone": "Gone Lee"}
    tokens = {
        login: await register_and_log_in(node, login, display_name=name) for login, name in people.items()
    }
    assert (await node.post(f"/api/v1/admin/users/{await id_of(node, tokens['gone'])}/block", {}, admin)).ok

    async def search(text: str) -> list[str]:
        return [each["login"] for each in (await read(node, f"/api/v1/people?search={text}", clerk))["items"]]

    assert await search("Lee") == ["lee", "jlee", "ashlee"]
    assert await search("lee jen") == await search("jl") == ["jlee"]
    assert await search("семен") == ["semen"]
    staff = await read(node, "/api/v1/admin/users?staff=yes", admin)
    assert [each["login"] for each in staff["items"]] == ["clerk"]
    assert await search("%20") == []
    await expect_problem(await node.get("/api/v1/people?search=lee", tokens["jlee"]), 403, "forbidden")


async def test_invitation_sets_display_name_and_staff_role(node: Node) -> None:
    admin, body = await node.admin(), {"display_name": "Sam Reed", "staff_of": ["hq"]}
    await expect_problem(await node.post(INVITATIONS, body | {"uses": 2}, admin), 422, "invalid-body")
    assert "unknown-space" in await (await node.post(INVITATIONS, {"staff_of": ["moon"]}, admin)).text()
    code = (await (await node.post(INVITATIONS, body, admin)).json())["code"]
    sam = await register_and_log_in(node, "sam", invitation=code)
    me = await read(node, "/api/v1/me", sam)
    assert (me["display_name"], me["staff_of"]) == ("Sam Reed", ["hq"])
    assert (await node.get(FRONT_DESK_DAY, sam)).status == 200


@pytest.mark.slow
async def test_sso_login_sets_display_name_only_if_empty(node: Node) -> None:
    async with identity_provider(node) as idp:
        visitor = Visitor(node)
        idp.claims["name"] = "Ada Lovelace"
        assert await visitor.log_in() == "ok"
        me = await visitor.me()
        assert me["display_name"] == "Ada Lovelace"
        for chosen, expected in (("Ada", "Ada"), (None, "Ada Lovelace")):
            assert (await node.put(OWN, {"display_name": chosen}, (await visitor.me())["token"])).ok
            assert await visitor.log_in() == "ok"
            assert (await visitor.me())["display_name"] == expected
