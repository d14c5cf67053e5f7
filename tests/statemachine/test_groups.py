"""Tests of groups and their reserved zones: no booking method gives a non-member a seat in a zone before its release time."""

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.groups.model import (
    ChangeGroup,
    Group,
    GroupRemoved,
    GroupsChanged,
    GroupSet,
    PutGroup,
    RemoveGroup,
)
from deskraft.statemachine.accounts.users.model import EraseAccount, SetBlocked, SetStaff
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import (
    Limit,
    SpaceRules,
    ZoneRules,
)
from scripts.tools.model.builders import FREE_CELL, HOUR, HOUR_MS, NOW_MS, World
from scripts.tools.small_limits import limited
from tests.search_length import examples
from tests.statemachine.support.random_bookings import ACTS, carry_out
from tests.statemachine.support.spaces import ATTIC_RULES, change_group, put_group, put_in_zone, zoned_world
from tests.statemachine.support.worlds import assert_valid

LIMITS = "deskraft.statemachine.limits."


def wait(world: World, seat: str = "A1", user: str = "ann", start: int = FREE_CELL) -> Outcome:
    want = world.booking(f"for-{user}", seat, start)
    return world.do(JoinWaitlist(f"w-{user}", want), session=f"s-{user}")


# --- Groups ---------------------------------------------------------------------------------------------------


def test_only_admin_creates_groups_and_changes_members() -> None:
    world = World()
    assert put_group(world, "founders", by="ann").code == "forbidden"
    assert put_group(world, "founders", new=False).code == "unknown-group"
    outcome = put_group(world, "founders")
    made = Group("founders", "Founders", f"{outcome.index}.0")
    assert [event for _, event in world.applied.events] == [GroupSet(made, "root", NOW_MS)]
    assert put_group(world, "founders").code == "group-exists"
    assert change_group(world, "ann bob", by="ann").code == "forbidden"
    assert change_group(world, "ann", group_id="none").code == "unknown-group"
    assert change_group(world, "ann nobody").code == "user-not-found"
    assert not world.state.accounts.members, "all of them, or nobody"
    assert change_group(world, "ann bob").ok
    assert [event for _, event in world.applied.events] == [
        GroupsChanged(user_id, ("founders",), "root", NOW_MS) for user_id in ("ann", "bob")
    ]
    assert change_group(world, "ann").ok
    assert world.applied.events == [], "it is so already"
    assert_valid(world)
    assert put_group(world, "friends").ok
    assert change_group(world, "bob", "", "friends").ok
    assert change_group(world, "", "ann").ok
    assert "ann" not in world.state.accounts.statuses
    assert world.state.accounts.groups_of("bob") == ("founders", "friends")
    assert [(each.what, each.subject, each.detail) for each in world.state.audit] == [
        ("group-made", "founders", "Founders"),
        ("groups-changed", "ann", "founders"),
        ("groups-changed", "bob", "founders"),
        ("group-made", "friends", "Friends"),
        ("groups-changed", "bob", "founders friends"),
        ("groups-changed", "ann", ""),
    ]
    assert_valid(world)


def test_removing_group_drops_members_and_is_refused_while_in_use() -> None:
    world = zoned_world()
    assert change_group(world, "ann bob").ok
    assert change_group(world, "bob", group_id="friends").ok
    assert world.do(RemoveGroup("founders"), session="s-root").code == "group-in-use"
    assert world.set_rules(SpaceRules("hq")).ok
    assert world.do(RemoveGroup("founders"), session="s-ann").code == "forbidden"
    assert world.do(RemoveGroup("founders"), session="s-root").ok
    assert [event for _, event in world.applied.events] == [GroupRemoved("founders", "root", NOW_MS)]
    assert world.state.accounts.members == {"friends": {"bob": None}}
    assert world.do(RemoveGroup("founders"), session="s-root").code == "unknown-group"
    assert world.set_rules(SpaceRules("hq", zones=(ATTIC_RULES,))).code == "unknown-group"
    assert_valid(world)


def test_blocked_user_stays_in_group_and_erased_user_leaves() -> None:
    world = zoned_world()
    assert change_group(world, "ann bob").ok
    assert world.do(SetBlocked("bob", blocked=True), session="s-root").ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert world.state.accounts.members == {"founders": {"bob": None}}
    assert change_group(world, "ann").code == "user-not-found"
    assert_valid(world)


