"""Shared helpers for the tests of scheduled actions."""

from __future__ import annotations

from deskraft.node.raft.core import Core
from deskraft.statemachine.protocol import Command, Envelope, encode_envelope
from scripts.tools.members.harness import Table


def execute(table: Table, leader: Core, request_id: int, command: Command, user: str = "") -> None:
    """Execute the command as `user`, or anonymously if `user` is empty, and assert that it succeeds."""
    scope, session = user or "login", f"s-{user}" if user else ""
    envelope = Envelope(request_id, scope, f"k{request_id}", b"f", 86_400_000, 1 << 50, session, command)
    assert leader.execute(request_id, encode_envelope(envelope), 1.0)
    answers = table.nodes[leader.node_id].answers
    assert table.run(5.0, lambda: request_id in answers)
    assert answers[request_id].ok, answers[request_id]
