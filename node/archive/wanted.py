"""The filter of a search in the archive. Apart from the index, which loads SQLite."""

from __future__ import annotations

from typing import NamedTuple

ANY_TIME = (0, 1 << 40)


class Wanted(NamedTuple):
    """Which of a user's rows. `status` is that of `Facts`; None is any booking. Ranges are half-open, of cells."""

    status: str | None = None
    space_id: str | None = None
    starts: tuple[int, int] = ANY_TIME
    ends: tuple[int, int] = ANY_TIME
