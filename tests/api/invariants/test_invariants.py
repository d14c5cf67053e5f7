"""Random sequences of booking calls, settings changes and clock advances violate no invariant."""

from dataclasses import replace

import pytest

from deskraft.statemachine.booking.undo import rules as undo_rules
from deskraft.statemachine.booking.waitlist import rules as waitlist_rules
from scripts.tools.seeds import FIXED_SEED, seed_of_run
from tests.api.invariants.features.undo import Undo
from tests.api.invariants.features.waitlist import MAX_ENTRIES
from tests.api.invariants.machine import ViolationError
from tests.api.invariants.runs import scripted, search, search_until_reached

# Situations that a run must reach to count as adequate coverage. The error codes among them are refusals of a single booking or move.
SITUATIONS = (
    *("seat-taken", "reserved", "closed", "too-late-to-book", "too-long", "too-many-that-day"),
    *("shortened", "extended while running", "ended early", "cancelled after use", "day booked at the seat"),
    "moved while seated",
    *("fixed desk refused", "basket booked", "series booked", "series moved", "imported"),
    *("alternative offered", "suggestion offered", "slot offered"),
    *("request approved", "request declined", "change approved", "change declined"),
    *(
        "checked in",
        "released",
        "check-in deadline missed in an outage",
        "approval deadline missed in an outage",
    ),
    *("promoted", "promotion declined", "affected bookings: keep", "affected bookings: cancel"),
)
RARE_SITUATIONS = (
    *(
        "too-much-that-day",
        "too-much-that-week",
        "too-much-that-month",
        "too-many-live",
        "too-close",
        "barred",
    ),
    *(
        "beyond-horizon",
        "too-late-to-cancel",
        "seated-elsewhere",
        "seated-in-another-space",
        "out-of-service",
        "second seat refused",
    ),
)


@pytest.mark.system
def test_random_api_call_sequences_preserve_booking_invariants():
    reached = search(FIXED_SEED, batches=3)
    assert not [each for each in SITUATIONS if not reached[each]]


@pytest.mark.system
def test_immediate_undo_changes_nothing_and_a_later_one_obeys_the_rules_for_new_bookings():
    reached = search(FIXED_SEED, batches=1, features=(Undo,))
    assert reached["undone at once"]
    assert reached["restore: ok"] and reached["restore: cancelled-by-staff"]


@pytest.mark.system
def test_restore_that_overrides_staff_is_detected(monkeypatch):
    monkeypatch.setattr(undo_rules, "_may_undo", lambda *_: True)
    with pytest.raises(ViolationError, match="restore-despite-staff"):
        search(FIXED_SEED, batches=1, features=(Undo,))


def wait_for_more_hours_than_allowed(script):
    """The last hour is free, so only the limit on entries explains its refusal."""
    first_hour = 24
    for hour in range(first_hour, first_hour + MAX_ENTRIES):
        script.take("bob", "N1", hour, hour + 1)
    for hour in range(first_hour, first_hour + MAX_ENTRIES + 1):
        script.wait("ann", "ann", script.place("N1", hour, hour + 1))


def test_model_accepts_a_members_limit_on_waitlist_entries():
    with scripted() as script:
        wait_for_more_hours_than_allowed(script)
        assert script.reached["too-many-waiting"] == 1


@pytest.mark.slow
def test_refusal_below_the_limit_on_waitlist_entries_is_detected(monkeypatch):
    monkeypatch.setattr(waitlist_rules, "MAX_WAITING_PER_USER", MAX_ENTRIES - 1)
    with scripted() as script, pytest.raises(ViolationError, match="join-too-many-waiting"):
        wait_for_more_hours_than_allowed(script)


@pytest.mark.nightly
@pytest.mark.timeout(3600)
def test_many_random_api_call_sequences_preserve_booking_invariants():
    search_until_reached(seed_of_run(), (*SITUATIONS, *RARE_SITUATIONS), least=30, most=120, features=(Undo,))


@pytest.mark.parametrize("grace", [15, 60, 120])
def test_model_accepts_a_late_promotion_and_its_no_show(grace):
    with scripted() as office:
        office.set_grace("office", grace)
        office.take("bob", "A1", 10, 14)
        office.wait("ann", "ann", office.place("A1", 10, 14))
        office.go_to(office.at(15))
        assert office.reached["promoted late"] == 1
        assert [each.status for each in office.model.bookings.values()] == ["released", "released"]


def test_model_accepts_a_check_in_that_carries_over():
    with scripted() as office:
        office.set_grace("office", 15)
        early, later = office.take("ann", "A1", 10, 11), office.take("ann", "A1", 11, 13)
        office.go_to(office.at(10))
        office.check_in("ann", early)
        office.go_to(office.at(12))
        assert office.model.bookings[later].checked_in


def test_model_accepts_a_wait_that_a_desk_in_another_space_pauses():
    with scripted() as office:
        seats = office.model.spaces["night"].zone_of_seat
        taken = [office.take("guest", seat, 10, 12, by="admin") for seat in seats]
        office.wait("ann", "ann", replace(office.place("N1", 10, 12), seat=""))
        office.take("ann", "A1", 10, 12)
        office.cancel("admin", taken[0])
        assert len(office.waits) == 1
