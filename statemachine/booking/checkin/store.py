"""Pending check-ins and their deadlines. No rules here."""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.checkin.model import CheckInRule, PendingCheckIn
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.timers import BOOKING_DUE, Timers


class CheckInStore:
    """The graces of spaces, and the bookings whose users are expected."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.rules: dict[str, CheckInRule] = {}  # by space
        self.expected: dict[str, PendingCheckIn] = {}  # by booking

    def put_rule(self, rule: CheckInRule) -> None:
        """Set whether one has to check in."""
        self.rules[rule.space_id] = rule

    def drop_rule(self, space_id: str) -> None:
        """Forget the rule of a deleted space."""
        self.rules.pop(space_id, None)

    def expect(self, booking: Booking) -> None:
        """From now on the user of a live booking has to check in, if the space asks for it and it would matter."""
        rule = self.rules.get(booking.space_id)
        if rule is not None and rule.grace_minutes:
            due_ms = booking.start_cell * CELL_MS + rule.grace_minutes * 60_000
            if due_ms < booking.end_cell * CELL_MS:
                self.put_expected(PendingCheckIn(booking.id, due_ms))

    def put_expected(self, expected: PendingCheckIn) -> None:
        """Expect the user of a booking."""
        self.expected[expected.booking_id] = expected
        self._timers.set(BOOKING_DUE + expected.booking_id, expected.due_ms)

    def drop_expected(self, booking_id: str) -> None:
        """Remove a booking's pending check-in."""
        if self.expected.pop(booking_id, None) is not None:
            self._timers.cancel(BOOKING_DUE + booking_id)
