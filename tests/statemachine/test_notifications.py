"""Tests of notifications: address confirmation, reminders driven by log time, and the recipient of each event."""

import pytest

from deskraft.statemachine.accounts.users.model import EraseAccount, SetStaff
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.delivery.notifications.model import (
    AnnounceReports,
    BookingReminded,
    ConfirmAddress,
    MailKind,
    Notifications,
    NotificationsSet,
    ReportDue,
    SetNotifications,
)
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.limits import MAX_ADDRESSES_PER_DAY
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, World

ALL: tuple[MailKind, ...] = ("confirmed", "moved", "cancelled", "released", "affected", "promoted")
WANT = SetNotifications("ann@example.org", "ru", ALL, 30)
START_MS = FREE_CELL * CELL_MS


def recipients(world: World) -> list[str]:
    """Return the event type and the recipient address of each mail that the last entry would cause."""
    found = []
    for position, event in world.applied.events:
        settings = addressee(world.state, (world.state.index, position), event)
        if settings is not None:
            found.append(f"{type(event).__name__} {settings.address}")
    return found


def subscribed(want: SetNotifications = WANT) -> World:
    world = World()
    assert world.do(want, session="s-ann").ok
    assert world.do(ConfirmAddress(want.address), session="s-ann").ok
    return world


def test_nothing_is_mailed_before_the_address_is_confirmed() -> None:
    """The only exception is the confirmation code, which is mailed only for the newest settings."""
    world = World()
    first = world.do(WANT, session="s-ann")
    assert recipients(world) == ["NotificationsSet ann@example.org"]
    place: EventPosition = (first.index, first.position)
    event = world.applied.events[0][1]
    world.book("b1")
    assert recipients(world) == []
    assert world.do(ConfirmAddress("bob@example.org"), session="s-ann").code == "address-changed"
    assert world.do(ConfirmAddress("ann@example.org"), session="s-bob").code == "address-changed"
    assert world.do(ConfirmAddress("ann@example.org"), session="s-ann").ok
    assert recipients(world) == []
    assert addressee(world.state, place, event) is None, "the code is of no use any more"
    assert world.do(ConfirmAddress("ann@example.org"), session="s-ann").ok, "twice is harmless"
    world.book("b2", "A2")
    assert recipients(world) == ["SeatBooked ann@example.org"]
    world.book("b3", "A3", user="bob")
    assert recipients(world) == []


def test_only_address_change_requires_new_confirmation() -> None:
    world = subscribed()
    world.do(SetNotifications("ann@example.org", "en", ("moved",), 0), session="s-ann")
    assert world.state.notifications.settings["ann"].confirmed
    assert world.applied.events == [(0, NotificationsSet("ann", False, world.now_ms))]
    world.do(SetNotifications("new@example.org", "en", ALL, 0), session="s-ann")
    settings = world.state.notifications.settings["ann"]
    assert (settings.address, settings.next_address) == ("ann@example.org", "new@example.org")
    assert world.applied.events == [(0, NotificationsSet("ann", True, world.now_ms))]


def test_confirmation_codes_per_day_are_limited() -> None:
    """An account cannot flood a mailbox with codes, even if it clears its address between requests."""
    world = World()
    for number in range(MAX_ADDRESSES_PER_DAY):
        assert world.do(SetNotifications(f"x{number}@example.org", "en", (), 0), session="s-ann").ok
        assert world.do(SetNotifications("", "en", (), 0), session="s-ann").ok
    assert world.do(WANT, session="s-ann").code == "too-many-addresses"
    world.now_ms += DAY_MS
    assert world.do(WANT, session="s-ann").ok


def test_user_is_mailed_only_notification_types_they_subscribed_to() -> None:
    world = subscribed()
    world.book("b1")
    want = world.booking("b1", "A2")
    world.do(MoveBooking(world.state.bookings.by_id["b1"].revision, want), session="s-ann")
    assert recipients(world) == ["BookingMoved ann@example.org"]
    world.do(CancelBooking("b1"), session="s-root")
    assert recipients(world) == ["BookingCancelled ann@example.org"]
    world.do(SetNotifications("ann@example.org", "ru", ("cancelled",), 0), session="s-ann")
    world.book("b2")
    assert recipients(world) == []


def test_user_booked_from_waitlist_gets_one_mail() -> None:
    """The waiter gets a promotion mail, or a booking confirmation if they did not subscribe to promotions."""
    wishes: tuple[tuple[tuple[MailKind, ...], str], ...] = (
        (ALL, "WaiterPromoted"),
        (("confirmed",), "SeatBooked"),
    )
    for kinds, expected in wishes:
        world = subscribed(SetNotifications("ann@example.org", "ru", kinds, 0))
        world.book("b1", user="bob")
        assert world.do(JoinWaitlist("w1", world.booking("b2")), session="s-ann").ok
        world.cancel("b1", user="bob")
        assert recipients(world) == [f"{expected} ann@example.org"]


def test_event_before_subscription_is_not_mailed() -> None:
    """A new leader that processes old events again sends no mail that the settings at that time did not request."""
    world = World()
    outcome = world.book("b1")
    event = world.applied.events[0][1]
    world.do(WANT, session="s-ann")
    world.do(ConfirmAddress("ann@example.org"), session="s-ann")
    assert addressee(world.state, (outcome.index, outcome.position), event) is None


