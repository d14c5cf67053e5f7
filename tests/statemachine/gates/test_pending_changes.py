"""Tests of changes to a booking whose earlier change awaits approval, before and from rules version 8."""

import pytest

from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules, ZoneRules
from scripts.tools.model.builders import HOUR
from tests.statemachine.support.offices import TEN, StaffedOffice
from tests.statemachine.support.worlds import assert_valid


def with_shortened_request(version, start, **limits):
    """Return an office where Ann has A1 from 10:00 to 13:00, and asks for A2 for two hours from `start`."""
    office = StaffedOffice()
    office.state.version = version
    office.booked(slots=3)
    office.put_seat("A2", zone="quiet")
    zones = (ZoneRules("quiet", (), approval_minutes=30),)
    assert office.set_rules(SpaceRules("hq", policy=Policy(**limits), zones=zones)).ok
    assert office.move(start, 2, "A2").result.status == "requested"
    return office


@pytest.mark.parametrize("start", [TEN, TEN + HOUR])
@pytest.mark.parametrize(
    ("version", "code", "status"), [(7, "malformed", "requested"), (8, "ok", "confirmed")]
)
def test_shortened_request_returns_to_approved_seat_from_rules_version_8(version, code, status, start):
    office = with_shortened_request(version, start, monthly_minutes=600)
    assert (office.move(start, 2, "A1").code, office.get().status) == (code, status)
    assert_valid(office)


@pytest.mark.parametrize(
    ("limits", "refusal"),
    [
        ({"longest_minutes": 120}, "too-long"),
        ({"daily_minutes": 120}, "too-long"),
        ({"notice_minutes": 600}, "too-late-to-book"),
    ],
)
@pytest.mark.parametrize("version", [7, 8])
def test_shortened_request_regains_approved_time_from_rules_version_8(version, limits, refusal):
    office = with_shortened_request(version, TEN, **limits)
    assert office.move(TEN, 4, "A2").code == refusal
    assert office.move(TEN, 3, "A2").code == (refusal if version == 7 else "ok")
    assert_valid(office)


def test_approved_and_requested_time_cannot_be_joined_beyond_the_longest_booking():
    office = with_shortened_request(8, TEN + 3 * HOUR, longest_minutes=180)
    assert office.move(TEN, 5, "A2").code == "too-long"
