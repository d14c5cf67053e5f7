"""Shared helpers for the tests of registration."""

from __future__ import annotations

from typing import Any

from deskraft.statemachine.delivery.sinks.model import OpenSink
from tests.api.conftest import Node

SETTINGS, OPTIONS = "/api/v1/admin/settings", "/api/v1/auth/options"
INVITATIONS, REQUEST = "/api/v1/admin/invitations", "/api/v1/auth/invitation"
REGISTER = "/api/v1/auth/register"


async def set_to(node: Node, admin: str, **wanted: Any) -> None:
    answer = await node.patch(SETTINGS, wanted, admin)
    assert answer.status == 200, await answer.text()
    body = await answer.json()
    assert {name: body[name] for name in wanted} == wanted
    assert await (await node.get(SETTINGS, admin)).json() == body


async def sends_mail(node: Node) -> None:
    """Open the mail sink, as the leader does when the cluster has a mail server configured."""
    terms: dict[str, Any] = {
        "scope": "x",
        "key": None,
        "fingerprint": b"",
        "session_id": "",
        "timeout_seconds": 1.0,
    }
    assert (await node.replica.execute(OpenSink("mail", "mail", from_beginning=False), **terms)).ok


async def options(node: Node) -> tuple[str, bool]:
    body = await (await node.get(OPTIONS)).json()
    return body["registration"], body["invitation_by_mail"]
