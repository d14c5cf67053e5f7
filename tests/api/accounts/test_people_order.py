"""The list of users in the order of their names."""

from urllib.parse import urlencode

import pytest

from deskraft.api.accounts.users import admin as user_routes
from tests.api.conftest import Node, expect_problem
from tests.api.support.responses import expect_ok

USERS = "/api/v1/admin/users"
NAMES = {
    "one": "Яна Мороз",
    "two": "zoe",
    "three": "Émile Roy",
    "four": "Zoe",
    "five": "Adam J. Fox",
    "eve": "",
}


async def add_people(node: Node, admin: str, names: dict[str, str]) -> None:
    for login, name in names.items():
        user_id = await node.register(login)
        assert (await node.put(f"{USERS}/{user_id}/display-name", {"display_name": name}, admin)).ok


async def logins(node: Node, admin: str, **query: str | int) -> tuple[list[str], str]:
    page = await expect_ok(await node.get(f"{USERS}?{urlencode({'order': 'name', **query})}", admin))
    return [user["login"] for user in page["items"]], page["next"]


@pytest.mark.parametrize("limit", [1, 4, 6])
async def test_names_are_sorted_across_pages(node: Node, limit: int) -> None:
    admin = await node.admin()
    await add_people(node, admin, NAMES)
    listed, cursor = await logins(node, admin, role="user", limit=limit)
    while cursor:
        page, cursor = await logins(node, admin, role="user", limit=limit, cursor=cursor)
        assert 0 < len(page) <= limit
        listed += page
    assert listed == ["five", "three", "eve", "two", "four", "one"]


async def test_new_user_does_not_shift_next_page(node: Node) -> None:
    admin = await node.admin()
    await add_people(node, admin, NAMES)
    _, cursor = await logins(node, admin, role="user", limit=2)
    await add_people(node, admin, {"six": "Aaron"})
    assert (await logins(node, admin, role="user", limit=2, cursor=cursor))[0] == ["eve", "two"]
    await expect_problem(await node.get(f"{USERS}?order=name&cursor=x.y", admin), 422, "invalid-parameter")


async def test_too_many_accounts_are_listed_oldest_first(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(user_routes, "MAX_SORTED_USERS", 3)
    admin = await node.admin()
    await add_people(node, admin, NAMES)
    assert (await logins(node, admin, role="user"))[0] == list(NAMES)
