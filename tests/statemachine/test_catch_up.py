"""Tests of pending space changes: the bookings that a command, a timer or a step of the background walk updates, and the work charged.

`test_deferred.py` compares whole histories. These tests pause a change at a chosen point and check one step.
"""

from itertools import combinations, product

import pytest
from msgspec.structs import replace

from deskraft.statemachine import deferred
from deskraft.statemachine.accounts.users.model import ERASED, EraseAccount, SetStaff
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.assignments.model import ReclaimDays
from deskraft.statemachine.booking.bookings.model import BookSeat, CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.rooms.model import Invitations, Invitee
from deskraft.statemachine.booking.series.model import AnswerSeries, BookSeries, CancelSeries, GiveUpDays
from deskraft.statemachine.context import EVENT_WORK
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.imports.model import ImportBookings
from deskraft.statemachine.limits import MAX_BOOKING_CELLS
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.model import DeleteSpace
from deskraft.statemachine.spaces.spaces import effects_on_bookings, pending
from deskraft.statemachine.spaces.spaces.model import (
    Policy,
    PutSeat,
    Review,
    SeatDetails,
    SpaceRules,
)
from deskraft.statemachine.store.timers import BOOKING_DUE, REQUEST_DUE
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import HOUR, HOUR_MS, OPEN_CELL, TODAY
from tests.statemachine.support.closures import ALWAYS, OWNERS, Scene
from tests.statemachine.support.spaces import NO_CONSENT
from tests.statemachine.support.worlds import drain


def of_seats(*seats):
    return [f"{seat}-{day}" for seat in seats for day in (1, 2, 3)]


@pytest.fixture
def no_timers(monkeypatch):
    monkeypatch.setattr("deskraft.statemachine.upkeep.MAX_DUE_PER_ENTRY", 0)


def requested_series():
    scene = Scene(days=())
    assert scene.set_rules(SpaceRules("hq", policy=Policy(approval_minutes=60))).ok
    wants = tuple(scene.want(f"A0-{day}", "A0", day) for day in (1, 2, 3))
    scene.ok(BookSeries("series", "daily", True, wants), "ann")
    return scene


# Pending changes applied before a command.


@pytest.mark.parametrize("booking_id", of_seats("A0"))
@pytest.mark.parametrize(
    "command",
    [AnswerSeries("series", True, ""), AnswerSeries("series", False, ""), CancelSeries("series", "A0-1", "")],
)
def test_staff_series_command_first_applies_pending_cancellations(no_timers, command, booking_id):
    scene = requested_series()
    scene.pend(closing=(scene.cells(booking_id),))
    scene.ok(command, "root")
    assert booking_id in scene.cancelled()
    assert [name for name in of_seats("A0") if scene.last_step(name).reason == "works"] == [booking_id]


@pytest.mark.parametrize("overdue_id", of_seats("A0"))
def test_series_approval_gets_busy_error_while_any_date_has_unprocessed_deadline(no_timers, overdue_id):
    scene = requested_series()
    for booking_id in set(of_seats("A0")) - {overdue_id}:
        scene.ok(AnswerRequest(booking_id, True), "root")
    scene.now_ms += HOUR_MS
    assert scene.do(AnswerSeries("series", True, ""), session="s-root").code == "busy"


@pytest.mark.parametrize(("kind", "delay_ms"), list(product((BOOKING_DUE, REQUEST_DUE), (-1, 0, 1))))
def test_command_is_delayed_only_by_unprocessed_deadline_of_booking_it_targets(kind, delay_ms):
    scene = Scene()
    scene.state.timers.set(kind + "A1-1", scene.now_ms)
    scene.state.timers.set(kind + "A0-1", scene.now_ms + delay_ms)
    assert scene.may_start(CancelBooking("A0-1")) == (delay_ms > 0)