def remind_at(world: World, at_ms: int) -> list[str]:
    world.now_ms = at_ms
    world.batch()
    return [event.booking.id for _, event in world.applied.events if isinstance(event, BookingReminded)]


def test_reminder_fires_once_on_time_for_subscribers_only() -> None:
    world = subscribed()
    world.book("b1")
    world.book("b2", "A2", user="bob")
    due_ms = START_MS - 30 * 60_000
    assert world.state.due_ms == due_ms
    assert remind_at(world, due_ms - 1) == []
    again = World(restore(world.state.freeze().chunks()), populated=False)
    for each in (world, again):
        assert remind_at(each, due_ms) == ["b1"]
        assert recipients(each) == ["BookingReminded ann@example.org"]
        assert remind_at(each, due_ms + 1) == []
        assert each.state.notifications.reminders == {}
    assert again.state.checksum() == world.state.checksum()


def test_reminder_is_rescheduled_when_booking_or_settings_change() -> None:
    world = subscribed()
    world.book("b1")
    world.book("b2", "A2")
    world.cancel("b2")
    later = world.booking("b1", "A1", FREE_CELL + 2 * HOUR)
    assert world.do(MoveBooking(world.state.bookings.by_id["b1"].revision, later), session="s-ann").ok
    assert [each.due_ms for each in world.state.notifications.reminders.values()] == [START_MS + 90 * 60_000]
    world.do(SetNotifications("ann@example.org", "ru", ALL, 60), session="s-ann")
    assert [each.due_ms for each in world.state.notifications.reminders.values()] == [START_MS + 60 * 60_000]
    world.do(SetNotifications("ann@example.org", "ru", ALL, 0), session="s-ann")
    assert (world.state.notifications.reminders, world.state.due_ms) == ({}, None)
    world.do(SetNotifications("ann@example.org", "ru", ALL, 6 * 60), session="s-ann")
    assert world.state.notifications.reminders == {}, "the time for it is over already: who booked late knows"


def test_no_reminder_after_booking_has_begun() -> None:
    """The cluster applied no entry from before the reminder time until the start of the booking."""
    world = subscribed()
    world.book("b1")
    assert remind_at(world, START_MS) == []


@pytest.mark.parametrize(
    "bad",
    [
        SetNotifications("nobody", "ru", (), 0),
        SetNotifications("a@b\nBcc: x@y", "ru", (), 0),
        SetNotifications("a b@c.example", "ru", (), 0),
        SetNotifications(f"{'a' * 250}@b.example", "ru", (), 0),
        SetNotifications("", "ru", ("moved", "moved"), 0),
        SetNotifications("", "ru", (), -1),
        SetNotifications("", "ru", (), 7 * 24 * 60 + 1),
    ],
)
def test_invalid_notification_settings_are_malformed(bad: SetNotifications) -> None:
    world = World()
    assert world.do(bad, session="s-ann").code == "malformed"
    assert world.state.notifications.settings == {}


def test_erasing_account_deletes_address_and_reminders() -> None:
    world = subscribed()
    world.book("b1")
    assert isinstance(world.state.notifications.settings["ann"], Notifications)
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert (world.state.notifications.settings, world.state.notifications.reminders) == ({}, {})
    assert b"ann@example.org" not in b"".join(world.state.freeze().chunks())
    assert restore(world.state.freeze().chunks()).checksum() == world.state.checksum()


# --- Monthly reports ----------------------------------------------------------------------------------------------

JANUARY = 12 * 2027  # The month of the test clock, counted in months since year 0.


def wants_reports() -> World:
    """Create a world in which Ann and Bob subscribe to monthly reports, but only Ann is staff."""
    world = World()
    for user in ("ann", "bob"):
        address = f"{user}@example.org"
        assert world.do(SetNotifications(address, "en", (), 0, "", JANUARY), session=f"s-{user}").ok
        assert world.do(ConfirmAddress(address), session=f"s-{user}").ok
    assert world.do(SetStaff("ann", ("hq",)), session="s-root").ok
    return world


def test_staff_gets_one_report_after_month_ends() -> None:
    world = wants_reports()
    assert world.do(AnnounceReports(JANUARY)).ok
    assert recipients(world) == [], "it is not over"
    assert world.do(AnnounceReports(JANUARY + 1)).ok
    assert recipients(world) == ["ReportDue ann@example.org"]
    assert world.applied.events[0][1] == ReportDue("ann", JANUARY, world.now_ms)
    restored = restore(world.state.freeze().chunks())
    assert restored.checksum() == world.state.checksum()
    assert world.do(AnnounceReports(JANUARY + 1)).ok
    assert world.applied.events == [], "two leaders may have said so"
    assert world.do(AnnounceReports(JANUARY + 4)).ok
    assert [event for _, event in world.applied.events] == [ReportDue("ann", JANUARY + 3, world.now_ms)]


def test_former_staff_gets_no_report() -> None:
    """No report is mailed even if the staff role ends between the event and the delivery."""
    world = wants_reports()
    assert world.do(AnnounceReports(JANUARY + 1)).ok
    ((position, event),) = world.applied.events
    place = (world.state.index, position)
    assert world.do(SetStaff("ann", ()), session="s-root").ok
    assert addressee(world.state, place, event) is None
    assert world.do(AnnounceReports(JANUARY + 2)).ok
    assert world.applied.events == []
    assert world.do(AnnounceReports(0)).code == "malformed"
