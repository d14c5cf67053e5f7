"""Cluster bootstrap: the one-time creation of the first administrator and the first spaces.

Every node in `cluster.yml` proposes the bootstrap command until one proposal is applied. The idempotency key `birth` and the
state machine ensure that only one takes effect. A node first takes a read index, so a node that merely lags behind a
bootstrapped cluster proposes nothing. The password is hashed once, regardless of the number of attempts.
"""

import asyncio
import logging

from msgspec.structs import replace

from deskraft.api.auth.login_names import canonical_login
from deskraft.api.auth.password_hashing import PasswordHasher, Source
from deskraft.api.auth.password_strength import refuse_weak
from deskraft.api.core.problems import ApiError
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.config.cluster_file import Bootstrap
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, Replica, UnavailableError
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.spaces.spaces.model import NewSpace

ATTEMPT_SECONDS = 2.0
PAUSE_SECONDS = 0.25
HASH_SECONDS = 30.0

_SCOPE = _KEY = "birth"
# All nodes use this fixed fingerprint, because their commands differ in ids and salts.
_FINGERPRINT = b"birth of cluster"

log = logging.getLogger("deskraft.birth")


def bootstrap_command(
    admin_id: str, login: str, login_key: str, password_hash: str, spaces: tuple[NewSpace, ...]
) -> BirthCluster:
    """Build the bootstrap command from values that were generated outside the state machine.

    The spaces' addresses need a later version of the rules, so the leader seeds them afterwards.
    """
    spaces = tuple(replace(space, street_address="") for space in spaces)
    return BirthCluster(admin_id, login, login_key, password_hash, spaces)


def password_error(bootstrap: Bootstrap, password: str) -> str:
    """Return a one-line reason why the administrator's login or password is invalid, or an empty string if both are valid."""
    try:
        canonical_login(bootstrap.admin_login)
        refuse_weak(password, bootstrap.admin_login, [space.name for space in bootstrap.spaces])
    except ApiError as refusal:
        return f"{bootstrap.admin_password_env}, {bootstrap.admin_login}: {refusal.detail}"
    return ""


async def bootstrap_cluster(
    replica: Replica, bootstrap: Bootstrap, passwords: PasswordHasher, password: str
) -> None:
    """Propose the bootstrap command until any node has bootstrapped the cluster. Check `password_error` before calling this."""
    login, login_key = canonical_login(bootstrap.admin_login)
    command: BirthCluster | None = None
    while not replica.state.bootstrapped:
        try:
            await replica.read_index(ATTEMPT_SECONDS)
            if replica.state.bootstrapped:
                return
            if command is None:
                password_hash = await passwords.hash(
                    password, HASH_SECONDS, Source(known=True, client="birth")
                )
                command = bootstrap_command(
                    uuid7(replica.now_ms()), login, login_key, password_hash, bootstrap.spaces
                )
                continue  # Another node may have bootstrapped the cluster during hashing, so check again.
            outcome = await replica.execute(
                command,
                scope=_SCOPE,
                key=_KEY,
                fingerprint=_FINGERPRINT,
                session_id="",
                timeout_seconds=ATTEMPT_SECONDS,
            )
            if outcome.code not in ("ok", "already-born", "deadline-passed"):
                raise RuntimeError(
                    f"the cluster cannot be bootstrapped from this cluster.yml: {outcome.code}"
                )
            log.info("event=birth outcome=%s index=%d", outcome.code, outcome.index)
        except UnavailableError, OutcomeUnknownError, OverloadedError:
            # There is no leader yet, or the leader has just changed. The loop retries until the outcome is known.
            pass
        if not replica.state.bootstrapped:
            await asyncio.sleep(PAUSE_SECONDS)
