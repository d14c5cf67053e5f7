"""Shared fixtures and helpers for the tests of staff list rules."""

from __future__ import annotations

import pytest

from tests.api.support.factors import access_token, enrol
from tests.api.support.import_ambiguities import send
from tests.api.support.personal_invitations import USERS
from tests.api.support.staff_list import (
    IDA,
    id_of,
)

HEAD = "Employee ID,Name,Email,Department,Status\n"
OTHERS = "".join(f"9{number},Other {number},other{number}@example.com,Sales,Active\n" for number in range(6))
NEW = "horn@example.com"


def row(employee_id=1, name="Ida Falk", address=IDA, team="Sales", status="Active"):
    return f"{employee_id},{name},{address},{team},{status}\n"


async def night(node, *rows, **terms):
    return await send(node, "people", HEAD + OTHERS + "".join(rows), **{"sync": True} | terms)


def warned(view):
    return [(line["code"], line["value"]) for line in view["warnings"]]


async def administer(node, login, action, body=None):
    assert (await node.post(f"{USERS}/{id_of(node, login)}/{action}", body or {}, node.importer)).ok


async def reset_goes_to(node, name):
    """Ask for a reset link, and return the login of the account that it would open, or None."""
    state = node.replica.state
    before = dict(state.accounts.resets)
    await node.post("/api/v1/auth/reset", {"login": name})
    opened = (user_id for user_id, reset in state.accounts.resets.items() if reset != before.get(user_id))
    return next((state.accounts.users[user_id].login for user_id in opened), None)


@pytest.fixture
async def cron(node):
    """Return a token for staff lists, in an office that requires second factors. Ida is an administrator who has not joined."""
    await send(node, "people", HEAD + OTHERS + row())
    await administer(node, "ida", "promote")
    await node.register("alice")
    await administer(node, "alice", "promote")
    alice = await enrol(node, (await node.tokens("alice"))["access_token"])
    assert (await node.put("/api/v1/admin/factor-policy", {"required_of": "admins"}, alice.token)).ok
    node.wide = await access_token(node, alice.token, "admin:people")
    node.importer = await access_token(node, alice.token, "admin:staff-list")
    node.replica.advance(3_600)
    return node.importer
