"""Calendar feeds: one for each thing that it can be about, replaced and taken away at once, kept by snapshots, gone with an account."""

from __future__ import annotations

import pytest

from deskraft.statemachine.accounts.users.model import EraseAccount, SetStaff
from deskraft.statemachine.delivery.calendars import rules as calendars
from deskraft.statemachine.delivery.calendars.model import (
    CalendarClosed,
    CalendarFeed,
    CalendarOpened,
    CloseCalendar,
    OpenCalendar,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import World


def given(world: World, number: int, user: str = "ann", *place: str, names: bool = False) -> Outcome:
    """Feed `f<number>` of the user's own bookings, or of a space and a seat."""
    space_id, seat_id = (*place, "", "")[:2]
    command = OpenCalendar(f"f{number}", bytes([number]) * 32, space_id, seat_id, names)
    return world.do(command, scope=user, session=f"s-{user}")


def ids(world: World, user: str = "ann") -> list[str]:
    return list(world.state.accounts.calendars.get(user, ()))


def test_a_feed_replaces_the_one_before_for_the_same() -> None:
    world = World()
    first = given(world, 1)
    assert first.ok and isinstance(first.result, CalendarFeed)
    assert [type(event) for _, event in world.applied.events] == [CalendarOpened]
    assert first.result.revision == f"{first.index}.{first.position}"
    assert (
        given(world, 2, "ann", "hq").ok
        and given(world, 3, "ann", "hq", "A1").ok
        and given(world, 4, "bob").ok
    )
    assert given(world, 5).ok and given(world, 6, "ann", "hq", "A1").ok
    assert (ids(world), ids(world, "bob")) == (["f2", "f5", "f6"], ["f4"])
    by_hash = {feed.id for feed in world.state.accounts.calendars_by_hash.values()}
    assert by_hash == {"f2", "f4", "f5", "f6"}


def test_names_are_for_staff_and_in_the_audit() -> None:
    world = World()
    assert given(world, 1, "bob", "hq", names=True).code == "forbidden"
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    assert given(world, 1, "bob", "hq", names=True).ok and given(world, 2, "root", "hq", "A1", names=True).ok
    acts = [(each.actor, each.what, each.subject) for each in world.state.audit]
    assert acts[-2:] == [("bob", "calendar-with-names", "hq"), ("root", "calendar-with-names", "hq/A1")]
    given(world, 3, "ann", "hq")
    assert len(world.state.audit) == len(acts), "what everybody may see is nobody's business"


def test_closing_is_for_ones_own_and_harmless_twice() -> None:
    world = World()
    given(world, 1)
    given(world, 2, "bob")
    for events in ([CalendarClosed], []):
        for feed_id in ("f1", "f2"):
            assert world.do(CloseCalendar(feed_id), scope="ann", session="s-ann").ok
            assert [type(event) for _, event in world.applied.events] == (events if feed_id == "f1" else [])
    assert list(world.state.accounts.calendars) == ["bob"]
    assert world.do(CloseCalendar("f2"), scope="x", session="nobody").code == "unauthenticated"


def test_what_is_not_there_has_no_feed() -> None:
    world = World()
    assert given(world, 1, "ann", "none").code == "unknown-space"
    assert given(world, 1, "ann", "hq", "none").code == "unknown-seat"


def test_what_a_node_may_not_send_is_malformed() -> None:
    world = World()
    for command in (
        OpenCalendar("", b"x" * 32),
        OpenCalendar("f", b"x" * 31),
        OpenCalendar("f", b"x" * 32, "", "A1"),
        OpenCalendar("f", b"x" * 32, "", "", True),
    ):
        assert world.do(command, scope="ann", session="s-ann").code == "malformed"
    assert given(world, 1).ok
    assert given(world, 1, "bob").code == "duplicate-id"


def test_the_limits_have_an_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(calendars, "MAX_CALENDARS", 1)
    monkeypatch.setattr(calendars, "MAX_CALENDARS_PER_USER", 2)
    world = World()
    assert given(world, 1).ok
    assert given(world, 2, "bob").code == "too-many-calendars"
    assert given(world, 3, "ann", "hq").ok
    assert given(world, 4, "ann", "hq", "A1").code == "too-many-calendars"
    assert given(world, 5).ok  # instead of one's own


def test_a_snapshot_keeps_feeds_in_their_order() -> None:
    world = World()
    given(world, 1)
    given(world, 2, "bob")
    given(world, 3, "ann", "hq", "A1")
    frozen = world.state.freeze()
    given(world, 4)
    restored = restore(frozen.chunks())
    assert [list(feeds) for feeds in restored.accounts.calendars.values()] == [["f1", "f3"], ["f2"]]
    again = restore(world.state.freeze().chunks())
    assert again.checksum() == world.state.checksum()
    now, then = world.state.accounts, again.accounts
    assert (then.calendars, then.calendars_by_hash) == (now.calendars, now.calendars_by_hash)
    assert [list(feeds) for feeds in then.calendars.values()] == [["f3", "f4"], ["f2"]]


def test_erasing_an_account_takes_its_feeds() -> None:
    world = World()
    given(world, 1)
    given(world, 2, "ann", "hq")
    assert world.do(EraseAccount("hash-ann"), scope="ann", session="s-ann").ok
    assert not world.state.accounts.calendars and not world.state.accounts.calendars_by_hash