@pytest.mark.parametrize(
    ("command", "sender", "expected"),
    [
        (CancelBooking("A0-2"), "nobody", ["A0-2"]),
        (CancelBooking("unknown"), "nobody", []),
        (CancelSeries("unknown", "", ""), "nobody", []),
        (CancelBooking("A0-2"), "bob", ["A0-2", *of_seats("A1")]),
        (GiveUpDays((), ""), "ann", of_seats("A0")),
        (ImportBookings((), False), "ann", of_seats("A0")),
        (SetStaff("ann", ()), "bob", []),
    ],
)
def test_command_first_applies_pending_closure_to_bookings_it_touches(command, sender, expected):
    scene = Scene()
    scene.pend()
    assert scene.may_start(command, sender)
    assert scene.cancelled() == set(expected)


def test_booking_for_another_user_applies_pending_closure_to_both_users():
    scene = Scene()
    scene.pend()
    assert scene.may_start(BookFor("ann", "", "", scene.want("new", "A2", 2, 4)), "bob")
    assert scene.cancelled() == {"A2-2", *of_seats("A0", "A1")}


def test_applying_pending_closure_clears_waitlist_decision_cache():
    scene = Scene()
    scene.pend()
    context, command = scene.context(), CancelBooking("A0-1")
    context.waitlist_checks["somebody"] = {}
    deferred.before_command(
        scene.state, context, Envelope(1, "", "", b"", 0, 0, "", command), RULES[CancelBooking]
    )
    assert context.waitlist_checks == {}


def test_new_booking_first_applies_pending_closure_to_overlapping_bookings():
    """The booking crosses midnight UTC, so it is indexed under an earlier day than some of the requested times."""
    midnight = (TODAY + 2) * CELLS_PER_DAY
    start, end = midnight - HOUR, midnight + HOUR
    edges = (start - 2 * HOUR, start, start + 1, midnight, end - 1, end, end + HOUR)
    longest = [(end - 1, end - 1 + MAX_BOOKING_CELLS), (start + 1 - MAX_BOOKING_CELLS, start + 1)]
    invalid = [(midnight, midnight), (start, start + MAX_BOOKING_CELLS + 1)]
    for first, last in [*combinations(edges, 2), *longest, *invalid]:
        scene = Scene(days=())
        scene.ok(BookSeat("night", "hq", "A0", start, 2, scene.grid((start, 2))), "ann")
        scene.pend()
        assert scene.may_start(scene.want_cells("A0", first, last))
        overlaps = first < end and start < last and (first, last) not in invalid
        assert scene.cancelled() == ({"night"} if overlaps else set()), (first - start, last - start)


@pytest.mark.parametrize("by_series", [False, True])
def test_bulk_command_over_work_budget_applies_one_pending_cancellation_per_retry(by_series):
    scene = requested_series()
    scene.pend()
    command, sender = (AnswerSeries("series", True, ""), "root") if by_series else (GiveUpDays((), ""), "ann")
    attempts = [(scene.may_start(command, sender, budget=0), len(scene.cancelled())) for _ in range(3)]
    assert attempts == [(False, 1), (False, 2), (True, 3)]


@pytest.mark.parametrize(("few", "budget", "count"), [(3, None, 3), (2, None, 0), (3, 0, 0), (3, 30, 1)])
def test_ordinary_command_is_not_delayed_by_pending_updates_to_users_other_bookings(
    monkeypatch, few, budget, count
):
    monkeypatch.setattr(deferred, "FEW_BOOKINGS", few)
    scene = Scene()
    scene.pend()
    assert scene.may_start(CancelBooking("unknown"), "ann", budget)
    assert len(scene.cancelled()) == count


@pytest.mark.parametrize("fields", [{"then": "keep"}, {"space_id": "loft"}])
def test_command_does_not_wait_for_closure_that_cancels_none_of_its_bookings(fields):
    scene = Scene()
    scene.pend(**fields)
    scene.pend(space_id="attic")
    assert scene.may_start(GiveUpDays((), ""), "ann", budget=0)
    assert scene.cancelled() == set()


