"""Commands and sample records for sessions, tokens, email addresses and identity providers."""

import hashlib

from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sso_settings.model import Provider, Sealed
from deskraft.statemachine.accounts.tokens.model import MakeToken
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from deskraft.statemachine.outcomes import Outcome
from scripts.tools.model.builders import DAY_MS, MONTH_MS, World

CORP = Provider("a", "A", "https://a", "c", None, (), "l", "m", "g", "root", "staff", (), "create", 1)
SEALED = Sealed((("kid", b"box"),), (), b"")
VICTIM = "victim@example.org"


def secret_hash(name: str) -> bytes:
    return hashlib.sha256(name.encode()).digest()


def log_in(world: World, user: str, session: str) -> None:
    assert world.do(OpenSession(session, user, f"hash-{user}", "", MONTH_MS), scope=f"login:{user}").ok


def renew_admin_session(world):
    """Renew the administrator's session, which expires before bookings are archived."""
    world.do(OpenSession("s-root", "root", "hash-root", "", DAY_MS), scope="login:root")


def make_token(
    world: World, name: str = "t1", user: str = "ann", days: int = 30, session: str = ""
) -> Outcome:
    secret_hash = hashlib.sha256(name.encode()).digest()
    scopes = ("admin:people",) if user == "root" else ("bookings:write",)
    command = MakeToken(name, "Lights", secret_hash, scopes, days * DAY_MS)
    return world.do(command, scope=user, session=session or f"s-{user}")


def set_address(address: str = VICTIM, network: str = "c1") -> SetNotifications:
    return SetNotifications(address, "ru", (), 0, network)


def request_as(world: World, user: str, command: SetNotifications) -> str:
    """Send the command as `user` and return the outcome code."""
    return world.do(command, scope=user, session=f"s-{user}").code
