"""Tests of calendar feeds: one per user and subject, immediate replacement and removal, snapshots, and account erasure."""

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
    """Open feed `f<number>` for the user's own bookings, or for the space and seat in `place`."""
    space_id, seat_id = (*place, "", "")[:2]
    command = OpenCalendar(f"f{number}", bytes([number]) * 32, space_id, seat_id, names)
    return world.do(command, scope=user, session=f"s-{user}")


def ids(world: World, user: str = "ann") -> list[str]:
    return list(world.state.accounts.calendars.get(user, ()))


def test_new_calendar_feed_replaces_previous_feed_of_same_user_space_or_seat() -> None:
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


def test_feed_with_names_requires_staff_and_is_audited() -> None:
    world = World()
    assert given(world, 1, "bob", "hq", names=True).code == "forbidden"
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    assert given(world, 1, "bob", "hq", names=True).ok and given(world, 2, "root", "hq", "A1", names=True).ok
    acts = [(each.actor, each.what, each.subject) for each in world.state.audit]
    assert acts[-2:] == [("bob", "calendar-with-names", "hq"), ("root", "calendar-with-names", "hq/A1")]
    given(world, 3, "ann", "hq")
    assert len(world.state.audit) == len(acts), "what everybody may see is nobody's business"


def test_closing_feed_is_idempotent_and_affects_own_feeds_only() -> None:
    world = World()
    given(world, 1)
    given(world, 2, "bob")
    for events in ([CalendarClosed], []):
        for feed_id in ("f1", "f2"):
            assert world.do(CloseCalendar(feed_id), scope="ann", session="s-ann").ok
            assert [type(event) for _, event in world.applied.events] == (events if feed_id == "f1" else [])
    assert list(world.state.accounts.calendars) == ["bob"]
    assert world.do(CloseCalendar("f2"), scope="x", session="nobody").code == "unauthenticated"


def test_feed_for_unknown_space_or_seat_is_refused() -> None:
    world = World()
    assert given(world, 1, "ann", "none").code == "unknown-space"
    assert given(world, 1, "ann", "hq", "none").code == "unknown-seat"


def test_malformed_or_duplicate_feed_is_refused() -> None:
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


def test_feed_over_limit_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(calendars, "MAX_CALENDARS", 1)
    monkeypatch.setattr(calendars, "MAX_CALENDARS_PER_USER", 2)
    world = World()
    assert given(world, 1).ok
    assert given(world, 2, "bob").code == "too-many-calendars"
    assert given(world, 3, "ann", "hq").ok
    assert given(world, 4, "ann", "hq", "A1").code == "too-many-calendars"
    assert given(world, 5).ok  # Replacing an existing feed is allowed at the limit.


def test_snapshot_preserves_feed_order() -> None:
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


def test_erasing_account_deletes_its_feeds() -> None:
    world = World()
    given(world, 1)
    given(world, 2, "ann", "hq")
    assert world.do(EraseAccount("hash-ann"), scope="ann", session="s-ann").ok
    assert not world.state.accounts.calendars and not world.state.accounts.calendars_by_hash