@pytest.mark.parametrize(("space_id", "shrunk"), list(product(("hq", "loft"), ((), ("A0",)))))
def test_only_space_wide_commands_wait_for_pending_space_change(space_id, shrunk):
    scene = Scene()
    scene.pend(space_id=space_id, shrunk=shrunk, then="keep")
    assert scene.may_start(DeleteSpace("hq", "")) == (space_id != "hq")
    assert scene.may_start(ReclaimDays("hq", "desk", 1, 1)) == (space_id != "hq")
    assert scene.may_start(scene.revision_command()) == (space_id != "hq" or not shrunk)
    assert scene.may_start(BookSeries("series", "daily", True, (scene.want("new", "A0", 5),)))


# Pending changes applied before a timer.


@pytest.mark.parametrize("delay_ms", [None, -1, 0, 1])
def test_booking_timer_fires_after_pending_closure_only_if_still_due(delay_ms):
    scene = Scene()
    scene.pend()
    if delay_ms is not None:
        scene.state.timers.set("xx:A0-2", scene.now_ms + delay_ms)
    assert deferred.before_timer(scene.state, scene.context(), "xx:A0-2", "A0-2") == (delay_ms in (-1, 0))
    assert scene.cancelled() == {"A0-2"}


# The background walk over the affected bookings.


@pytest.mark.parametrize(
    ("fields", "seats"),
    [({}, tuple(OWNERS)), ({"seat_id": "A1"}, ("A1",)), ({"seat_ids": ("A2", "A0")}, ("A0", "A2"))],
)
def test_owner_is_notified_once_per_booking_kept_despite_space_change(fields, seats):
    scene = Scene()
    change = scene.pend(then="keep", **fields)
    expected = of_seats(*seats)
    for done, booking_id in enumerate(expected):
        assert scene.owed_a_notice() == expected[done:]
        assert scene.walk(change, budget=0) == [booking_id]
    assert not scene.state.pending_changes.by_revision
    assert scene.cancelled() == set()


def test_pending_space_change_completes_in_one_log_entry_if_work_budget_allows():
    scene = Scene()
    scene.walk(scene.pend())
    assert scene.cancelled() == set(of_seats(*OWNERS))
    assert not scene.state.pending_changes.by_revision


def test_change_of_another_space_affects_no_booking():
    scene = Scene()
    change = scene.pend(space_id="deleted", then="keep")
    assert scene.owed_a_notice() == scene.walk(change) == []
    assert not scene.state.pending_changes.by_revision


def test_booking_is_affected_exactly_when_it_overlaps_a_closed_range():
    scene = Scene(days=(1,))
    start, end = scene.cells("A0-1")
    edges = (start - 2, start - 1, start, start + 1, end - 1, end, end + 1, end + 2)
    for count in (0, 2, 4):
        for bounds in combinations(edges, count):
            closing = tuple(zip(bounds[::2], bounds[1::2], strict=True))
            change = scene.pend(then="keep", seat_id="A0", closing=closing)
            overlaps = any(first < end and start < last for first, last in closing)
            assert scene.owed_a_notice() == scene.walk(change) == ["A0-1"] * overlaps, closing


@pytest.mark.parametrize("left_ms", [0, 1])
def test_pending_closure_does_not_cancel_ended_booking(left_ms):
    scene = Scene(days=(1,))
    change = scene.pend(seat_id="A0")
    scene.now_ms = scene.cells("A0-1")[1] * CELL_MS - left_ms
    scene.walk(change)
    assert len(scene.cancelled()) == left_ms


@pytest.mark.parametrize("version", [3, VERSION])
@pytest.mark.parametrize(
    ("review_ms", "change_ms", "change_index", "fate"),
    [
        (0, 0, 1, "cancel"),
        (0, 1, 1, "cancel"),
        (-1, 0, 1, "keep"),
        (-1, 1, 0, "keep"),
        (-1, 0, 0, None),
        (-1, 0, -1, None),
        (-1, -1, -1, None),
    ],
)
def test_closure_cancels_only_bookings_made_before_admin_previewed_its_effect(
    version, review_ms, change_ms, change_index, fate
):
    """A booking made between the administrator's review and the closure is kept with a notice, and a later booking is unaffected.

    The times and the log index in the parameters are offsets from the time and index at which the booking was made.
    """
    scene = Scene(version, days=(1,))
    change = scene.pend(
        seat_id="A2",
        revision=f"{scene.state.index + change_index}.0",
        reviewed_at_ms=scene.now_ms + review_ms,
        at_ms=scene.now_ms + change_ms,
    )
    assert scene.walk(change) == ["A2-1"] * (fate == "keep")
    assert bool(scene.cancelled()) == (fate == "cancel")


