"""Tests of the cluster's rules version: raising it, releases that do not support it, and version-dependent encoding."""

from collections.abc import Callable

import pytest
from msgspec import msgpack

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import RotateSession
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.cluster.upgrades.model import HoldUpgrades, RaiseVersion
from deskraft.statemachine.delivery.sinks.model import OpenSink
from deskraft.statemachine.protocol import Envelope, decode_envelope, encode_envelope
from deskraft.statemachine.spaces.spaces.model import Seat, SeatDetails
from deskraft.statemachine.state import State, restore
from deskraft.statemachine.versions import UnknownVersionError, encode, in_form_of, needed
from scripts.tools.model.builders import World, bootstrap_command

OLD = range(1, 2)
NEXT = range(1, 3)


def test_rules_version_increases_by_one_at_a_time_and_survives_restore() -> None:
    world = World(State(NEXT))
    assert world.state.version == 1
    assert world.do(RaiseVersion(3)).code == "forbidden"
    assert world.do(RaiseVersion(2)).ok
    assert world.applied.events
    assert world.do(RaiseVersion(2)).ok, "two leaders may have asked"
    assert not world.applied.events
    restored = restore(world.state.freeze().chunks(), NEXT)
    assert (restored.version, restored.versions) == (2, NEXT)
    assert restored.checksum() == world.state.checksum()


def test_old_release_stops_at_log_entry_that_upgrades_to_unsupported_rules_version() -> None:
    """The release works until it applies that entry, which might never commit. A later snapshot raises a version error, not corruption."""
    old, new = World(State(OLD)), World(State(NEXT))
    assert old.state.digest == new.state.digest, "in version 1 both do the same"
    for world in (old, new):
        assert world.do(HoldUpgrades(True), session="s-root").ok
    assert old.state.digest == new.state.digest
    assert old.do(HoldUpgrades(False), session="s-root").ok
    with pytest.raises(
        UnknownVersionError, match="runs version 2, and this release supports up to 1: install"
    ):
        old.do(RaiseVersion(2))
    new.do(HoldUpgrades(False), session="s-root")
    new.do(RaiseVersion(2))
    with pytest.raises(UnknownVersionError, match="runs version 2"):
        restore(new.state.freeze().chunks(), OLD)
    with pytest.raises(UnknownVersionError, match="has version 1, and this release supports 2 or later"):
        restore(World(version=1).state.freeze().chunks(), range(2, 4))


def test_admin_can_pause_and_resume_rules_version_upgrades() -> None:
    """Repeating the hold writes no audit record. The hold is part of the replicated state, so every leader respects it."""
    world = World(State(NEXT))
    assert world.do(HoldUpgrades(True), session="s-ann").code == "forbidden"
    for _ in range(2):
        assert world.do(HoldUpgrades(True), session="s-root").ok
    assert world.do(RaiseVersion(2)).code == "forbidden"
    assert restore(world.state.freeze().chunks(), NEXT).upgrades_held
    assert world.do(HoldUpgrades(False), session="s-root").ok
    assert world.do(RaiseVersion(2)).ok
    assert [(one.actor, one.what) for one in world.state.audit] == [
        ("root", "upgrades-held"),
        ("root", "upgrades-released"),
    ]


def test_encoding_of_rules_version_upgrade_command_never_changes() -> None:
    """An older release must be able to decode the command in order to stop."""
    envelope = Envelope(7, "upgrade:", "k", b"", 15_000, 9, "", RaiseVersion(2))
    assert msgpack.encode(envelope).hex() == "9807a8757067726164653aa16bc400cd3a9809a0925a02"


def test_command_from_newer_rules_version_is_malformed_until_upgrade(
    since: Callable[[str, int], None],
) -> None:
    """An older release cannot decode the command, so any other outcome would make nodes diverge. The idempotency key stays unused."""
    since("RegisterUser", 2)
    world = World(State(NEXT), populated=False)
    assert world.do(bootstrap_command()).ok
    eve = RegisterUser("eve", "eve", "eve", "hash")
    assert world.do(eve, key="k").code == "malformed"
    assert world.applied.results[0][:3] == (0, "", "")
    assert world.do(RaiseVersion(2)).ok
    assert world.do(eve, key="k").ok


def test_new_nested_field_requires_newer_rules_version_only_when_set(
    since: Callable[[str, int], None],
) -> None:
    assert needed(bootstrap_command(), 1) == 1
    since("Seat.label", 2)
    assert needed(RegisterUser("eve", "eve", "eve", "hash"), 1) == 1
    assert needed(Seat("A1", ""), 1) == 1
    assert needed(bootstrap_command(), 1) == 2, "its spaces have seats with labels"


def test_new_literal_value_requires_newer_rules_version(since: Callable[[str, int], None]) -> None:
    assert needed(OpenSink("sink", "push", False), 1) == 2
    assert needed(OpenSink("push", "mail", False), 1) == 1, "the id is free text"
    since("'window'", 3)
    assert needed(SeatDetails("hq", "A1", "", attributes=("quiet", "window")), 2) == 3
    assert needed(SeatDetails("hq", "window", "", attributes=("quiet",)), 2) == 2


@pytest.mark.parametrize(("holder", "unit", "version"), [("ann", "room_hour", 8), ("room_hour", "day", 7)])
def test_new_literal_value_in_named_tuple_requires_newer_rules_version(since, holder, unit, version) -> None:
    since("room_hour", 8)
    key = AccountKey("", holder, unit)
    assert needed(AdjustPasses((Adjustment("grant", key, Lot(1)),)), 7) == version


def test_encoding_omits_later_fields_and_tables_until_upgrade(
    since: Callable[[str, int], None],
) -> None:
    """The log, its digest and snapshots use the older release's format until the version rises."""
    cancel = Envelope(7, "ann", "k", b"", 15_000, 9, "s-ann", CancelBooking("b1", "ill"))
    assert msgpack.decode(encode_envelope(cancel))[-1] == [7, "b1", "ill", ""]
    for name in ("CancelBooking.revision", "AccountStatus.staff_of", "declined"):
        since(name, 2)
    older = encode_envelope(cancel, 1)
    assert msgpack.decode(older)[-1] == [7, "b1", "ill"]
    assert decode_envelope(older) == cancel
    assert msgpack.decode(encode_envelope(cancel, 2))[-1] == [7, "b1", "ill", ""]

    world = World(State(NEXT))
    assert world.do(SetBlocked("ann", True), session="s-root").ok
    before = world.state.freeze()
    assert "declined" not in before.tables
    restored = restore(before.chunks(), NEXT)
    assert restored.accounts.statuses == world.state.accounts.statuses
    assert restored.checksum() == world.state.checksum()
    assert world.do(RaiseVersion(2)).ok
    after = world.state.freeze()
    assert "declined" in after.tables
    assert restore(after.chunks(), NEXT).checksum() == world.state.checksum()
    account_status = world.state.accounts.statuses["ann"]
    assert [len(msgpack.decode(encode(account_status, version))) for version in (1, 2)] == [7, 8]


def test_record_without_newer_fields_is_not_converted_for_old_version(
    since: Callable[[str, int], None],
) -> None:
    """Converting would be slow: a snapshot written during an upgrade can hold a million such records."""
    since("Seat.label", 2)
    session = RotateSession("s", 0, 1)
    assert in_form_of(1, session) is session
    assert in_form_of(1, Seat("A1", "Desk")) == ["A1"]
