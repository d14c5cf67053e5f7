"""Commands that the leader proposes automatically.

They raise the cluster version, require TLS between members, and seed the settings under `bootstrap` in cluster.yml.
"""

import asyncio
import logging
from typing import Protocol

from deskraft.node import upgrades
from deskraft.node.asyncio_driver import Driver
from deskraft.node.config.cluster_file import Bootstrap
from deskraft.node.delivery.runner import OutboxHost
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.statemachine.accounts.registration.model import SeedRegistration
from deskraft.statemachine.cluster.backups.model import SeedBackups
from deskraft.statemachine.cluster.flags import (
    BACKUPS_CHOSEN,
    ORGANISATION_SEEDED,
    PEER_TLS,
    REGISTRATION_SEEDED,
)
from deskraft.statemachine.cluster.organisation.model import SeedOrganisation
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import State

# Interval of the checks until bootstrap, because a new cluster's readiness waits for these commands.
FOUNDING_POLL_SECONDS = 0.05

log = logging.getLogger("deskraft.member")


class Host(OutboxHost, Protocol):
    """The part of a member's interface that the leader's tasks use."""

    @property
    def is_founding(self) -> bool:
        """Whether the cluster is new; see `node.replica.Replica`."""
        ...


def pending_seeds(state: State, bootstrap: Bootstrap | None) -> dict[str, Command]:
    """Return the commands that store the settings of `bootstrap` which the state still lacks, by their line in the node's log."""
    seeds: dict[str, Command] = {}
    if bootstrap is None:
        return seeds
    if bootstrap.registration and REGISTRATION_SEEDED not in state.cluster_flags:
        seeds["event=registration-seeded"] = SeedRegistration(bootstrap.registration)
    if bootstrap.backup and BACKUPS_CHOSEN not in state.cluster_flags:
        seeds["event=backups-seeded"] = SeedBackups(bootstrap.backup)
    addresses = tuple((space.id, space.street_address) for space in bootstrap.spaces if space.street_address)
    if (bootstrap.organisation or addresses) and ORGANISATION_SEEDED not in state.cluster_flags:
        seeds["event=organisation-seeded"] = SeedOrganisation(bootstrap.organisation, addresses)
    return seeds


async def run(member: Host, driver: Driver, bootstrap: Bootstrap | None, every_seconds: float) -> None:
    """Propose the leader's automatic commands until the member stops.

    A command that fails, or needs a later cluster version, is retried at the next check, after `every_seconds`.
    """

    async def propose(command: Command, line: str) -> bool:
        try:
            outcome = await member.execute(
                command,
                scope="upgrade:",
                key=None,
                fingerprint=b"",
                session_id="",
                timeout_seconds=every_seconds,
            )
        except UnavailableError, OutcomeUnknownError, OverloadedError:
            return False
        log.info("%s outcome=%s", line, outcome.code)
        return outcome.ok

    while not driver.failed.done():
        pause_seconds = until_next(every_seconds) if member.state.bootstrapped else FOUNDING_POLL_SECONDS
        await asyncio.sleep(pause_seconds)
        if not member.is_active_leader:
            continue
        while (version := upgrades.due(driver.core, is_founding=member.is_founding)) is not None:
            if not await propose(RaiseVersion(version), f"event=version-raised version={version}"):
                break
        required = driver.log_should_require_tls()
        if required != (PEER_TLS in member.state.cluster_flags):
            mode = "require" if required else "accept"
            await propose(RequirePeerTls(required), f"event=peer-tls mode={mode}")
        for line, command in pending_seeds(member.state, bootstrap).items():
            await propose(command, line)
