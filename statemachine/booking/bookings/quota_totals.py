"""Running totals of the time that users have booked, so that a quota check need not add up their bookings again.

A cache: it is in no snapshot, and members may hold different parts of it. A total is the same whether it was cached or not.
"""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import Booking

USERS_CACHED = 4_096
PERIODS_CACHED = 64  # of one user: a day, a week and a month for each waitlist entry

Period = tuple[str, int, int]  # a space, and a half-open range of cells


class QuotaTotals:
    """By user and period: the cells of the live bookings that begin in it."""

    def __init__(self) -> None:
        self._by_user: dict[str, dict[Period, int]] = {}

    def get(self, user_id: str, period: Period) -> int | None:
        """The total, if it is cached."""
        totals = self._by_user.get(user_id)
        return None if totals is None else totals.get(period)

    def put(self, user_id: str, period: Period, cells: int) -> None:
        """Keep this total up to date from now on."""
        if user_id not in self._by_user and len(self._by_user) >= USERS_CACHED:
            self._by_user.clear()
        totals = self._by_user.setdefault(user_id, {})
        if len(totals) >= PERIODS_CACHED:
            del totals[next(iter(totals))]
        totals[period] = cells

    def count(self, booking: Booking, sign: int) -> None:
        """A live booking was added (1) or is gone (-1)."""
        totals = self._by_user.get(booking.user_id)
        if totals is not None:
            for period in totals:
                if period[1] <= booking.start_cell < period[2] and period[0] == booking.space_id:
                    totals[period] += sign * (booking.end_cell - booking.start_cell)
