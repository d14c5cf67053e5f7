"""A node that has not yet applied a change of an account catches up before it judges a log-in."""

import pytest

from deskraft.statemachine.state import restore
from tests.api.conftest import PASSWORD, Node


async def test_new_user_logs_in_on_a_lagging_node(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    replica = node.replica
    current, lagging = replica.state, restore(replica.state.freeze().chunks())
    await node.register("alice")

    async def catch_up(_timeout_seconds: float) -> int:
        replica.state = current
        return current.index

    replica.state = lagging
    monkeypatch.setattr(replica, "read_index", catch_up)
    response = await node.post("/api/v1/auth/login", {"login": "alice", "password": PASSWORD})
    assert response.status == 200
