"""A command for which its entry had no work budget left is sent again, and its caller sees only the final outcome."""

import pytest

from deskraft.statemachine.state import State
from scripts.tools.members.harness import Table, real_clock_afterwards, register

__all__ = ["real_clock_afterwards"]


@pytest.mark.parametrize("node_id", ["n1", "n2"])
def test_a_busy_command_is_sent_again_until_it_is_carried_out(monkeypatch, node_id):
    table = Table()
    table.born("n1")
    decide, attempts = State._decide, set()

    def busy_twice(state, envelope, context):
        if envelope.request_id == 50:
            attempts.add(context.index)
            if context.index in sorted(attempts)[:2]:
                return context.refuse("busy")
        return decide(state, envelope, context)

    monkeypatch.setattr(State, "_decide", busy_twice)
    assert table.execute(node_id, 50, register("ann")).ok
    assert len(attempts) == 3
