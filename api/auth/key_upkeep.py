"""Creation of data keys on first use, and the leader's automatic key maintenance.

This module never writes to the log of an idle cluster: a signing key's age is measured in log time, which only new entries advance.
"""

import asyncio
import hashlib
import logging
import secrets

from deskraft.api.auth.services import Services
from deskraft.api.auth.signing_keys import ID_BYTES, SECRET_BYTES, label_of
from deskraft.node.config import data_keys
from deskraft.node.config.sealing import is_current, seal, unseal
from deskraft.node.delivery.chat import urls as chat_urls
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.statemachine.cluster.keys.model import (
    AddDataKey,
    Algorithm,
    KeyCommand,
    RenewSigningKey,
    RewrapDataKey,
    SigningKey,
)
from deskraft.statemachine.delivery.sinks.model import SealChatUrl
from deskraft.statemachine.versions import SINCE

PROPOSAL_SECONDS = 1.0

log = logging.getLogger("deskraft.node")


async def encrypted(services: Services, plain: bytes, label: str, timeout_seconds: float) -> bytes:
    """Encrypt a secret for the Raft log. Any member can read it with `data_keys.decrypt`. Raises the errors of `Replica.execute`."""
    await store_key(services, "storage", services.secret.active_kid, timeout_seconds)
    ciphertext = data_keys.encrypt(services.secret, services.replica.state, plain, label)
    if ciphertext is None:
        raise UnavailableError(
            "this node's secret file cannot decrypt the data key: run deskraft cluster doctor"
        )
    return ciphertext


async def store_key(services: Services, purpose: data_keys.Purpose, kid: str, timeout_seconds: float) -> None:
    """Store the data key for the secret file's line `kid` in the state, unless it exists. Raises the errors of `Replica.execute`."""
    if (
        kid in services.secret.kids
        and data_keys.name_of(purpose, kid) not in services.replica.state.data_keys
    ):
        await _propose(services, AddDataKey(data_keys.make(services.secret, purpose, kid)), timeout_seconds)


async def store_webhook_key(services: Services, key_name: str, timeout_seconds: float) -> None:
    """Store the data key for a webhook's signing key in the state, unless it exists.

    Cluster version 1 has webhooks but no data keys. The leader adds the missing keys after the version is raised.
    """
    if services.replica.state.version >= SINCE["AddDataKey"]:
        await store_key(services, "webhook", key_name.partition(".")[0], timeout_seconds)


async def stored_url(
    services: Services, sink_id: str, url: str, chat: str, timeout_seconds: float
) -> tuple[str, bytes]:
    """Return the `url` and `sealed_url` to store for a webhook. A chat URL is masked and encrypted.

    Raises the errors of `Replica.execute`.
    """
    if not chat or services.replica.state.version < SINCE["SealChatUrl"]:
        return url, b""
    return chat_urls.masked_url(url), await encrypted(
        services, url.encode(), chat_urls.label_of(sink_id), timeout_seconds
    )


async def new_signing_key(
    services: Services, algorithm: Algorithm, max_age_ms: int, timeout_seconds: float
) -> SigningKey:
    """Generate a random signing key, encrypted for use in a command. Raises the errors of `Replica.execute`."""
    key_id, secret = secrets.token_hex(ID_BYTES), secrets.token_bytes(SECRET_BYTES)
    ciphertext = await encrypted(services, secret, label_of(key_id, algorithm), timeout_seconds)
    return SigningKey(key_id, algorithm, ciphertext, max_age_ms)


async def maintain_keys(services: Services) -> None:
    """Run one round of key maintenance.

    Only the leader does this: during a rotation the members' secret files differ, and members would undo each other's work.
    """
    replica = services.replica
    state = replica.state
    if not (state.data_keys or state.signing_keys or state.outbox.sinks) or replica.status().role != "leader":
        return
    try:
        for sink in tuple(replica.state.outbox.sinks.values()):
            for name in sink.webhook.keys_at(replica.now_ms()) if sink.webhook else ():
                await store_webhook_key(services, name, PROPOSAL_SECONDS)
        await _rewrap(services)
        await _renew(services)
        await _seal_chat_urls(services)
    except (UnavailableError, OverloadedError) as error:
        log.debug("event=key-upkeep-postponed: %r", error)  # The next round of key maintenance retries.


async def _rewrap(services: Services) -> None:
    secret = services.secret
    commands = [
        RewrapDataKey(key, seal(secret, plain, key.id))
        for key in services.replica.state.data_keys.values()
        if not is_current(secret, key.wrapped) and (plain := unseal(secret, key.wrapped, key.id)) is not None
    ]
    if commands:
        await asyncio.gather(*(_propose(services, command, PROPOSAL_SECONDS) for command in commands))
        log.info("event=data-keys-rewrapped count=%d", len(commands))


async def _seal_chat_urls(services: Services) -> None:
    """Encrypt the chat webhook URLs that earlier versions stored in plain text."""
    for sink in tuple(services.replica.state.outbox.sinks.values()):
        if (webhook := sink.webhook) is not None and not webhook.sealed_url:
            url, sealed = await stored_url(services, sink.id, webhook.url, webhook.chat, PROPOSAL_SECONDS)
            if sealed:
                url_hash = hashlib.sha256(webhook.url.encode()).digest()
                await _propose(services, SealChatUrl(sink.id, url_hash, url, sealed), PROPOSAL_SECONDS)


async def _renew(services: Services) -> None:
    if not services.replica.state.signing_keys:
        return
    newest = services.replica.state.signing_keys[-1]
    lost = services.signing_ring.open(newest) is None
    if lost or 0 < newest.max_age_ms <= services.replica.state.now_ms - newest.signs_from_ms:
        # A new leader may not yet have applied the entry that it needs to decrypt the key.
        await services.replica.read_index(PROPOSAL_SECONDS)
        if lost and services.signing_ring.open(newest) is not None:
            return
        key = await new_signing_key(services, newest.algorithm, newest.max_age_ms, PROPOSAL_SECONDS)
        await _propose(services, RenewSigningKey(key, newest.id, lost), PROPOSAL_SECONDS)


async def _propose(services: Services, command: KeyCommand | SealChatUrl, timeout_seconds: float) -> None:
    try:
        outcome = await services.replica.execute(
            command, scope="keys:", key=None, fingerprint=b"", session_id="", timeout_seconds=timeout_seconds
        )
    except OutcomeUnknownError as error:
        # The caller's own command has not been submitted yet, so report a definite failure.
        raise UnavailableError("the cluster did not store a key in time") from error
    if not outcome.ok:
        raise UnavailableError(f"the cluster did not store a key ({outcome.code}): see deskraft key list")
