"""Raises the cluster version (`statemachine.versions`) once every member supports the next one, unless upgrades are on hold.

Members announce their supported versions in the handshake. An offline member blocks the upgrade: it might return with the old program and
be refused. An operator removes members that are gone permanently.
"""

from __future__ import annotations

from deskraft.node.raft.core import Core
from deskraft.node.raft.program import Program


def program_of(core: Core, member_id: str) -> Program | None:
    """The program that a member reported when it last connected; None before that."""
    if member_id == core.node_id:
        return core.program
    introduction = core.introductions.get(member_id)
    return None if introduction is None else introduction.program


def waits_for(core: Core, version: int) -> list[str]:
    """The members, learners too, that cannot run that version, or are not here."""
    return [
        member.id
        for member in core.journal.membership.configuration.members
        if (program := program_of(core, member.id)) is None
        or version not in program.versions
        or not (member.id == core.node_id or (member.id in core.present and core.reachable(member.id)))
    ]


def due(core: Core) -> int | None:
    """The version to which this leader should raise the cluster now."""
    state = core.state
    version = state.version + 1
    held = state.upgrades_held or not state.bootstrapped
    return None if held or version not in state.versions or waits_for(core, version) else version
