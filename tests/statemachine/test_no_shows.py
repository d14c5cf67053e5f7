"""Tests of the commands with which staff end a running booking. `tests/api/booking/test_no_shows.py` tests their charges."""

import pytest

from deskraft.statemachine.booking.front_desk.model import FreeSeat, MarkNoShow
from deskraft.statemachine.record import CELL_MS
from scripts.tools.model.builders import HOUR
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.bookings import restore_booking
from tests.statemachine.support.offices import TEN, StaffedOffice
from tests.statemachine.support.worlds import send_for_code


@pytest.mark.parametrize(
    ("command", "status"), [(MarkNoShow("b1"), "released"), (FreeSeat("b1"), "cancelled")]
)
def test_ended_booking_gives_its_time_to_the_waitlist_and_cannot_return(command, status):
    office = StaffedOffice()
    office.booked(slots=3)
    office.wait("w1", office.booking("b2", "A1", TEN + HOUR, 1), "bob")
    assert send_for_code(office, command, "bob") == "booking-not-begun"
    office.now_ms = (TEN + HOUR // 2) * CELL_MS
    assert [send_for_code(office, command, user) for user in ("ann", "bob", "bob")] == [
        "forbidden",
        "ok",
        "ok",
    ]
    assert (office.get().status, office.get("b2").status) == (status, "confirmed")
    assert differences(office.state) == []
    assert restore_booking(office, user="bob") == "seat-taken"
