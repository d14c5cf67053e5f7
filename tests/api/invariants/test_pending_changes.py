"""Every short sequence of changes to a booking that awaits approval, with all the model's checks. Random steps rarely get there."""

from collections import Counter
from dataclasses import replace

import pytest

from deskraft.statemachine import gates
from deskraft.statemachine.versions import VERSION
from tests.api.invariants.features.charging import Charging
from tests.api.invariants.features.passes import Passes
from tests.api.invariants.features.rooms import AmongDesks
from tests.api.invariants.model import ADMIN, DAY, STAFF
from tests.api.invariants.runs import Script

# The minutes by which a step moves the start and the end.
SHIFTS = {
    "shorten": (0, -60),
    "extend": (0, 60),
    "start later": (60, 0),
    "start earlier": (-60, 0),
    "next day": (DAY, DAY),
}
STEPS = (*SHIFTS, "other seat", "first time", "break a seat", "approve", "decline")
# The features, the seat that needs no approval, and the policy. An administrator books three hours, whatever the policy.
OFFICES = {
    "desks": ((), "A1", {"monthly_minutes": 240, "daily_bookings": 1}),
    "desks over a limit": ((), "A1", {"longest_minutes": 120}),
    "desks at short notice": ((), "A1", {"notice_minutes": 180}),
    "desks after the cutoff": ((), "A1", {"cancel_cutoff_minutes": 180}),
    "desks with passes": ((Passes,), "A1", {"passes_required": True}),
    "rooms over a quota": ((AmongDesks,), "T1", {"daily_minutes": 120}),
    "rooms with passes": ((Charging,), "T1", {"passes_required": True}),
}


class Walk(Script):
    """Ann has `first_seat` from 10:00 to 13:00, and asks for R1, which needs approval."""

    def play(self, steps):
        """Take the steps with a new booking. Return whether the last step changed the booking."""
        booking_id = self.take("ann", self.first_seat, 10, 13, by=ADMIN)
        self.change(booking_id, "R1", 10, 13)
        assert self.model.bookings[booking_id].status == "requested"
        for step in steps:
            before = self.model.bookings[booking_id]
            self.take_step(step, before)
        has_changed = self.model.bookings[booking_id] != before
        if self.model.bookings[booking_id].live:
            self.cancel(STAFF, booking_id)
        self.log.clear()
        return has_changed

    def take_step(self, step, booking):
        place = booking.place
        if not booking.live:
            return
        if step in SHIFTS:
            start, end = place.start + SHIFTS[step][0], place.end + SHIFTS[step][1]
            if start < end:
                self.move("ann", booking.id, replace(place, start=start, end=end))
        elif step == "other seat":
            self.move("ann", booking.id, replace(place, seat=self.first_seat if place.seat == "R1" else "R1"))
        elif step == "first time":
            self.change(booking.id, place.seat, 10, 13)
        elif step == "break a seat":
            self.break_seat()
        elif booking.status == "requested":
            self.respond(booking.id, step)

    def break_seat(self):
        """Cancel by an outage what the booking holds on its first seat, and then repair that seat."""
        seat = "office", self.first_seat
        for _ in range(2):
            self.toggle_outage(seat, (0, 0, 8), "cancel")

    def walk(self, steps, length):
        """Play the steps, and each continuation up to `length` steps. A step that changes nothing is not continued."""
        if (self.play(steps) or steps[-1] == "break a seat") and len(steps) < length:
            for step in STEPS:
                self.walk((*steps, step), length)


def walk_office(name, length):
    features, seat, policy = OFFICES[name]
    # Each first step gets a new cluster, because the model's checks read every booking.
    for step in STEPS:
        office = type("Walk", (*features, Walk), {"reached": Counter(), "first_seat": seat})()
        try:
            office.set_zones((DAY, 0))
            office.toggle_group("ann")
            if Passes in features:
                office.grant("ann", 2, None)
            office.set_policy("office", policy)
            if AmongDesks in features:
                office.set_room_rules(policy, 15)
            office.walk((step,), length)
        finally:
            office.teardown()


@pytest.mark.system
@pytest.mark.parametrize("name", OFFICES)
def test_every_two_changes_to_a_pending_booking_follow_the_manual(name):
    walk_office(name, 2)


@pytest.mark.nightly
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", OFFICES)
def test_every_three_changes_to_a_pending_booking_follow_the_manual(name):
    walk_office(name, 3)


@pytest.mark.system
def test_walk_detects_limit_that_ignores_the_approved_time(monkeypatch):
    monkeypatch.setattr(gates, "BOTH_TIMES_HELD", VERSION + 1)
    with pytest.raises(AssertionError, match="move-too-long"):
        walk_office("rooms over a quota", 2)
