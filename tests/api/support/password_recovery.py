"""Shared helpers for the tests of password recovery."""

from __future__ import annotations

from deskraft.api.app import SERVICES
from deskraft.statemachine.accounts.password_recovery.model import AskReset
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS
from tests.api.conftest import Node

RESET, CONFIRM = "/api/v1/auth/reset", "/api/v1/auth/reset/confirm"
NEW = "a quite different phrase"


async def reached(node: Node, login: str = "alice") -> None:
    """Register a user whose email address has been confirmed long enough to receive reset links."""
    token = await node.user(login)
    address = f"{login}@example.org"
    assert (
        await node.put("/api/v1/me/notifications", {"address": address, "language": "en"}, token)
    ).status == 200
    user = node.replica.state.user_by_login_key(login)
    assert user is not None
    code = node.client.app[SERVICES].address_codes.code(user.id, address)
    assert (await node.post("/api/v1/me/notifications/confirm", {"code": code}, token)).status == 200
    assert isinstance(node.replica.commands[-1], ConfirmAddress)
    node.replica.advance(ADDRESS_TRUSTED_AFTER_MS / 1000)


def mailed(node: Node) -> str:
    """Return the reset code that is mailed for the latest reset request."""
    command = node.replica.commands[-1]
    assert isinstance(command, AskReset)
    code: str = node.client.app[SERVICES].reset_secrets.new(command.reset_id)
    return code
