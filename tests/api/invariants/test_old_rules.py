"""The invariant checks detect the known bugs of rules version 2, and two bugs injected into the API."""

import pytest

from deskraft.api.booking import suggestions
from deskraft.api.booking.bookings import short_routes
from deskraft.api.spaces.spaces.day_parts import slots_of_part
from scripts.tools.seeds import seed_of_run
from tests.api.invariants.machine import ViolationError
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import DAY, GUEST, STAFF
from tests.api.invariants.runs import scripted, search


def used_time_is_booked_again(office):
    office.set_policy("office", {"weekly_minutes": 240})
    booking = office.take("ann", "A1", 10, 14)
    office.go_to(office.at(13 + 55 / 60))
    office.cancel("ann", booking)
    office.take("ann", "A1", 14, 18)


def hours_change_under_a_long_series(office):
    office.book_series(Wish("ann", "ann", office.place("A1", 48 + 10, 48 + 11)), "FREQ=MONTHLY;COUNT=48")
    office.set_week("office", (7 * 60, 20 * 60))


def a_no_show_extends_beyond_the_grace(office):
    office.set_grace("office", 60)
    office.change(office.take("ann", "A1", 10, 11), "A1", 10, 18)
    office.go_to(office.at(12))


def the_day_is_booked_at_the_seat(office):
    office.go_to(office.at(10 + 5 / 60))
    office.book_day("ann", "ann", ("office", "A1"), here=True)


def a_booking_is_shortened_within_the_notice(office):
    booking = office.take("ann", "A1", 9, 16)
    office.set_policy("office", {"notice_minutes": 120})
    office.change(booking, "A1", 10, 16)


def a_booking_is_shortened_beyond_the_horizon(office):
    office.set_policy("office", {"horizon_days": 1})
    office.change(office.take("ann", "A1", 24 + 8, 24 + 16), "A1", 24 + 12, 24 + 16)


def alternatives_lie_within_the_notice(office):
    office.take("bob", "A1", 11, 12)
    office.set_policy("office", {"notice_minutes": 120})
    office.take("ann", "A1", 11, 12)


def suggestions_lie_within_the_notice(office):
    office.set_policy("office", {"notice_minutes": 120})
    office.book_a_suggestion("ann", "office", (0, 1, 1), 0)


def an_extension_is_declined(office):
    office.set_policy("office", {"approval_minutes": DAY})
    booking = office.take("ann", "A1", 10, 12)
    office.respond(booking, "approve")
    office.change(booking, "A1", 10, 14)
    office.respond(booking, "decline")


def a_waiter_is_declined(office):
    office.set_zones((DAY, 0))
    for seat in ("A1", "A2"):
        office.take(GUEST, seat, 12, 13, by=STAFF)
    office.wait("ann", "ann", office.place("", 12, 13))
    office.respond(office.newest().id, "decline")


def the_cluster_is_down_during_the_grace(office):
    office.set_grace("office", 15)
    office.take("ann", "A1", 10, 12)
    office.go_to(office.at(10 + 20 / 60), down=True)


def an_extension_evades_the_cutoff(office):
    booking = office.take("ann", "A1", 9, 12)
    office.set_policy("office", {"approval_minutes": DAY, "cancel_cutoff_minutes": 180})
    office.change(booking, "A1", 9, 13)
    office.cancel("ann", booking)


FAULTS = {
    used_time_is_booked_again: "QUOTA book-despite-too-much-that-week",
    hours_change_under_a_long_series: "ADMINISTRATOR change-too-wide",
    a_no_show_extends_beyond_the_grace: "CHECK_IN no-show-stays",
    the_day_is_booked_at_the_seat: "CHECK_IN day-starts-late",
    a_booking_is_shortened_within_the_notice: "GIVE_BACK move-too-late-to-book",
    a_booking_is_shortened_beyond_the_horizon: "GIVE_BACK move-beyond-horizon",
    alternatives_lie_within_the_notice: "OFFER alternative-too-late-to-book",
    suggestions_lie_within_the_notice: "OFFER suggestion-too-late-to-book",
    an_extension_is_declined: "UNCHANGED approved-time-lost",
    a_waiter_is_declined: "WAITLIST place-lost-by-decline",
    the_cluster_is_down_during_the_grace: "CHECK_IN released-at-restart",
    an_extension_evades_the_cutoff: "DIRECT cancel-despite-too-late-to-cancel",
}


def plant_api_faults(monkeypatch):
    """Inject two API bugs that are independent of the rules version: `part` skips the current slot, and suggestions ignore booking limits."""
    purpose_of = suggestions.purpose_of
    monkeypatch.setattr(short_routes, "slots_of_part", lambda *args, running: slots_of_part(*args))
    monkeypatch.setattr(
        suggestions, "purpose_of", lambda *args: _as_administrator(args[0], purpose_of(*args))
    )


def _as_administrator(state, purpose):
    return purpose._replace(actor_id=state.user_by_login_key("admin").id)


@pytest.mark.system
@pytest.mark.parametrize("steps", FAULTS, ids=lambda steps: steps.__name__)
def test_known_bug_violates_invariant_only_under_rules_version_2(steps, monkeypatch):
    with scripted() as office:
        steps(office)
    plant_api_faults(monkeypatch)
    with scripted(version=2) as office, pytest.raises(ViolationError) as caught:
        steps(office)
    assert caught.value.name == FAULTS[steps]


@pytest.mark.nightly
@pytest.mark.timeout(1800)
def test_random_api_call_sequences_find_every_known_bug(monkeypatch):
    plant_api_faults(monkeypatch)
    found, known = {}, set(FAULTS.values())
    search(seed_of_run(), 150, version=2, found=found, until=lambda: known <= found.keys())
    assert not known - found.keys()
