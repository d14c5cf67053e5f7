"""Tests of kiosks: who may add and remove them, their audit records, and snapshots."""

import pytest

from deskraft.statemachine.accounts.users.model import SetStaff
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.kiosks import rules as kiosks
from deskraft.statemachine.spaces.kiosks.model import AddKiosk, Kiosk, KioskAdded, KioskRemoved, RemoveKiosk
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import NOW_MS, World, new_space


def a_desk() -> World:
    """Create a world in which Bob is staff of "hq" but not of "loft"."""
    world = World(spaces=(new_space("hq"), new_space("loft")))
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    return world


def add(
    world: World, number: int, space: str = "hq", seat: str = "", *, by: str = "bob", initials: bool = False
) -> Outcome:
    command = AddKiosk(f"k{number}", space, seat, "Lobby", initials, bytes([number]) * 32)
    return world.do(command, session=f"s-{by}")


def remove(world: World, number: int, space: str = "hq", by: str = "bob") -> Outcome:
    return world.do(RemoveKiosk(space, f"k{number}"), session=f"s-{by}")


def test_staff_adds_and_removes_kiosks_of_own_space() -> None:
    world = a_desk()
    made = add(world, 1, seat="A1")
    assert isinstance(made.result, Kiosk) and made.result.created_at_ms == NOW_MS
    assert [event for _, event in world.applied.events] == [KioskAdded("k1", "hq", "A1", "bob", NOW_MS)]
    assert add(world, 2).ok
    for by, space in (("ann", "hq"), ("bob", "loft")):
        assert add(world, 3, space, by=by).code == "forbidden"
        assert remove(world, 1, space, by=by).code == "forbidden"
    assert remove(world, 1, "loft", by="root").ok, "there is none in that space"
    assert list(world.state.spaces.kiosks["hq"]) == ["k1", "k2"]
    assert remove(world, 1).ok
    assert [event for _, event in world.applied.events] == [KioskRemoved("k1", "hq", "A1", "bob", NOW_MS)]
    assert remove(world, 1).ok
    assert not world.applied.events
    assert [kiosk.id for kiosk in world.state.spaces.kiosks_by_hash.values()] == ["k2"]


def test_only_admin_can_add_kiosk_that_shows_initials() -> None:
    world = a_desk()
    assert add(world, 1, initials=True).code == "forbidden"
    assert add(world, 1, initials=True, by="root").ok and add(world, 2, seat="A1").ok
    acts = [(each.actor, each.what, each.subject, each.detail) for each in world.state.audit]
    assert acts[-2:] == [
        ("root", "kiosk-added", "hq", "Lobby, with initials"),
        ("bob", "kiosk-added", "hq/A1", "Lobby"),
    ]


def test_invalid_duplicate_and_excess_kiosks_are_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    world = a_desk()
    assert add(world, 1, "none", by="root").code == "unknown-space"
    assert add(world, 1, seat="none").code == "unknown-seat"
    for command in (
        AddKiosk("", "hq", "", "Lobby", False, b"x" * 32),
        AddKiosk("k", "hq", "", "Lobby", False, b"x" * 31),
        AddKiosk("k", "hq", "", "x" * 101, False, b"x" * 32),
    ):
        assert world.do(command, session="s-bob").code == "malformed"
    monkeypatch.setattr(kiosks, "MAX_KIOSKS_PER_SPACE", 1)
    assert add(world, 1).ok
    assert add(world, 1, "loft", by="root").code == "duplicate-id", "the key would open two"
    assert add(world, 2).code == "too-many-kiosks"
    assert add(world, 2, "loft", by="root").ok


def test_kiosks_survive_snapshot_restore() -> None:
    world = a_desk()
    add(world, 1)
    add(world, 2, "loft", by="root", initials=True)
    add(world, 3, seat="A1")
    again = restore(world.state.freeze().chunks())
    assert again.checksum() == world.state.checksum()
    now, then = world.state.spaces, again.spaces
    assert (then.kiosks, then.kiosks_by_hash) == (now.kiosks, now.kiosks_by_hash)
    assert [list(there) for there in then.kiosks.values()] == [["k1", "k3"], ["k2"]]
