"""Import jobs with small parts, a token for nightly staff lists, and the offices of the booking tests."""

import pytest

from deskraft.api.imports.jobs import runner
from tests.api.booking.conftest import mails, office, room_office
from tests.api.support.accounts import scoped_token
from tests.api.support.imports import import_table
from tests.api.support.second_factors import enrol_app
from tests.api.support.staff_lists import HEAD, OTHERS, administer, staff_row

__all__ = ["mails", "office", "room_office"]


@pytest.fixture
def small_parts(monkeypatch):
    """Use parts of ten rows."""
    monkeypatch.setattr(runner, "PART_ROWS", 10)
    monkeypatch.setattr(runner, "_RETRY_SECONDS", 0)


@pytest.fixture
async def cron_token(node):
    """Return a token for staff lists, in an office that requires second factors. Ida is an administrator who has not joined."""
    await import_table(node, "people", HEAD + OTHERS + staff_row())
    await administer(node, "ida", "promote")
    await node.register("alice")
    await administer(node, "alice", "promote")
    alice = await enrol_app(node, (await node.tokens("alice"))["access_token"])
    assert (await node.put("/api/v1/admin/factor-policy", {"required_of": "admins"}, alice.token)).ok
    node.wide = await scoped_token(node, alice.token, "admin:people")
    node.importer = await scoped_token(node, alice.token, "admin:staff-list")
    node.replica.advance(3_600)
    return node.importer
