"""Rules version 3 keeps its way to defer and count work, so that its logs replay unchanged."""

from msgspec.structs import replace

from deskraft.statemachine import deferred, limits
from deskraft.statemachine.accounts.sessions.model import RotateSession
from deskraft.statemachine.booking.bookings.model import (
    CancelBooking,
)
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.spaces.spaces import pending
from deskraft.statemachine.state import restore
from deskraft.statemachine.store import tables
from deskraft.statemachine.store.timers import BOOKING_DUE
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import DAY_MS, HOUR, HOUR_MS
from scripts.tools.small_limits import TINY_BUDGET, limited
from tests.statemachine.support.closures import Scene, closed_office
from tests.statemachine.support.large_offices import (
    ALL_DAYS,
    crowded,
    expired_office,
    finish,
    hoarder,
    row_counts,
    send,
    take_small_steps,
    work_of,
)
from tests.statemachine.support.offices import StaffedOffice
from tests.statemachine.support.worlds import drain, upgraded


def test_rules_version_3_answers_busy_until_expired_sessions_are_deleted(monkeypatch):
    monkeypatch.setattr(tables, "EXPIRED_SESSIONS_PER_ENTRY", 30)
    monkeypatch.setattr(tables, "EXPIRED_KEYS_PER_ENTRY", 2)
    office = crowded(version=3)
    state, last = office.state, office.people[-1]
    for person in office.people[
        :40:2
    ]:  # Extending a session leaves a stale entry in the expiry queue; a restored state has no such entries.
        session = state.accounts.sessions[f"s-{person}"]
        state.accounts.replace_session(replace(session, expires_at_ms=session.expires_at_ms + 5))
    office.now_ms += 3 * HOUR_MS
    assert send(office, RotateSession(f"s-{last}", 0, DAY_MS)) == "busy"
    assert finish(office) > 3
    assert not state.accounts.tokens
    assert all(each.expires_at_ms > state.now_ms for each in state.idempotency.outcomes.values())
    assert send(office, RotateSession(f"s-{last}", 0, DAY_MS)) == "unauthenticated"


def test_rules_version_3_deletes_expired_rows_at_once(monkeypatch):
    take_small_steps(monkeypatch)
    office = expired_office(3)
    office.batch()
    assert set(row_counts(office.state).values()) == {0}


def test_rules_version_3_does_not_count_scans_against_work_budget():
    few, many = hoarder(limits.MAX_GIVEN_UP + 1, 3), hoarder(2_000, 3)
    assert work_of(few, ALL_DAYS, "too-many-affected") == work_of(many, ALL_DAYS, "too-many-affected") < 10


def test_day_pass_payment_in_rules_version_3_uses_same_work_budget_as_released_code():
    """The work must equal that of release 0.3.0, because it decides which commands get `busy` when that release's logs are replayed."""
    office = upgraded(StaffedOffice(version=1), 3)
    office.limit(passes_required=True)
    grant = Adjustment("grant", AccountKey("ann", "", "day"), Lot(1))
    assert office.do(AdjustPasses((grant,)), session="s-root").ok
    office.booked()
    assert office.applied.work == 93


def test_work_budget_used_for_week_spanning_8_utc_days_is_unchanged_in_rules_version_3():
    office = upgraded(StaffedOffice(version=1), 3)
    office.limit(weekly_minutes=600)
    week = tuple(edge - 3 * HOUR for edge in office.grid().week)
    office.booked(grid=replace(office.grid(), week=week))
    assert office.applied.work == 46


def test_closure_begun_in_rules_version_3_cancels_all_bookings_after_upgrade():
    with limited(TINY_BUDGET):
        office = closed_office(3)
        office.state = restore(office.state.freeze().chunks())
        office.state.version = VERSION
        move = MoveBooking(office.state.bookings.by_id["A1-5"].revision, office.want("A1-5", "A1", 5, 6, 3))
        assert not office.do(move, session="s-ann").ok
        drain(office)
    assert {booking.status for booking in office.state.bookings.by_id.values()} == {"cancelled"}


def test_rules_version_3_closure_does_not_cancel_later_booking():
    with limited(TINY_BUDGET):
        office = closed_office(3)
        office.ok(office.want("new", "A1", 5), "bob")
        assert office.state.pending_changes.by_revision
        drain(office)
    statuses = {booking.id: booking.status for booking in office.state.bookings.by_id.values()}
    assert (statuses["A1-5"], statuses["new"]) == ("cancelled", "confirmed")


def test_rules_version_3_applies_no_pending_closure_before_command_or_timer():
    scene = Scene(3)
    scene.pend()
    assert scene.may_start(CancelBooking("A0-1"), "ann")
    assert deferred.before_timer(scene.state, scene.context(), BOOKING_DUE + "A0-1", "A0-1")
    assert not pending.cancel_if_due(scene.state, scene.context(), scene.state.bookings.by_id["A0-1"])
    assert scene.cancelled() == set()
