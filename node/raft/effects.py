"""Side effects that the core requests.

None runs before the frames taken with it are durable (`node.pipeline`).
"""

from msgspec import Struct

from deskraft.node.raft import messages as m
from deskraft.node.raft.proposals import Failure
from deskraft.statemachine.outcomes import Outcome


class Send(Struct, frozen=True):
    """Effect: a message to a peer."""

    peer_id: str
    message: m.Message


class CommandResult(Struct, frozen=True):
    """Effect: deliver the outcome of a command that this node submitted."""

    request_id: int
    outcome: Outcome


class Fail(Struct, frozen=True):
    """Effect: fail a command that this node submitted and that got no outcome."""

    request_id: int
    failure: Failure


class Changed(Struct, frozen=True):
    """Effect: deliver the result of a configuration change. An empty `code` means success."""

    request_id: int
    code: str
    detail: str
    at_index: int


class ReadReady(Struct, frozen=True):
    """Effect: the linearizable read with this token may now be served from the local state."""

    token: int
    read_index: int


Effect = Send | CommandResult | Fail | ReadReady | Changed


def without_overtaken(effects: list[Effect]) -> list[Effect]:
    """Drop each empty AppendEntries that a later one with entries to the same follower makes redundant."""
    followed: dict[str, tuple[int, int]] = {}
    remaining: list[Effect] = []
    for effect in reversed(effects):
        if isinstance(effect, Send) and isinstance(effect.message, m.AppendEntries):
            message = effect.message
            log_position = (message.term, message.previous_index)
            if not message.entries and followed.get(effect.peer_id) == log_position:
                continue
            if message.entries:
                followed[effect.peer_id] = log_position
        remaining.append(effect)
    remaining.reverse()
    return remaining
