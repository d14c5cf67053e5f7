"""The member directory: which users a member can find by name, and how to opt out."""

from deskraft.statemachine.accounts.choices.model import MarkInboxRead, SetListed
from deskraft.statemachine.accounts.registration.model import RegistrationRule, SetRegistration
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import needed
from tests.api.conftest import expect_problem
from tests.api.support.paths import DIRECTORY_LISTING, SETTINGS
from tests.api.support.responses import expect_ok


async def search(room_office, text, token=None):
    result = await room_office.get(f"/api/v1/invitees?search={text}", token)
    return [person["login"] for person in result["items"]], result["directory"]


async def test_open_directory_lists_everyone_except_opted_out_users(room_office):
    node = room_office.node
    settings = await expect_ok(await node.patch(SETTINGS, {"registration": "closed"}, room_office.admin))
    assert settings["directory"] == "known"
    assert await search(room_office, "bob") == ([], "known")
    await expect_problem(
        await node.patch(SETTINGS, {"directory": "everyone"}, room_office.alice), 403, "forbidden"
    )
    await expect_problem(
        await node.patch(SETTINGS, {"directory": "all"}, room_office.admin), 422, "invalid-body"
    )

    changed = await expect_ok(await node.patch(SETTINGS, {"directory": "everyone"}, room_office.admin))
    assert changed == settings | {"directory": "everyone"}
    assert [(record.what, record.detail) for record in node.replica.state.audit][-1] == (
        "directory-changed",
        "everyone",
    )
    await expect_ok(await node.patch(SETTINGS, {"registration": "invitation"}, room_office.admin))
    assert await search(room_office, "bo") == (["bob"], "everyone")

    assert (await node.put(DIRECTORY_LISTING, {"listed": False}, room_office.bob)).status == 204
    assert await room_office.get(DIRECTORY_LISTING, room_office.bob) == {
        "directory": "everyone",
        "listed": False,
    }
    assert (await room_office.get("/api/v1/me/export", room_office.bob))["listed"] is False
    assert await search(room_office, "bob") == ([], "everyone")
    assert await search(room_office, "bob", room_office.admin) == (["bob"], "everyone")
    deputy = "/api/v1/me/deputies", {"logins": ["bob"]}, room_office.alice
    await expect_problem(await node.put(*deputy), 404, "user-not-found")
    restored = restore(node.replica.state.freeze().chunks())
    assert (
        restored.registration.rule.lists_everyone and restored.accounts.choices[room_office.bob_id].unlisted
    )

    assert (await node.put(DIRECTORY_LISTING, {"listed": True}, room_office.bob)).status == 204
    assert (await node.put(*deputy)).status == 204


def test_user_directory_and_mark_inbox_read_commands_require_rules_version_4():
    commands = SetRegistration(RegistrationRule(lists_everyone=True)), SetListed(False), MarkInboxRead(1)
    assert [needed(command, 3) for command in commands] == [4, 4, 4]
    assert needed(SetRegistration(RegistrationRule("closed")), 3) == 3
