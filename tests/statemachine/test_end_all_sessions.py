"""Tests of the command that logs all users out."""

import pytest

from deskraft.statemachine.accounts.users.model import EndAllSessions
from scripts.tools.model.builders import World
from tests.statemachine.support.accounts import make_token
from tests.statemachine.support.worlds import assert_valid


@pytest.mark.parametrize("tokens", [False, True])
def test_end_all_sessions_keeps_only_calling_admins_session(tokens: bool) -> None:
    world, command = World(), EndAllSessions(tokens)
    assert make_token(world, user="root").ok
    assert world.do(command, session="s-ann").code == "forbidden"
    assert world.do(command, scope="root", session="t1").code == "forbidden"
    assert world.do(command, session="s-root").ok
    assert world.state.accounts.sessions_by_user == {"root": ["s-root"]}
    assert bool(world.state.accounts.tokens) != tokens
    assert_valid(world)