@pytest.mark.parametrize(("version", "affected"), [(3, False), (VERSION, True)])
def test_closure_affects_booking_made_earlier_in_same_log_entry_from_rules_version_4(version, affected):
    scene = Scene(version, days=(1,))
    scene.walk(scene.pend(seat_id="A2", revision=f"{scene.state.index}.1"))
    assert bool(scene.cancelled()) == affected


@pytest.mark.parametrize(("then", "keeping"), list(product(("keep", "cancel"), (0, 1))))
def test_oldest_closure_cancels_booking_in_any_processing_order(then, keeping):
    scene = Scene(days=(1,))
    for _ in range(keeping):
        scene.pend(then="keep", reason="oldest")
    scene.pend(seat_id="A0", reason="older")
    notified = scene.walk(scene.pend(then=then, reason="newer", seat_ids=("A0", "A1")))
    assert scene.last_step("A0-1").reason == "older"
    assert len(scene.last.events) == 2
    assert (notified, scene.cancelled()) == (
        (["A1-1"], {"A0-1"}) if then == "keep" else ([], {"A0-1", "A1-1"})
    )


@pytest.mark.parametrize(("capacity", "closes"), list(product((2, 3), (False, True))))
def test_reducing_room_capacity_affects_only_meetings_that_no_longer_fit(capacity, closes):
    scene = Scene(seats=4, days=(1,))
    room = SeatDetails("hq", "A3", "A3", kind="room", capacity=3)
    scene.ok(PutSeat(scene.state.spaces.by_id["hq"].revision, False, room, NO_CONSENT), "root")
    invitations = Invitations((Invitee("bob"), Invitee("root")))
    scene.ok(
        BookSeries("series", "daily", True, (scene.want("meeting", "A3", 1),), invitations=invitations), "ann"
    )
    scene.state.spaces.put_details(replace(room, capacity=capacity))
    change = scene.pend(then="keep", shrunk=("A3",), seat_ids=("A0",), closing=ALWAYS if closes else ())
    expected = ["A0-1"] * closes + ["meeting"] * (capacity < 3)
    assert scene.owed_a_notice() == scene.walk(change) == expected
    assert scene.walk(scene.pend(then="keep", closing=())) == []


@pytest.mark.parametrize(("actor", "shown"), [("root", "root"), ("bob", ERASED), ("unknown", ERASED)])
def test_cancellation_names_the_actor_unless_the_account_is_erased(actor, shown):
    scene = Scene(days=(1,))
    scene.ok(EraseAccount("hash-bob"), "bob")
    scene.walk(scene.pend(seat_id="A0", by_user_id=actor))
    assert scene.last_step("A0-1").by_user_id == shown


def paid_booking():
    """Return an office in which Ann has spent her only pass on a booking that she can no longer cancel."""
    scene = Scene(days=())
    assert scene.set_rules(
        SpaceRules("hq", policy=Policy(passes_required=True, cancel_cutoff_minutes=2_880))
    ).ok
    scene.ok(AdjustPasses((Adjustment("grant", AccountKey("ann", "", "day"), Lot(1)),)), "root")
    scene.ok(scene.want("paid", "A0", 0, 4, 4), "ann")
    return scene


def test_cancellation_by_pending_closure_refunds_begun_booking(no_timers):
    scene = paid_booking()
    change = scene.pend(by_user_id="ann")
    scene.now_ms = (OPEN_CELL + 5 * HOUR) * CELL_MS
    scene.walk(change)
    scene.ok(scene.want("next", "A0", 1), "ann")


