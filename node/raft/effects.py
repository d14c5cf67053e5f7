"""Side effects that the core requests. None runs before the frames taken with it are durable (`node.pipeline`)."""

from __future__ import annotations

from msgspec import Struct

from deskraft.node.raft import messages as m
from deskraft.node.raft.proposals import Failure
from deskraft.statemachine.outcomes import Outcome


class Send(Struct, frozen=True):
    """Effect: a message to a peer."""

    peer_id: str
    message: m.Message


class CommandResult(Struct, frozen=True):
    """Effect: the outcome of a command of this node."""

    request_id: int
    outcome: Outcome


class Fail(Struct, frozen=True):
    """Effect: a command of this node has no outcome."""

    request_id: int
    failure: Failure


class Changed(Struct, frozen=True):
    """Effect: how a change of the configuration ended; `code` "" = it is so."""

    request_id: int
    code: str
    detail: str
    at_index: int


class ReadReady(Struct, frozen=True):
    """Effect: the state may answer the read."""

    token: int
    read_index: int


Effect = Send | CommandResult | Fail | ReadReady | Changed


def without_overtaken(effects: list[Effect]) -> list[Effect]:
    """Leave out messages that only move a follower's commit index when entries for it follow in the same turn."""
    followed: dict[str, tuple[int, int]] = {}
    kept: list[Effect] = []
    for effect in reversed(effects):
        if isinstance(effect, Send) and isinstance(effect.message, m.AppendEntries):
            message = effect.message
            place = (message.term, message.previous_index)
            if not message.entries and followed.get(effect.peer_id) == place:
                continue
            if message.entries:
                followed[effect.peer_id] = place
        kept.append(effect)
    kept.reverse()
    return kept
