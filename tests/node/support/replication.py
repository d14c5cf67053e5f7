"""Shared helpers for the tests of replication."""

from __future__ import annotations

from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.storage import snapshot_files
from scripts.tools.members.harness import Table


def snapshot_into(table: Table, node_id: str, leader: Core) -> None:
    """Install the leader's snapshot on a member, bypassing the simulated network."""
    node, source = table.nodes[node_id], table.nodes[leader.node_id]
    source.snapshot()
    name = snapshot_files.snapshot_name(leader.applied_index)
    data = source.disk.read(name)
    node.receive(leader.node_id, m.SnapshotOffer(leader.guard.term, name, leader.applied_index, len(data)))
    node.receive(leader.node_id, m.SnapshotChunk(name, 0, data))
    assert node.installs == 1
