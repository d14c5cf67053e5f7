"""Finds the nodes that `cluster move` had removed, and not yet added again, when a backup was taken or the cluster stopped.

The stored membership cannot tell such a node from a retired one, so the removal's audit record has the node's new addresses.
"""

import json

from msgspec import structs

from deskraft.node.raft.membership import Configuration, MemberEntry
from deskraft.statemachine.state import State

# The audit record that precedes every removal. The record of its completion may be missing.
REMOVAL = "asked-to-remove-member"


def with_moving_members(stored: Configuration, state: State) -> Configuration:
    """Return the membership as the unfinished moves would have left it: each such node is a learner at its new addresses."""
    members = dict(stored.by_id)
    for node_id, addresses in _announced_moves(state).items():
        raft, api = addresses.split(",")
        taken = {address for member in members.values() for address in (member.raft, member.api)}
        if node_id not in members and taken.isdisjoint((raft, api)):
            members[node_id] = MemberEntry(node_id, raft, api, voter=False)
    return structs.replace(stored, members=tuple(members[node_id] for node_id in sorted(members)))


def _announced_moves(state: State) -> dict[str, str]:
    """Return "RAFT,API" by node id for each move that has begun, and that no later record has finished or superseded."""
    moves: dict[str, str] = {}
    for record in state.audit:
        if record.what == REMOVAL:
            is_move = '"moves_to"' in record.detail
            moves[record.subject] = json.loads(record.detail)["moves_to"] if is_move else ""
        elif record.what == "member-added" and moves.get(record.subject):
            del moves[record.subject]
        elif record.what in ("member-added", "cluster-restored", "cluster-recovered"):
            moves.clear()  # The operator has chosen other nodes since.
    return {node_id: addresses for node_id, addresses in moves.items() if addresses}