def test_paid_booking_kept_despite_closure_records_time_of_closure():
    scene = paid_booking()
    change = scene.pend(then="keep")
    scene.now_ms += 1
    scene.walk(change)
    assert scene.state.passes.payments["paid"].affected_ms == change.at_ms


@pytest.mark.parametrize("reviewed", [False, True])
def test_closure_runs_in_background_only_if_admin_previewed_affected_bookings(reviewed):
    scene = Scene(days=(1,) if reviewed else ())
    consent = replace(NO_CONSENT, then="cancel", review=Review(3, "", scene.now_ms) if reviewed else None)
    scene.ok(scene.revision_command(consent, ALWAYS), "root")
    assert (len(scene.state.pending_changes.by_revision), scene.cancelled()) == (reviewed, set())
    drain(scene)
    assert len(scene.cancelled()) == 3 * reviewed


# Work accounting. The charged work decides where an entry stops, so nodes of different releases must charge the same.


def test_command_uses_no_extra_work_budget_while_no_timer_is_due():
    scene = Scene()
    scene.pend(due_ms=scene.now_ms + 1)
    assert scene.may_start(CancelBooking("A0-1"), "ann")
    assert scene.last.work == 0


@pytest.mark.parametrize(("then", "lookups"), [("keep", 1), ("cancel", 2)])
def test_pending_closure_check_uses_work_budget_per_command_record_and_lookup(then, lookups):
    scene = Scene()
    scene.pend(then=then)
    scene.may_start(CancelBooking("unknown"))
    assert scene.last.work == deferred.RECORD_WORK + lookups


def test_new_booking_uses_work_budget_for_each_day_and_booking_searched():
    scene = Scene(days=())
    want = scene.want("new", "A0", 1, 13)
    days = (
        (want.start_cell + HOUR) // CELLS_PER_DAY - (want.start_cell - MAX_BOOKING_CELLS) // CELLS_PER_DAY + 1
    )
    for count in range(1, 9):
        scene.ok(scene.want(f"b{count}", "A0", 1, count), "ann")
        change = scene.pend()
        scene.may_start(want)
        assert scene.last.work == deferred.RECORD_WORK + 2 + (days + count) // 4
        scene.state.pending_changes.drop(change.revision)


def test_pending_closure_uses_work_budget_per_seat_day_booking_and_event():
    scene = Scene(seats=16, days=range(1, 9))
    scene.walk(scene.pend(then="keep", seat_id="A0"))
    assert scene.last.work == 16 // 8 + 1 + 8 // 8 + 8 * (pending.BOOKING_WORK + EVENT_WORK)


@pytest.mark.parametrize(("seats", "rooms"), [(0, 0), (32, 31), (32, 32)])
def test_checking_booking_uses_work_budget_per_pending_space_change_and_seat(seats, rooms):
    scene = Scene(days=(1,))
    for _ in range(8):
        scene.pend(closing=(), seat_ids=("A9",) * seats, shrunk=("A9",) * rooms)
    assert not pending.cancel_if_due(scene.state, scene.context(), scene.state.bookings.by_id["A0-1"])
    assert scene.last.work == 1 + 8 * (effects_on_bookings.JUDGING_WORK + (seats + rooms) // 64)


def test_checking_booking_against_new_opening_hours_uses_four_times_the_work_budget(monkeypatch):
    monkeypatch.setattr(effects_on_bookings, "closed_around", lambda *_: ALWAYS)
    scene = Scene(days=(1,))
    scene.pend(then="keep", seat_id="A0", closing=(), timetables=("before", "after"))
    assert scene.owed_a_notice() == ["A0-1"]
    assert scene.last.work == 4 * effects_on_bookings.JUDGING_WORK + EVENT_WORK


def test_on_demand_and_background_cancellation_use_equal_work_budget():
    early, walked = Scene(days=(1,)), Scene(days=(1,))
    early.pend(seat_id="A0")
    assert pending.cancel_if_due(early.state, early.context(), early.state.bookings.by_id["A0-1"])
    walked.walk(walked.pend(seat_id="A0"))
    assert early.last.work - effects_on_bookings.JUDGING_WORK == walked.last.work - 1
