"""Background tasks of single sign-on: enter the providers of cluster.yml, and re-encrypt client secrets when the secret file changes."""

from __future__ import annotations

import asyncio
import logging

from deskraft.api.auth.key_upkeep import maintain_keys
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.services import Services
from deskraft.node.config.sealing import is_current, seal, unseal
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.statemachine.accounts.sso_settings.model import ResealSecret, SeedProviders
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE

UPKEEP_SECONDS = 1.0
SEED_POLL_SECONDS = 0.05

log = logging.getLogger("deskraft.node")


async def keep_up(services: Services) -> None:
    """Runs as long as the node does. The cluster's keys are maintained in the same turns."""
    while True:
        if is_seeding(services) and services.replica.state.version >= SINCE["SeedProviders"]:
            await _propose(services, SeedProviders(services.provider_seeds))
        await reseal(services)
        await maintain_keys(services)
        await asyncio.sleep(SEED_POLL_SECONDS if is_seeding(services) else until_next(UPKEEP_SECONDS))


async def seeded_state(context: RequestContext) -> State:
    """The state for a read. A new cluster serves a moment before its version has risen and its providers are entered: that is waited for."""
    while is_seeding(context.services) and context.remaining_seconds() > UPKEEP_SECONDS:  # noqa: ASYNC110 - the state has no event
        await asyncio.sleep(SEED_POLL_SECONDS)
    return await context.read_state()


async def reseal(services: Services) -> None:
    """Only the leader does it: during a rotation the members' files differ, and they would undo each other's work."""
    for provider in tuple(services.replica.state.sso.providers.values()):
        before = provider.secret
        if (
            before is None
            or is_current(services.secret, before)
            or services.replica.status().role != "leader"
        ):
            continue
        if (secret := unseal(services.secret, before, provider.issuer)) is not None:
            after = seal(services.secret, secret, provider.issuer)
            await _propose(services, ResealSecret(provider.id, before, after))
            if services.replica.state.sso.providers.get(provider.id, provider).secret == after:
                log.info("event=secret-resealed provider=%s", provider.id)


def is_seeding(services: Services) -> bool:
    """Whether the providers of cluster.yml are still to be entered."""
    state = services.replica.state
    return (
        bool(services.provider_seeds)
        and not state.sso.settings
        and (not state.upgrades_held or state.version >= SINCE["SeedProviders"])
    )


async def _propose(services: Services, command: Command) -> None:
    try:
        await services.replica.execute(
            command, scope="sso", key=None, fingerprint=b"", session_id="", timeout_seconds=UPKEEP_SECONDS
        )
    except (UnavailableError, OutcomeUnknownError, OverloadedError) as error:
        log.debug("event=sso-upkeep-postponed: %r", error)  # the next turn tries again
