"""Shared helpers for the tests of staff list held."""

from __future__ import annotations

from tests.api.support.import_ambiguities import send
from tests.api.support.registration import sends_mail
from tests.api.support.staff_list import (
    IDA,
    NOTIFICATIONS,
    confirms,
    staff,
)
from tests.api.support.staff_list_rules import (
    administer,
    reset_goes_to,
)

UNKNOWN = "Seconded"


def without_ids(*rows):
    return staff(*range(10)) + "".join(f"{line}\n" for line in rows)


async def holding(node, *rows, **terms):
    return await send(node, "people", without_ids(*rows), **{"sync": True, "hold": True} | terms)


def codes(lines):
    return [line["code"] for line in lines]


async def notices(node):
    inbox = await (await node.get("/api/v1/me/inbox", node.importer)).json()
    return sorted(
        item["data"]["waiting"] for item in inbox["items"] if item["type"] == "deskraft.user.rows-held"
    )


async def registers_outside_the_list(node):
    """Make Ida an administrator who chose her address, and whom no list has named."""
    await sends_mail(node)
    await node.register("ida")
    token = (await node.tokens("ida"))["access_token"]
    await node.put("/api/v1/me/display-name", {"display_name": "Ida Falk"}, token)
    await node.put(NOTIFICATIONS, {"address": IDA, "language": "en"}, token)
    await confirms(node, token, IDA)
    node.replica.advance(86_401)
    node.importer = await node.admin()
    await administer(node, "ida", "promote")
    assert await reset_goes_to(node, IDA) == "ida"
