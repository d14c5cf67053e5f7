"""Issues and verifies the peers' access tokens with a node's own code, so that every system pays the same for them."""

import time
import uuid

from deskraft.api.auth.tokens import AccessTokens
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.accounts.sessions.model import Session
from scripts.tools.benchmarks.people import USERS, User
from scripts.tools.cluster.cluster import CLUSTER

_TOKENS = AccessTokens(Keyring(["the secret of the benchmark's peers, which guards nothing"]), CLUSTER)


def _now_ms() -> int:
    return time.time_ns() // 1_000_000


def signed_in_users() -> list[User]:
    """Return the benchmark's users, each with a new access token."""
    users = []
    for number in range(USERS):
        user_id = str(uuid.UUID(int=number))
        session = Session(user_id, user_id, 0, created_at_ms=0, rotated_at_ms=0, expires_at_ms=0, revision="")
        header = f"Authorization: Bearer {_TOKENS.issue(session, _now_ms())}\r\n"
        users.append(User(user_id, "", header.encode()))
    return users


def user_id_of(authorization: str) -> str:
    """Verify the token in an Authorization header, and return its user's id. Raises ApiError."""
    return _TOKENS.verify(authorization.removeprefix("Bearer "), _now_ms()).user_id
