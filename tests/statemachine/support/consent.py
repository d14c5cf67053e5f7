"""Shared helpers for the tests of consent."""

from __future__ import annotations

from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from scripts.tools.model.builders import MONTH_MS, World

VICTIM = "victim@example.org"


def want(address: str = VICTIM, network: str = "c1") -> SetNotifications:
    return SetNotifications(address, "ru", (), 0, network)


def log_in(world: World, user: str, session: str) -> None:
    assert world.do(OpenSession(session, user, f"hash-{user}", "", MONTH_MS), scope=f"login:{user}").ok


def request(world: World, user: str, command: SetNotifications) -> str:
    """Send the command as `user` and return the outcome code."""
    return world.do(command, scope=user, session=f"s-{user}").code
