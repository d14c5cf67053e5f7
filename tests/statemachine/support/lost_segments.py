"""Shared helpers for the tests of lost segments."""

from deskraft.statemachine.accounts.sessions.model import OpenSession
from scripts.tools.model.builders import DAY_MS


def log_in_again(world):
    """Renew the administrator's session, which expires before bookings are archived."""
    world.do(OpenSession("s-root", "root", "hash-root", "", DAY_MS), scope="login:root")
