"""The rules of data keys and signing keys: races have one winner, limits hold, snapshots lose nothing."""

from __future__ import annotations

import pytest

from deskraft.statemachine.accounts.sso_settings.model import Sealed
from deskraft.statemachine.cluster.keys import rules as keys
from deskraft.statemachine.cluster.keys.model import (
    AddDataKey,
    DataKey,
    RenewSigningKey,
    RewrapDataKey,
    RotateSigningKey,
    SigningKey,
)
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.limits import MAX_SIGNING_KEYS
from deskraft.statemachine.protocol import Command
from scripts.tools.model.builders import World
from scripts.tools.model.derived import differences

A, B, C = (DataKey("storage.1", Sealed((("1", box),), (), b"")) for box in (b"a", b"b", b"c"))


def key(name: str) -> SigningKey:
    return SigningKey(name, "EdDSA", b"box", 1000)


def after(*commands: Command) -> World:
    world = World()
    for command in (RaiseVersion(2), *commands):
        assert world.do(command, session="s-root").ok
    assert differences(world.state) == []
    return world


def ring(world: World) -> list[str]:
    return [each.id for each in world.state.signing_keys]


def test_the_first_data_key_and_the_first_rewrapping_count(monkeypatch: pytest.MonkeyPatch) -> None:
    world = after(AddDataKey(A), AddDataKey(C), RewrapDataKey(A, B.wrapped), RewrapDataKey(A, C.wrapped))
    assert world.state.data_keys == {A.id: B}
    monkeypatch.setattr(keys, "MAX_DATA_KEYS", 1)
    assert world.do(AddDataKey(DataKey("push.1", A.wrapped))).code == "malformed"


def test_two_leaders_renew_once_and_a_command_overtakes_them() -> None:
    world = after(
        RotateSigningKey(key("a"), False), *(RenewSigningKey(key(name), "a", False) for name in "bc")
    )
    assert ring(world) == ["a", "b"]
    assert world.do(RotateSigningKey(key("d"), False), session="s-root").ok
    assert ring(world) == ["a", "d"]
    assert world.do(RotateSigningKey(key("d"), True), session="s-root").code == "malformed"


def test_the_ring_is_bounded() -> None:
    names = [f"k{number}" for number in range(MAX_SIGNING_KEYS + 1)]
    assert ring(after(*(RotateSigningKey(key(name), False) for name in names))) == names[1:]


def test_version_1_has_no_keys() -> None:
    world = World()
    for command in (AddDataKey(A), RotateSigningKey(key("a"), False)):
        assert world.do(command, session="s-root").code == "malformed"
