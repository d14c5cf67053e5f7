"""Storage for pending check-ins and their deadlines. It contains no business rules."""

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.checkin.model import CheckInRule, PendingCheckIn
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.timers import BOOKING_DUE, Timers


class CheckInStore:
    """The check-in grace periods of spaces, and the bookings that await a check-in."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.rules: dict[str, CheckInRule] = {}  # Each space's check-in rule, by space id.
        self.expected: dict[str, PendingCheckIn] = {}  # The pending check-ins, by booking id.

    def put_rule(self, rule: CheckInRule) -> None:
        """Store a space's check-in rule."""
        self.rules[rule.space_id] = rule

    def drop_rule(self, space_id: str) -> None:
        """Delete the check-in rule of a deleted space."""
        self.rules.pop(space_id, None)

    def expect(self, booking: Booking) -> None:
        """Require a check-in for a live booking, if its space has a grace period that ends before the booking does."""
        rule = self.rules.get(booking.space_id)
        if rule is not None and rule.grace_minutes:
            due_ms = booking.start_cell * CELL_MS + rule.grace_minutes * 60_000
            if due_ms < booking.end_cell * CELL_MS:
                self.put_expected(PendingCheckIn(booking.id, due_ms))

    def put_expected(self, expected: PendingCheckIn) -> None:
        """Store a pending check-in, and set the timer for its deadline."""
        self.expected[expected.booking_id] = expected
        self._timers.set(BOOKING_DUE + expected.booking_id, expected.due_ms)

    def drop_expected(self, booking_id: str) -> None:
        """Remove a booking's pending check-in."""
        if self.expected.pop(booking_id, None) is not None:
            self._timers.cancel(BOOKING_DUE + booking_id)
