"""The member directory: which users a member can find by name, and how to opt out."""

from deskraft.statemachine.accounts.choices.model import MarkInboxRead, SetListed
from deskraft.statemachine.accounts.registration.model import RegistrationRule, SetRegistration
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import needed
from tests.api.conftest import expect_problem
from tests.api.support.admin_spaces import good
from tests.api.support.directory import LISTING, SETTINGS
from tests.api.support.rooms import office

__all__ = ["office"]


async def search(office, text, token=None):
    result = await office.get(f"/api/v1/invitees?search={text}", token)
    return [person["login"] for person in result["items"]], result["directory"]


async def test_open_directory_lists_everyone_except_opted_out_users(office):
    node = office.node
    settings = await good(await node.patch(SETTINGS, {"registration": "closed"}, office.admin))
    assert settings["directory"] == "known"
    assert await search(office, "bob") == ([], "known")
    await expect_problem(
        await node.patch(SETTINGS, {"directory": "everyone"}, office.alice), 403, "forbidden"
    )
    await expect_problem(await node.patch(SETTINGS, {"directory": "all"}, office.admin), 422, "invalid-body")

    changed = await good(await node.patch(SETTINGS, {"directory": "everyone"}, office.admin))
    assert changed == settings | {"directory": "everyone"}
    assert [(record.what, record.detail) for record in node.replica.state.audit][-1] == (
        "directory-changed",
        "everyone",
    )
    await good(await node.patch(SETTINGS, {"registration": "invitation"}, office.admin))
    assert await search(office, "bo") == (["bob"], "everyone")

    assert (await node.put(LISTING, {"listed": False}, office.bob)).status == 204
    assert await office.get(LISTING, office.bob) == {"directory": "everyone", "listed": False}
    assert (await office.get("/api/v1/me/export", office.bob))["listed"] is False
    assert await search(office, "bob") == ([], "everyone")
    assert await search(office, "bob", office.admin) == (["bob"], "everyone")
    deputy = "/api/v1/me/deputies", {"logins": ["bob"]}, office.alice
    await expect_problem(await node.put(*deputy), 404, "user-not-found")
    restored = restore(node.replica.state.freeze().chunks())
    assert restored.registration.rule.lists_everyone and restored.accounts.choices[office.bob_id].unlisted

    assert (await node.put(LISTING, {"listed": True}, office.bob)).status == 204
    assert (await node.put(*deputy)).status == 204


def test_user_directory_and_mark_inbox_read_commands_require_rules_version_4():
    commands = SetRegistration(RegistrationRule(lists_everyone=True)), SetListed(False), MarkInboxRead(1)
    assert [needed(command, 3) for command in commands] == [4, 4, 4]
    assert needed(SetRegistration(RegistrationRule("closed")), 3) == 3
