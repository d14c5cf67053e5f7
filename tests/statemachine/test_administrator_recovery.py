"""Tests of setting an administrator's password with an operator code."""

from deskraft.statemachine.accounts.password_recovery.model import RecoverAdministrator
from deskraft.statemachine.accounts.users.model import SetBlocked, SetRole
from scripts.tools.model.builders import World
from scripts.tools.model.snapshot_roundtrip import differences


def test_operator_code_works_once_for_an_active_administrator() -> None:
    world = World()

    def recover(made_at_ms: int, user_id: str = "ann", new_hash: str = "hash-new") -> str:
        return world.do(RecoverAdministrator(user_id, made_at_ms, new_hash), scope="reset").code

    assert recover(world.now_ms) == "reset-ended"
    assert recover(world.now_ms, "nobody") == "reset-ended"
    assert world.do(SetRole("ann", "admin"), session="s-root").ok
    made_at_ms = world.now_ms
    assert recover(made_at_ms, new_hash="") == "malformed"
    assert recover(made_at_ms + 60_000) == "reset-ended"

    assert recover(made_at_ms) == "ok"
    assert world.state.accounts.users["ann"].password_hash == "hash-new"
    assert world.state.user_sessions("ann") == []
    assert recover(made_at_ms) == "reset-ended"

    assert world.do(SetBlocked("ann", True), session="s-root").ok
    world.now_ms += 1_000
    assert recover(world.now_ms) == "reset-ended"
    assert differences(world.state) == []
