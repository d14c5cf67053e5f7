"""A command that is applied with the result `busy` is logged a second time, and its caller sees only the final result."""

import pytest

from deskraft.node.raft.proposer import Proposer
from deskraft.statemachine.state import State
from scripts.tools.members.harness import Table, register


def plant_busy(monkeypatch, is_busy):
    """Make request 50 fail with `busy` while `is_busy(attempt)` is true. Return the live set of log indexes of its attempts."""
    decide, indexes = State._decide, set()

    def busy_or_decide(state, envelope, context):
        if envelope.request_id == 50:
            indexes.add(context.index)
            if is_busy(sorted(indexes).index(context.index)):
                return context.refuse("busy")
        return decide(state, envelope, context)

    monkeypatch.setattr(State, "_decide", busy_or_decide)
    return indexes


@pytest.mark.parametrize("node_id", ["n1", "n2"])
def test_command_that_returns_busy_is_retried(monkeypatch, node_id):
    table = Table()
    table.bootstrapped("n1")
    indexes = plant_busy(monkeypatch, lambda attempt: attempt == 0)
    assert table.execute(node_id, 50, register("ann")).ok
    assert len(indexes) == 2


@pytest.mark.parametrize("node_id", ["n1", "n2"])
def test_command_that_is_busy_twice_fails_as_overloaded(monkeypatch, node_id):
    table = Table()
    table.bootstrapped("n1")
    indexes = plant_busy(monkeypatch, lambda _attempt: True)
    table.nodes[node_id].execute(50, register("ann"))
    table.run(1.0)
    assert table.nodes[node_id].failures == {50: "overloaded"}
    assert len(indexes) == 2


def test_retry_of_busy_command_waits_for_state_machines_deferred_work(monkeypatch):
    table = Table()
    table.bootstrapped("n1")
    backlog_ends_at = table.now + 0.7
    monkeypatch.setattr(Proposer, "_has_backlog", lambda _self: table.now < backlog_ends_at)
    indexes = plant_busy(monkeypatch, lambda attempt: attempt == 0 or table.now < backlog_ends_at)
    table.nodes["n2"].execute(50, register("ann"))
    table.run(0.1)
    assert table.nodes["n2"].execute(51, register("bob"), scope="bob")
    assert table.run(0.05, lambda: 51 in table.nodes["n2"].answers), "other accounts do not wait"
    assert table.run(1.0, lambda: 50 in table.nodes["n2"].answers)
    assert len(indexes) == 2
