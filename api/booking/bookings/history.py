"""A user's bookings or series, newest first, a page at a time.

Each has a position in its user's list, which archiving does not change (`statemachine.archive.store.Positions`). So a cursor, `position.id` of the
last one looked at, stays good, and the archive is asked only when the page has positions that the state does not.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from operator import itemgetter
from typing import Generic, TypeVar

from deskraft.api.core.problems import parameter_error
from deskraft.node.archive.reader import Wanted
from deskraft.node.replica import Replica
from deskraft.statemachine.archive.rows import Row, booking_of, series_of
from deskraft.statemachine.archive.store import Positions
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.series.model import Series

T = TypeVar("T", Booking, Series)

ALL_BOOKINGS = Wanted()
ALL_SERIES = Wanted("series")
MAX_SEARCHES = 3  # of the archive for one page, when `fits` refuses what the index has found


@dataclass(slots=True)
class Listing(Generic[T]):
    """One user's list. To be used at once: it refers to the living state."""

    replica: Replica
    user_id: str
    ids: Sequence[str]
    held: Mapping[str, T]
    positions: Positions
    opened: Callable[[Row], T | None]
    detached: Callable[[T], T]
    read_ahead: Callable[[], Mapping[int, Row]] = dict  # archived rows in memory, by position

    def _position(self, at: int) -> int:
        return self.positions.pinned.get(self.ids[at], at + self.positions.archived(self.user_id))

    def _before(self, cursor: str | None) -> tuple[int, int]:
        """The position below which a page begins, and how many of `ids` are below it. Raises `ApiError`."""
        ids = self.ids
        total = len(ids) + self.positions.archived(self.user_id)
        if cursor is None:
            return total, len(ids)
        hint, _, item_id = cursor.partition(".")
        if hint.isascii() and hint.isdigit() and len(hint) <= 9 and item_id:
            position = int(hint)
            at = bisect_left(range(len(ids)), position, key=self._position)
            is_held = at < len(ids) and self._position(at) == position
            if ids[at] == item_id if is_held else position < total:
                return position, at
            if item_id in ids:
                return self._position(at := ids.index(item_id)), at
        raise parameter_error("cursor", "is not a cursor returned by this endpoint")

    async def page(
        self,
        limit: int,
        wanted: Wanted | None,
        cursor: str | None = None,
        fits: Callable[[T], bool] = bool,
        max_scanned: int = 0,
    ) -> tuple[list[T], str | None]:
        """Up to `limit` that fit, and the next cursor. A filter that finds little among `max_scanned` gives a short page and a cursor.

        `wanted` covers at least the archived ones that fit; None: there are none. Raises `ApiError` or UnavailableError.
        """
        before, begin = self._before(cursor)
        ids, held = self.ids, self.held
        at, lowest = begin, max(0, begin - (max_scanned or limit))
        found: dict[int, T] = {}
        while at > lowest and len(found) < limit:
            at -= 1
            if fits(item := held[ids[at]]):
                found[at] = item
        known = self.positions.counts.get(self.user_id)
        if wanted is None or known is None or known.until_cell < max(wanted.starts[0], wanted.ends[0]):
            return list(found.values()), f"{self._position(at)}.{ids[at]}" if at else None
        floor = (self._position(at), ids[at]) if at or len(found) == limit else (0, "")
        if before - floor[0] == begin - at:
            return list(found.values()), _cursor(*floor)
        in_state = {self._position(each): found.get(each) for each in range(at, begin)}
        items, last = self._from_memory(in_state, range(before - 1, floor[0] - 1, -1), limit, fits)
        if len(items) == limit:
            return items, _cursor(last, items[-1].id)
        if last == floor[0]:
            return items, _cursor(*floor)
        placed = [(position, self.detached(item)) for position, item in in_state.items() if item is not None]
        return await self._merged(placed, floor, before, limit, wanted, fits)

    def _from_memory(
        self, in_state: Mapping[int, T | None], positions: range, limit: int, fits: Callable[[T], bool]
    ) -> tuple[list[T], int]:
        """Those that fit, up to `limit` or a position that is not in memory; and the last position that was."""
        rows, items = self.read_ahead(), list[T]()
        for position in positions:
            if len(items) == limit or not (position in rows or position in in_state):
                return items, position + 1
            item = in_state[position] if position in in_state else self.opened(rows[position])
            if item is not None and fits(item):
                items.append(item)
        return items, positions.stop + 1

    async def _merged(
        self,
        placed: list[tuple[int, T]],
        floor: tuple[int, str],
        before: int,
        limit: int,
        wanted: Wanted,
        fits: Callable[[T], bool],
    ) -> tuple[list[T], str | None]:
        """Add the archived ones from the position of `floor` up to `before`."""
        view = self.replica.state.archive.view()
        for search in range(1, MAX_SEARCHES + 1):
            asked = limit if search == 1 else max(limit, 100)
            rows = await self.replica.archive.owned(
                view, self.user_id, wanted, range(floor[0], before), asked, self.opened
            )
            placed += [(position, item) for position, item in rows if item is not None and fits(item)]
            if len(rows) < asked:
                break
            before = rows[-1][0]
            if search == MAX_SEARCHES or sum(position >= before for position, _ in placed) >= limit:
                floor = before, "archived"
                break
        newest = sorted((each for each in placed if each[0] >= floor[0]), key=itemgetter(0), reverse=True)[
            :limit
        ]
        if len(newest) == limit:
            floor = newest[-1][0], newest[-1][1].id
        return [item for _, item in newest], _cursor(*floor)


def _cursor(position: int, item_id: str) -> str | None:
    return f"{position}.{item_id}" if position else None


def bookings_of_user(replica: Replica, user_id: str) -> Listing[Booking]:
    """As the state is now."""
    state = replica.state
    return Listing(
        replica,
        user_id,
        state.user_bookings(user_id),
        state.bookings.by_id,
        state.booking_positions,
        booking_of,
        state.bookings.full,
        lambda: replica.archive.newest.of(state, user_id),
    )


def series_of_user(replica: Replica, user_id: str) -> Listing[Series]:
    """As the state is now."""
    state = replica.state
    ids = [each.id for each in state.bookings.series_by_user.get(user_id, ())]
    return Listing(
        replica, user_id, ids, state.bookings.series, state.series_positions, series_of, lambda series: series
    )
