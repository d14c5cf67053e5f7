"""Tests of the notification and meeting rules that differ between rules versions."""

from itertools import islice, product

import pytest

from deskraft.statemachine.accounts.choices.model import Follow, ShowTo
from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.rooms.model import (
    AttendeeAffected,
    BookRoom,
    Changes,
    InvitationDue,
    Invitations,
    Invitee,
)
from deskraft.statemachine.booking.series.model import BookSeries, ChangeSeries, SeriesEnding
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.notifications.model import (
    AnnounceReports,
    ConfirmAddress,
    SetNotifications,
)
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.limits import (
    MAX_CELL,
    MAX_RESCHEDULED_AT_ONCE,
    MAX_SERIES_BOOKINGS,
    REPORTS_PER_ENTRY,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    Review,
    ReviseSpace,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from deskraft.statemachine.spaces.spaces.rules import affected_by_seat, token_of
from scripts.tools.model.builders import FREE_CELL, HOUR, HOUR_MS, OPEN_CELL, World, new_space
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.small_limits import limited
from tests.statemachine.support.bookings import WEEK
from tests.statemachine.support.meetings import due_invitations, weekly_meeting
from tests.statemachine.support.spaces import put_in_zone
from tests.statemachine.support.worlds import batched_events, send_ok

REMIND_ME = SetNotifications("", "en", (), 30)


def world_with_room(version: int) -> World:
    world = World(version=version)
    room = SeatDetails("hq", "A1", "A1", kind="room", capacity=4)
    revision = world.state.spaces.by_id["hq"].revision
    send_ok(world, ChangeSeats("hq", revision, (), (room,), (), ChangeConsent("", "keep", "")), "root")
    return world


def meet_bob(world: World, number: int) -> Outcome:
    request = BookFor("", "", "", world.booking(f"b{number}", start=FREE_CELL + number * HOUR))
    return world.do(BookRoom(request, Invitations((Invitee("bob"),))), session="s-ann")


@pytest.mark.parametrize(("version", "expected"), [(3, set()), (4, {("ann", "updated", 1)})])
def test_new_title_updates_the_organisers_calendar_from_rules_version_4(
    version: int, expected: set[tuple[str, str, int]]
) -> None:
    world = world_with_room(version)
    send_ok(world, SetNotifications("ann@example.org", "en", (), 0))
    send_ok(world, ConfirmAddress("ann@example.org"))
    assert meet_bob(world, 0).ok

    send_ok(world, WriteNote("b0", None, "Budget"))

    assert due_invitations(world) == expected


@pytest.mark.parametrize(("limit", "size"), [("MAX_MEETINGS_PER_MEMBER", 2), ("MAX_ATTENDEES_IN_ALL", 21)])
@pytest.mark.parametrize(("version", "code"), [(3, "ok"), (4, "too-many-meetings")])
def test_one_organiser_cannot_exhaust_shared_meeting_limit_from_rules_version_4(
    version: int, code: str, limit: str, size: int
) -> None:
    with limited({f"deskraft.statemachine.limits.{limit}": size}):
        world = world_with_room(version)
        assert meet_bob(world, 0).ok

        assert meet_bob(world, 1).code == code


@pytest.mark.parametrize(("version", "order"), [(3, ["b2", "b1"]), (4, ["b1", "b2"])])
def test_saving_unchanged_reminder_time_reschedules_only_before_rules_version_4(
    version: int, order: list[str]
) -> None:
    """A rescheduled reminder moves to the end of its table."""
    world = World(version=version)
    for user, booking_id, seat in (("ann", "b1", "A1"), ("bob", "b2", "A2")):
        send_ok(world, REMIND_ME, user)
        world.booked(booking_id, seat, user=user)

    send_ok(world, REMIND_ME)

    assert list(world.state.notifications.reminders) == order


@pytest.mark.system
def test_new_reminder_lead_time_reschedules_all_bookings_before_rules_version_4() -> None:
    """Older releases lack `MAX_RESCHEDULED_AT_ONCE`, so it cannot be lowered when they replay this log. The test exceeds its real value."""
    seats, count = tuple(f"A{number}" for number in range(100)), MAX_RESCHEDULED_AT_ONCE + 1
    world = World(spaces=(new_space(seats=seats),), version=1)
    openings = range(OPEN_CELL + CELLS_PER_DAY, OPEN_CELL + 9 * CELLS_PER_DAY, CELLS_PER_DAY)
    bookings = tuple(
        world.booking(f"b{number}", seat, opening + slot * HOUR, grid=world.grid((opening, 14)))
        for number, (opening, slot, seat) in enumerate(islice(product(openings, range(14), seats), count))
    )
    series = [
        world.envelope(
            BookSeries(f"s{first}", "FREQ=DAILY", True, bookings[first : first + MAX_SERIES_BOOKINGS]),
            session="s-ann",
        )
        for first in range(0, count, MAX_SERIES_BOOKINGS)
    ]
    assert all(outcome.ok for outcome in world.batch(*series))

    send_ok(world, REMIND_ME)

    assert len(world.state.notifications.reminders) == count


def subscribe_to_reports(world: World, count: int) -> None:
    envelopes = []
    for user in (f"u{number}" for number in range(count)):
        envelopes += [
            world.envelope(RegisterUser(user, user, user, "hash")),
            world.envelope(OpenSession(f"s-{user}", user, "hash", "", HOUR_MS)),
            world.envelope(SetNotifications("", "en", (), 0, report_month=1), session=f"s-{user}"),
        ]
    assert all(outcome.ok for outcome in world.batch(*envelopes))


@pytest.mark.slow
def test_one_log_entry_triggers_all_monthly_reports_in_rules_version_2() -> None:
    """The version 2 release lacks `REPORTS_PER_ENTRY`, so it cannot be lowered when that release replays this log. The test
    exceeds its real value.
    """
    world = World(version=2)
    subscribe_to_reports(world, REPORTS_PER_ENTRY + 1)

    assert world.do(AnnounceReports(2)).ok

    assert world.state.notifications.due_reports(2, None) == []


def test_monthly_reports_triggered_per_log_entry_are_limited_from_rules_version_3() -> None:
    with limited({"deskraft.statemachine.limits.REPORTS_PER_ENTRY": 2}):
        world = World(version=3)
        subscribe_to_reports(world, 3)

        assert world.do(AnnounceReports(2)).ok

        assert [each.user_id for each in world.state.notifications.due_reports(2, None)] == ["u2"]


@pytest.mark.parametrize(("version", "notified"), [(2, ["bob"]), (3, [])])
def test_followers_are_notified_of_hidden_zone_booking_only_before_rules_version_3(
    version: int, notified: list[str]
) -> None:
    world = World(version=version)
    send_ok(world, PutGroup("founders", "Founders", True), "root")
    send_ok(world, ChangeGroup("founders", ("ann",), ()), "root")
    assert put_in_zone(world, "A1", "lab").ok
    assert world.set_rules(SpaceRules("hq", zones=(ZoneRules("lab", ("founders",), hidden=True),))).ok
    send_ok(world, ShowTo("everybody"))
    send_ok(world, Follow(("ann",)), "bob")

    world.booked()

    assert [event.user_id for event in batched_events(world)] == notified


def world_with_meetings(version: int, count: int) -> World:
    """Create a world in which Ann has invited Bob, who gets emails, to `count` meetings in room A1."""
    world = world_with_room(version)
    send_ok(world, SetNotifications("bob@example.org", "en", ("affected",), 0), "bob")
    send_ok(world, ConfirmAddress("bob@example.org"), "bob")
    assert all(meet_bob(world, number).ok for number in range(count))
    due_invitations(world)
    return world


def revise_room(world: World, label: str, *, retired: bool = False) -> None:
    room = SeatDetails("hq", "A1", label, kind="room", capacity=4, retired=retired)
    consent = ChangeConsent(token_of(affected_by_seat(world.state, room, world.now_ms)), "keep", "")
    send_ok(
        world, ChangeSeats("hq", world.state.spaces.by_id["hq"].revision, (), (room,), (), consent), "root"
    )


def emailed_events(world: World) -> list[Event]:
    """Apply entries until no work is due, and return the events that cause an email."""
    events = []
    for _ in range(5):
        assert differences(world.state) == []
        world.now_ms += 1_000
        world.batch()
        events += [
            event
            for at, event in world.applied.events
            if addressee(world.state, (world.state.index, at), event)
        ]
    return events


@pytest.mark.parametrize(("version", "expected"), [(4, [AttendeeAffected] * 3), (5, [InvitationDue])])
def test_unavailable_room_causes_one_email_per_person_from_rules_version_5(
    version: int, expected: list[type]
) -> None:
    world = world_with_meetings(version, 3)

    revise_room(world, "A1", retired=True)

    assert list(map(type, emailed_events(world))) == expected


@pytest.mark.parametrize(("version", "is_early"), [(4, True), (5, False)])
def test_meeting_email_waits_for_a_pending_closure_from_rules_version_5(version: int, is_early: bool) -> None:
    with limited({"deskraft.statemachine.limits.ENTRY_WORK": 50}):
        world = weekly_meeting(version)
        space = world.state.spaces.by_id["hq"]
        consent = ChangeConsent("", "keep", "", Review(0, "", world.now_ms))
        rules, always = SpaceRules("hq"), ((0, MAX_CELL),)
        closure = ReviseSpace(
            "hq", space.revision, space.name, space.timezone, 60, rules, always, MAX_CELL, consent
        )
        outcomes = world.batch(
            world.envelope(WriteNote("s1-0", None, "Plans"), session="s-ann"),
            world.envelope(closure, session="s-root"),
        )
        assert [outcome.code for outcome in outcomes] == ["ok", "ok"]

        is_pending_at_update = set()
        for _ in range(10):
            world.now_ms += 500
            if any(notice == "updated" for _, notice, _ in due_invitations(world)):
                is_pending_at_update.add(bool(world.state.pending_changes.running()))

        assert is_pending_at_update == {is_early}


def changes_due(world: World) -> list[Changes | None]:
    world.batch()
    assert differences(world.state) == []
    world.batch()
    return [
        event.changes
        for _, _, event in world.state.feed.after((0, 0), 1_000)
        if isinstance(event, InvitationDue) and event.notice == "updated"
    ]


@pytest.mark.parametrize(("version", "expected"), [(4, None), (5, Changes(("title",)))])
def test_update_names_its_changes_from_rules_version_5(version: int, expected: Changes | None) -> None:
    world = world_with_meetings(version, 1)

    send_ok(world, WriteNote("b0", None, "Plans"))

    assert changes_due(world) == [expected]


@pytest.mark.parametrize(("version", "expected"), [(4, []), (5, [Changes(("renamed",))])])
def test_renamed_room_updates_its_meetings_from_rules_version_5(
    version: int, expected: list[Changes]
) -> None:
    world = world_with_meetings(version, 1)

    revise_room(world, "Aurora")

    assert changes_due(world) == expected


@pytest.mark.parametrize(
    ("version", "raised", "reminded"), [(4, False, []), (4, True, ["s-5"]), (5, False, ["s-5"])]
)
def test_owner_is_reminded_that_a_series_runs_out_from_rules_version_5(
    version: int, raised: bool, reminded: list[str]
) -> None:
    world = World(version=version)
    dates = tuple(
        world.booking(
            f"s-{week}", "A1", FREE_CELL + week * WEEK, grid=world.grid((OPEN_CELL + week * WEEK, 14))
        )
        for week in range(6)
    )
    send_ok(world, BookSeries("s", "FREQ=WEEKLY;COUNT=6", True, dates))
    if raised:
        assert world.do(RaiseVersion(5)).ok
    for week, expected in ((0, []), (2, []), (3, reminded), (4, [])):
        world.now_ms = (FREE_CELL + week * WEEK) * CELL_MS
        world.batch()
        assert [
            event.booking.id for _, event in world.applied.events if isinstance(event, SeriesEnding)
        ] == expected


@pytest.mark.parametrize(("version", "expected"), [(4, 1), (5, 7)])
def test_rule_without_template_invites_members_to_single_dates_from_rules_version_5(
    version: int, expected: int
) -> None:
    world = world_with_room(version)
    dates = tuple(world.booking(f"b{number}", start=FREE_CELL + number * HOUR) for number in range(7))
    people = Invitations((Invitee("bob"), Invitee("", "Vera", "vera@example.org")))
    send_ok(world, SetNotifications("bob@example.org", "en", (), 0), "bob")
    send_ok(world, ConfirmAddress("bob@example.org"), "bob")

    send_ok(world, BookSeries("s1", "FREQ=MONTHLY;BYMONTHDAY=1,15;COUNT=7", True, dates, "", people))

    world.batch()
    events = (event for _, _, event in world.state.feed.after((0, 0), 1_000))
    recipients = [event.user_id for event in events if isinstance(event, InvitationDue)]
    assert sorted(recipients) == [""] + ["bob"] * expected


@pytest.mark.parametrize(
    ("version", "seat", "code"), [(5, "A1", "forbidden"), (6, "A1", "ok"), (6, "A2", "forbidden")]
)
def test_staff_may_set_title_of_room_but_not_of_desk_from_rules_version_6(
    version: int, seat: str, code: str
) -> None:
    world = world_with_room(version)
    first, second, third = (
        world.booking(f"b{number}", seat, FREE_CELL + number * HOUR) for number in range(3)
    )
    send_ok(world, BookSeries("s0", "FREQ=DAILY", True, (first,)))

    for command in (
        BookFor("ann", "", "", second, subject="Budget"),
        BookSeries("s1", "FREQ=DAILY", True, (third,), "ann", subject="Budget"),
        WriteNote("b0", None, "Plans"),
        ChangeSeries("s0", "", "Budget", None),
    ):
        assert world.do(command, scope="root", session="s-root").code == code

    subjects = [details.subject for details in world.state.bookings.details.values()]
    assert subjects == ["Budget"] * (3 if code == "ok" else 0)
