"""Tests of undo, cancelled dates and their emails, before and after rules version 7."""

import pytest

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.personal_invitations.model import InvitePeople, PersonalLink
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.rooms.model import DeclineAsGuest, InvitationDue, Invitations
from deskraft.statemachine.booking.rooms.notices import forget_at_ms
from deskraft.statemachine.booking.series.model import (
    BookSeries,
    CancelSeries,
    ChangeSeries,
    ExtendSeries,
    SeriesPlan,
)
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.record import CELL_MS
from scripts.tools.model.builders import DAY_MS, FREE_CELL, OPEN_CELL
from tests.statemachine.support.accounts import log_in
from tests.statemachine.support.bookings import WEEK, restore_booking
from tests.statemachine.support.meetings import BOB, due_invitations, weekly_meeting
from tests.statemachine.support.offices import StaffedOffice
from tests.statemachine.support.worlds import send_ok


def before_and_after(gate: int, before: object, after: object) -> pytest.MarkDecorator:
    return pytest.mark.parametrize(("version", "expected"), [(gate - 1, before), (gate, after)])


@before_and_after(gates.EXACT_UNDO, "requested", "confirmed")
def test_approved_booking_returns_approved(version, expected):
    office = StaffedOffice(approval_minutes=60, version=version)
    assert office.book("b1").ok
    send_ok(office, AnswerRequest("b1", True), "bob")
    send_ok(office, CancelBooking("b1"))
    assert restore_booking(office) == "ok"
    assert office.get().status == expected


@before_and_after(gates.NO_SHOW_RESTORED, "not-restorable", "ok")
def test_staff_restore_a_no_show(version, expected):
    office = StaffedOffice(grace=15, version=version)
    assert office.book("b1").ok
    office.now_ms = FREE_CELL * CELL_MS + 15 * 60_000
    assert restore_booking(office) == "not-restorable"
    assert restore_booking(office, user="bob") == expected


@before_and_after(gates.CANCELLED_DATES_FOLLOW, ("Budget", "guest"), ("Plans", "bob"))
def test_restored_date_has_the_series_new_title_and_attendees(version, expected):
    world = weekly_meeting(version)
    send_ok(world, CancelBooking("s1-0"))
    send_ok(world, ChangeSeries("s1", "", "Plans", Invitations((BOB,))))
    send_ok(world, RestoreBooking(world.booking("s1-0")))
    ((recipient, _, _),) = due_invitations(world)
    assert (world.state.bookings.details["s1-0"].subject, recipient) == expected


@before_and_after(gates.CANCELLED_DATES_FOLLOW, {("guest", "invited", 1)}, set())
def test_guest_who_declined_the_series_is_not_invited_to_a_restored_date(version, expected):
    world = weekly_meeting(version)
    commands = CancelBooking("s1-0"), DeclineAsGuest("s1-1", 1, series=True)
    world.batch(*(world.envelope(command, scope="ann", session="s-ann") for command in commands))
    assert due_invitations(world) == {("guest", "cancelled", 0b1111)}
    send_ok(world, RestoreBooking(world.booking("s1-0")))
    assert due_invitations(world) == expected


@before_and_after(gates.CANCELLED_DATES_FOLLOW, False, True)
def test_date_restored_after_its_list_was_deleted_gets_the_series_attendees(version, expected):
    world = weekly_meeting(version)
    dates = tuple(
        world.booking(
            f"s2-{week}", "A1", FREE_CELL + week * WEEK, grid=world.grid((OPEN_CELL + week * WEEK, 14))
        )
        for week in (6, 7)
    )
    send_ok(world, BookSeries("s2", "FREQ=WEEKLY;COUNT=2", True, dates, "", Invitations((BOB,)), "Plans"))
    send_ok(world, CancelBooking("s2-6"))
    world.now_ms = forget_at_ms(world.state.bookings.by_id["s2-6"])
    log_in(world, "ann", "later")
    assert world.do(RestoreBooking(dates[0]), scope="ann", session="later").ok
    assert ("s2-6" in world.state.meetings.by_booking) == expected


@before_and_after(gates.CANCELLED_DATES_NAMED, (), ("s1-2", "s1-3"))
def test_email_records_the_cancelled_bookings(version, expected):
    world = weekly_meeting(version)
    send_ok(world, CancelSeries("s1", "s1-2", ""))
    world.batch()
    (due,) = (event for _, event in world.applied.events if isinstance(event, InvitationDue))
    assert due.cancelled_ids == expected


@before_and_after(gates.REPLACED_DATES_LISTED, (), ("s1-0",))
def test_series_lists_a_replaced_booking_until_that_booking_returns(version, expected):
    world = weekly_meeting(version)
    bookings = world.state.bookings
    send_ok(world, CancelBooking("s1-0"))
    series = world.state.series.by_id["s1"]
    plan = SeriesPlan(series.rule, place_of(bookings.by_id["s1-0"]), (1, 8, 15, 22), series.revision)
    send_ok(world, ExtendSeries("s1", plan, (world.booking("anew", "A2"),), (1,), True, "s1-0"))
    assert world.state.series.by_id["s1"].replaced_ids == expected
    send_ok(world, RestoreBooking(world.booking("s1-0")))
    assert world.state.series.by_id["s1"].replaced_ids == ()


@before_and_after(gates.INVITATION_SETS_LANGUAGE, "en", "ru")
def test_invitation_sets_the_language_of_an_imported_person(version, expected):
    office = StaffedOffice(version=version)
    send_ok(office, ImportPeople((NewPerson("ada", "ada", "ada", address="ada@example.org"),)), "root")
    send_ok(office, InvitePeople("batch", (PersonalLink("ada", b"s" * 32),), DAY_MS, True, "ru"), "root")
    assert office.state.notifications.settings["ada"].language == expected
