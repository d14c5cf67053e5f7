"""Background tasks for single sign-on: seed the providers from cluster.yml, and re-encrypt client secrets when the secret file changes."""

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
    """Seed providers, re-encrypt client secrets and maintain the cluster's keys in a loop, until the node stops."""
    while True:
        if is_seeding(services) and services.replica.state.version >= SINCE["SeedProviders"]:
            await _propose(services, SeedProviders(services.provider_seeds))
        await reseal(services)
        await maintain_keys(services)
        await asyncio.sleep(SEED_POLL_SECONDS if is_seeding(services) else until_next(UPKEEP_SECONDS))


async def seeded_state(context: RequestContext) -> State:
    """Return the state for a read, after waiting for the providers from cluster.yml to be seeded.

    A new cluster serves requests shortly before its version is raised and its providers are stored.
    """
    while is_seeding(context.services) and context.remaining_seconds() > UPKEEP_SECONDS:  # noqa: ASYNC110 - the state offers no event to wait on
        await asyncio.sleep(SEED_POLL_SECONDS)
    return await context.read_state()


async def reseal(services: Services) -> None:
    """Re-encrypt client secrets with the active key of the secret file.

    Only the leader does this: during a rotation the members' secret files differ, and members would undo each other's work.
    """
    for provider in tuple(services.replica.state.sso.providers.values()):
        old_sealed = provider.secret
        if (
            old_sealed is None
            or is_current(services.secret, old_sealed)
            or services.replica.status().role != "leader"
        ):
            continue
        if (secret := unseal(services.secret, old_sealed, provider.issuer)) is not None:
            new_sealed = seal(services.secret, secret, provider.issuer)
            await _propose(services, ResealSecret(provider.id, old_sealed, new_sealed))
            if services.replica.state.sso.providers.get(provider.id, provider).secret == new_sealed:
                log.info("event=secret-resealed provider=%s", provider.id)


def is_seeding(services: Services) -> bool:
    """Return whether the providers from cluster.yml have yet to be stored in the replicated state."""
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
        log.debug("event=sso-upkeep-postponed: %r", error)  # The next iteration of the upkeep loop retries.