def test_group_count_and_size_are_limited() -> None:
    world = zoned_world()
    with limited({LIMITS + "MAX_GROUPS": 2}):
        outcome = put_group(world, "more")
        assert (outcome.code, outcome.result) == ("too-many-groups", Limit(2))
    with limited({LIMITS + "MAX_GROUPS_PER_USER": 1, LIMITS + "MAX_GROUP_MEMBERS": 1}):
        assert change_group(world, "ann").ok
        outcome = change_group(world, "ann", group_id="friends")
        assert (outcome.code, outcome.result) == ("too-many-groups", Limit(1))
        outcome = change_group(world, "bob")
        assert (outcome.code, outcome.result) == ("group-full", Limit(1))
        assert change_group(world, "bob", "ann").ok, "one comes, one goes"
    assert world.state.accounts.members == {"founders": {"bob": None}}


# --- Zones ----------------------------------------------------------------------------------------------------


def test_only_members_staff_and_admins_can_book_reserved_zone() -> None:
    world = zoned_world()
    outcome = world.book()
    assert (outcome.code, outcome.result) == ("reserved", Limit(0, groups=("founders",)))
    assert world.book("b3", "A3").ok
    assert world.book("b4", "A4").ok
    assert change_group(world, "ann").ok
    assert world.book().ok
    assert world.book("b5", "A2", user="bob").code == "reserved"
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    want = world.booking("b6", "A2")
    assert world.do(BookFor("", "Vera", "", want), session="s-bob").ok, "staff gives seats to whom it likes"
    assert world.book("b7", "A2", FREE_CELL + HOUR, user="root").ok


def test_reserved_zone_opens_to_everyone_at_release_time() -> None:
    world = zoned_world(ZoneRules("attic", ("founders",), 60))
    outcome = world.book()
    until_ms = FREE_CELL * CELL_MS - HOUR_MS
    assert (outcome.code, outcome.result) == ("reserved", Limit(0, until_ms, groups=("founders",)))
    world.now_ms = until_ms - 1
    assert world.book("b2").code == "reserved"
    world.now_ms = until_ms
    assert world.book("b3").ok


def test_free_seat_suggestions_exclude_seats_reserved_for_others() -> None:
    # Slots that start by 11:00 are already open to everyone.
    world = zoned_world(ZoneRules("attic", ("founders",), 180))
    assert world.book("b1", "A1", user="root").ok
    assert world.book("b3", "A3", user="root").ok
    refused = world.book("b2", "A1")
    assert refused.code == "seat-taken"
    assert [(each.seat_id, each.start_cell) for each in refused.alternatives] == [
        ("A1", FREE_CELL + HOUR),
        ("A1", FREE_CELL - HOUR),
        ("A2", FREE_CELL),
        ("A4", FREE_CELL),
        ("A5", FREE_CELL),
    ]
    late = FREE_CELL + 2 * HOUR
    assert world.book("b4", "A4", late, user="root").ok
    refused = world.book("b5", "A4", late)
    assert {each.seat_id for each in refused.alternatives} == {"A4", "A5", "A6", "A3"}
    assert change_group(world, "bob").ok
    refused = world.book("b5", "A4", late, user="bob")
    assert [each.seat_id for each in refused.alternatives if each.seat_id != "A4"] == ["A5", "A6", "A1"]


def test_former_member_can_change_seat_in_zone_but_not_add_time() -> None:
    world = zoned_world()
    assert change_group(world, "ann").ok
    assert world.book(slots=2).ok
    assert change_group(world, "", "ann").ok

    def move(seat: str, start: int, slots: int) -> str:
        booking = world.state.bookings.by_id["b1"]
        want = world.booking("b1", seat, start, slots)
        return world.do(MoveBooking(booking.revision, want), session="s-ann").code

    assert move("A2", FREE_CELL, 2) == "ok"
    assert move("A1", FREE_CELL + HOUR, 1) == "ok"
    assert move("A1", FREE_CELL, 1) == "reserved"
    assert move("A1", FREE_CELL + HOUR, 2) == "reserved"
    assert move("A4", FREE_CELL + HOUR, 1) == "ok"
    assert move("A1", FREE_CELL + HOUR, 1) == "reserved"


