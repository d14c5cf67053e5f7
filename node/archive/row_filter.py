"""The filter for archive searches. It is separate from the index module, which imports SQLite."""

from typing import NamedTuple

ANY_TIME = (0, 1 << 40)


class Wanted(NamedTuple):
    """A filter on a user's archived rows.

    `status` matches `Facts.status`; None matches any booking. `starts` and `ends` are half-open ranges of cells.
    """

    status: str | None = None
    space_id: str | None = None
    starts: tuple[int, int] = ANY_TIME
    ends: tuple[int, int] = ANY_TIME
