"""Bootstraps, commands and corrupts the members of a `Table`, the cluster that a test steps by hand."""

import pytest
from msgspec.structs import replace

from deskraft.node.raft import consistency_check
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.storage import snapshot_files
from deskraft.statemachine.protocol import Command, Envelope, encode_envelope
from scripts.tools.members.harness import Table

CHECK_EVERY = 8


def table_with_frequent_checks(members: int, monkeypatch: pytest.MonkeyPatch) -> Table:
    monkeypatch.setattr(consistency_check, "CHECK_EVERY_ENTRIES", CHECK_EVERY)
    table = Table(members)
    table.bootstrapped("n1")
    return table


def corrupt_row(core: Core, password_hash: str = "changed") -> None:
    """Corrupt one user row in memory, in a way that changes no command's result."""
    users = core.state.accounts.users
    users["root"] = replace(users["root"], password_hash=password_hash)


def execute_ok(table: Table, leader: Core, request_id: int, command: Command, user: str = "") -> None:
    """Execute the command as `user`, or anonymously if `user` is empty, and assert that it succeeds."""
    scope, session = user or "login", f"s-{user}" if user else ""
    envelope = Envelope(request_id, scope, f"k{request_id}", b"f", 86_400_000, 1 << 50, session, command)
    assert leader.execute(request_id, encode_envelope(envelope), 1.0)
    answers = table.nodes[leader.node_id].answers
    assert table.run(5.0, lambda: request_id in answers)
    assert answers[request_id].ok, answers[request_id]


def install_snapshot(table: Table, node_id: str, leader: Core) -> None:
    """Install the leader's snapshot on a member, bypassing the simulated network."""
    node, source = table.nodes[node_id], table.nodes[leader.node_id]
    source.snapshot()
    name = snapshot_files.snapshot_name(leader.applied_index)
    data = source.disk.read(name)
    node.receive(leader.node_id, m.SnapshotOffer(leader.guard.term, name, leader.applied_index, len(data)))
    node.receive(leader.node_id, m.SnapshotChunk(name, 0, data))
    assert node.installs == 1
