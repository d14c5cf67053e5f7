"""Running totals of each user's booked time, so that a quota check need not add up the bookings again.

This is a cache: it is not in snapshots, and its contents may differ between nodes. A cached total equals a
recomputed one.
"""

from deskraft.statemachine.booking.bookings.model import Booking

USERS_CACHED = 4_096
PERIODS_CACHED = 64  # Per user. Each waitlist entry may need a day, a week and a month.

Period = tuple[str, int, int]  # A space id and a half-open cell range.


class QuotaTotals:
    """A cache of the total length in cells of a user's live bookings that begin in a period."""

    def __init__(self) -> None:
        self._by_user: dict[str, dict[Period, int]] = {}

    def get(self, user_id: str, period: Period) -> int | None:
        """Return the cached total, or None on a cache miss."""
        totals = self._by_user.get(user_id)
        return None if totals is None else totals.get(period)

    def put(self, user_id: str, period: Period, cells: int) -> None:
        """Cache a total, evicting others if the cache is full. `count` keeps the total up to date."""
        if user_id not in self._by_user and len(self._by_user) >= USERS_CACHED:
            self._by_user.clear()
        totals = self._by_user.setdefault(user_id, {})
        if len(totals) >= PERIODS_CACHED:
            del totals[next(iter(totals))]
        totals[period] = cells

    def count(self, booking: Booking, sign: int) -> None:
        """Update the cached totals after a live booking was added (`sign` 1) or removed (`sign` -1)."""
        totals = self._by_user.get(booking.user_id)
        if totals is not None:
            for period in totals:
                space_id, first, end = period
                if first <= booking.start_cell < end and space_id == booking.space_id:
                    totals[period] += sign * (booking.end_cell - booking.start_cell)
