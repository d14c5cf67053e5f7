"""The state and request sizes at which the worst cases run."""

from dataclasses import dataclass

from deskraft.statemachine import limits


@dataclass(frozen=True)
class Size:
    """The scale of a worst-case run.

    `seats`, `bookings` and `waiters` refer to the busiest space. The two shares are fractions of the documented table and request limits.
    """

    seats: int
    bookings: int
    waiters: int
    people: int
    table_share: float
    request_share: float

    def table(self, limit: int) -> int:
        """Return the number of rows, at this size, for a table whose maximum is `limit`."""
        return max(1, round(limit * self.table_share))

    def request(self, limit: int) -> int:
        """Return the number of items, at this size, for a request whose maximum is `limit`."""
        return max(1, round(limit * self.request_share))


SIZES = {
    "usual": Size(100, 1_000, 50, 200, 0.01, 0.1),
    "tenfold": Size(1_000, 10_000, 500, 2_000, 0.1, 1.0),
    # Live bookings have only a per-user limit. The user count is the limit on users with notification settings, a tenth of `MAX_USERS`.
    "limits": Size(
        limits.MAX_SEATS_PER_SPACE, 100_000, limits.MAX_WAITING, limits.MAX_NOTIFICATIONS, 1.0, 1.0
    ),
}
