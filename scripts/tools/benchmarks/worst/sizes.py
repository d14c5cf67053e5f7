"""How large the state and the requests of the worst cases are."""

from __future__ import annotations

from dataclasses import dataclass

from deskraft.statemachine import limits


@dataclass(frozen=True)
class Size:
    """`seats`, `bookings` and `waiters` are those of the busiest space. The shares are fractions of the stated limits."""

    seats: int
    bookings: int
    waiters: int
    people: int
    table_share: float
    request_share: float

    def table(self, limit: int) -> int:
        """The rows of a table that may hold `limit`."""
        return max(1, round(limit * self.table_share))

    def request(self, limit: int) -> int:
        """The items of a request that may name `limit`."""
        return max(1, round(limit * self.request_share))


SIZES = {
    "usual": Size(100, 1_000, 50, 200, 0.01, 0.1),
    "tenfold": Size(1_000, 10_000, 500, 2_000, 0.1, 1.0),
    # Live bookings are limited only for each user. People are as many as may have notifications, a tenth of `MAX_USERS`.
    "limits": Size(
        limits.MAX_SEATS_PER_SPACE, 100_000, limits.MAX_WAITING, limits.MAX_NOTIFICATIONS, 1.0, 1.0
    ),
}
