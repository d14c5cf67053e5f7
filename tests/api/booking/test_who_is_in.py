"""Tests for the list of people in a space: it shows only users who opted in, and an admin can turn it off."""

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import id_of, show_to
from tests.api.support.bookings import create_booking, listed_people
from tests.api.support.paths import VISIBILITY, WHO_IS_IN


async def test_user_is_listed_only_after_opting_in(node: Node) -> None:
    alice, bob, carol, admin = [
        *[await node.user(each) for each in ("alice", "bob", "carol")],
        await node.admin(),
    ]
    await create_booking(node, alice)
    assert await (await node.get(VISIBILITY, alice)).json() == {"shown_to": "nobody"}
    assert await listed_people(node, bob) == []
    await show_to(node, alice, "everybody")
    assert await listed_people(node, bob) == [("alice", "A1")]
    assert await listed_people(node, alice) == [], "one knows where one sits"
    await expect_problem(await node.get(WHO_IS_IN), 401, "unauthenticated")
    await show_to(node, alice, "groups")
    assert await listed_people(node, bob) == await listed_people(node, admin) == []
    await node.post("/api/v1/admin/groups", {"id": "founders", "name": "Founders"}, admin)
    members = {"add": [await id_of(node, alice), await id_of(node, bob)]}
    answer = await node.post("/api/v1/admin/groups/founders/members", members, admin)
    assert answer.status == 204, await answer.text()
    assert (await listed_people(node, bob), await listed_people(node, carol)) == ([("alice", "A1")], [])
    exported = await (await node.get("/api/v1/me/export", alice)).json()
    assert exported["shown_to"] == "groups"
    await show_to(node, alice, "nobody")
    assert await listed_people(node, bob) == []


async def test_space_with_presence_list_disabled_lists_no_people(node: Node) -> None:
    alice, bob, admin = await node.user(), await node.user("bob"), await node.admin()
    await create_booking(node, alice)
    await show_to(node, alice, "everybody")
    space = "/api/v1/admin/spaces/hq"
    for anonymous, expected in ((True, []), (False, [("alice", "A1")])):
        answer = await node.patch(space, {"anonymous": anonymous}, admin)
        assert answer.status == 200, await answer.text()
        assert (await (await node.get("/api/v1/spaces/hq")).json())["anonymous"] == anonymous
        assert await listed_people(node, bob) == expected
    assert (await node.patch(space, {"name": "HQ"}, admin)).status == 200
    await expect_problem(await node.get(WHO_IS_IN.replace("hq", "none"), bob), 404, "not-found")
    await expect_problem(await node.put(VISIBILITY, {"shown_to": "friends"}, bob), 422, "invalid-body")