def test_waitlisted_user_gets_seat_when_reserved_zone_opens_to_everyone() -> None:
    """The waiter is promoted at the release time, ahead of a new booking. A waiter for any seat gets the first seat released."""
    world = zoned_world(ZoneRules("attic", ("founders",), 60), ZoneRules("hall", ("founders",), 90))
    for number, seat in enumerate(("A2", "A4", "A5", "A6")):
        assert world.book(f"r{number}", seat, user="root").ok
    assert wait(world, "").ok
    assert wait(world, "A1", "bob").ok
    assert not world.state.bookings.by_user.get("ann")
    assert_valid(world)
    start_ms = FREE_CELL * CELL_MS
    world.now_ms = start_ms - 90 * 60_000
    assert world.book("b3", "A3", user="bob").code == "seat-taken"
    assert world.state.bookings.by_id["for-ann"].seat_id == "A3"
    world.now_ms = start_ms - HOUR_MS
    world.batch()
    assert world.state.bookings.by_id["for-bob"].seat_id == "A1"


def test_non_member_cannot_join_waitlist_for_permanently_reserved_zone() -> None:
    assert wait(zoned_world()).code == "reserved"


def _join(world: World) -> Outcome:
    return change_group(world, "ann")


def _open(world: World) -> Outcome:
    return world.set_rules(SpaceRules("hq"))


def _carry_out_of_the_attic(world: World) -> Outcome:
    return put_in_zone(world, "A1", "hall")


@pytest.mark.parametrize("let_in", [_join, _open, _carry_out_of_the_attic])
def test_waitlisted_user_gets_seat_on_gaining_access_to_seat(let_in: object) -> None:
    world = zoned_world(ZoneRules("attic", ("founders",), 60))
    assert wait(world).ok
    assert "for-ann" not in world.state.bookings.by_id
    assert callable(let_in)
    assert let_in(world).ok
    assert world.state.bookings.by_id["for-ann"].seat_id == "A1"
    assert_valid(world)


@pytest.mark.parametrize(
    "zones",
    [
        (ZoneRules("", ("founders",)),),
        (ZoneRules("attic", ()),),
        (ZoneRules("attic", ("friends", "founders", "founders")),),
        (ZoneRules("attic", ("founders",), -5),),
        (ATTIC_RULES, ATTIC_RULES),
        (ZoneRules("hall", ("founders",)), ATTIC_RULES),
    ],
    ids=str,
)
def test_invalid_zone_rules_and_group_commands_are_malformed(zones: tuple[ZoneRules, ...]) -> None:
    world = zoned_world()
    assert world.set_rules(SpaceRules("hq", zones=zones)).code == "malformed"
    commands: list[Command] = [
        PutGroup("", "Name", new=True),
        PutGroup("more", "", new=True),
        ChangeGroup("founders", ("ann", "ann"), ()),
        ChangeGroup("founders", ("ann",), ("ann",)),
    ]
    assert {world.do(each, session="s-root").code for each in commands} == {"malformed"}


_TOGGLE = st.tuples(st.just("member"), st.sampled_from(["ann", "bob"]))


@pytest.mark.system
@settings(max_examples=examples(nightly=120), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.sampled_from([0, 960]), st.lists(ACTS | _TOGGLE, max_size=25))
def test_non_member_cannot_book_reserved_zone_by_any_method_before_it_opens_to_all(
    release_minutes: int, acts: list[tuple[str, ...]]
) -> None:
    """The first day begins in 15 hours, so a 16-hour release time opens part of it at once and more with each hour."""
    world = zoned_world(ZoneRules("attic", ("founders",), release_minutes))
    members = set[str]()
    for number, act in enumerate(acts):
        before = dict(world.state.bookings.by_id)
        if act[0] == "member":
            members ^= {act[1]}
            assert change_group(world, *((act[1], "") if act[1] in members else ("", act[1]))).ok
        else:
            carry_out(world, number, *act)  # type: ignore[arg-type]  # `act` has the shape that `ACTS` generates.
        for booking in world.state.bookings.by_id.values():
            was = before.get(booking.id)
            if booking.seat_id not in ("A1", "A2") or booking.user_id in (*members, "root"):
                continue
            if was is not None and was.start_cell <= booking.start_cell and booking.end_cell <= was.end_cell:
                continue  # The booking was cancelled, or stays within its previously accepted time.
            released_ms = booking.start_cell * CELL_MS - release_minutes * 60_000
            assert release_minutes and released_ms <= world.state.now_ms, (act, booking)
        assert_valid(world)
