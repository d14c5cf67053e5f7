"""Tests of data keys and signing keys: races have one winner, limits are enforced, and snapshots keep every key."""

import pytest

from deskraft.statemachine.cluster.keys import rules as keys
from deskraft.statemachine.cluster.keys.model import (
    AddDataKey,
    DataKey,
    RenewSigningKey,
    RewrapDataKey,
    RotateSigningKey,
)
from deskraft.statemachine.limits import MAX_SIGNING_KEYS
from deskraft.statemachine.protocol import Command
from scripts.tools.model.builders import World
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.operations import A, B, C, key


def after(*commands: Command) -> World:
    world = World()
    for command in commands:
        assert world.do(command, session="s-root").ok
    assert differences(world.state) == []
    return world


def ring(world: World) -> list[str]:
    return [each.id for each in world.state.signing_keys]


def test_first_of_concurrent_data_key_additions_or_rewraps_wins(monkeypatch: pytest.MonkeyPatch) -> None:
    world = after(AddDataKey(A), AddDataKey(C), RewrapDataKey(A, B.wrapped), RewrapDataKey(A, C.wrapped))
    assert world.state.data_keys == {A.id: B}
    monkeypatch.setattr(keys, "MAX_DATA_KEYS", 1)
    assert world.do(AddDataKey(DataKey("push.1", A.wrapped))).code == "malformed"


def test_signing_key_is_renewed_once_and_manual_rotation_overrides() -> None:
    world = after(
        RotateSigningKey(key("a"), False), *(RenewSigningKey(key(name), "a", False) for name in "bc")
    )
    assert ring(world) == ["a", "b"]
    assert world.do(RotateSigningKey(key("d"), False), session="s-root").ok
    assert ring(world) == ["a", "d"]
    assert world.do(RotateSigningKey(key("d"), True), session="s-root").code == "malformed"


def test_signing_key_ring_evicts_oldest_key_at_limit() -> None:
    names = [f"k{number}" for number in range(MAX_SIGNING_KEYS + 1)]
    assert ring(after(*(RotateSigningKey(key(name), False) for name in names))) == names[1:]
