"""Paginates a user's bookings or series, newest first.

Each item has a position in its user's list, and archiving does not change that position
(`statemachine.archive.store.Positions`). A cursor is `position.id` of the last item scanned, so it stays valid across
archiving. The archive is queried only when the page covers positions that are not in memory.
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
# Archive queries per page. A query is repeated when `fits` rejects rows that the index matched.
MAX_SEARCHES = 3


@dataclass(slots=True)
class Listing(Generic[T]):
    """One user's list of bookings or series. It references the live state, so use it immediately after creating it."""

    replica: Replica
    user_id: str
    ids: Sequence[str]
    held: Mapping[str, T]
    positions: Positions
    opened: Callable[[Row], T | None]
    detached: Callable[[T], T]
    # Returns the archived rows that are cached in memory, keyed by position.
    read_ahead: Callable[[], Mapping[int, Row]] = dict

    def _position(self, at: int) -> int:
        return self.positions.pinned.get(self.ids[at], at + self.positions.archived(self.user_id))

    def _before(self, cursor: str | None) -> tuple[int, int]:
        """Decode the cursor into the page's exclusive upper position and the number of `ids` below that position. Raises `ApiError`."""
        ids = self.ids
        total = len(ids) + self.positions.archived(self.user_id)
        if cursor is None:
            return total, len(ids)
        hint, _, item_id = cursor.partition(".")
        if hint.isascii() and hint.isdigit() and len(hint) <= 9 and item_id:
            position = int(hint)
            at = bisect_left(range(len(ids)), position, key=self._position)
            is_in_memory = at < len(ids) and self._position(at) == position
            if ids[at] == item_id if is_in_memory else position < total:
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
        """Return up to `limit` items that satisfy `fits`, and the next cursor.

        If few of the `max_scanned` items match, the page is short but still has a cursor. `wanted` is the archive query and
        must match at least every archived item that satisfies `fits`; None means that no archived item can match. Raises
        `ApiError` or UnavailableError.
        """
        before, begin = self._before(cursor)
        ids, items_by_id = self.ids, self.held
        at, lowest = begin, max(0, begin - (max_scanned or limit))
        matches: dict[int, T] = {}
        for at in reversed(range(lowest, begin)):
            item = items_by_id[ids[at]]
            if fits(item):
                matches[at] = item
                if len(matches) == limit:
                    break
        archived = self.positions.counts.get(self.user_id)
        if wanted is None or archived is None or archived.until_cell < max(wanted.starts[0], wanted.ends[0]):
            return list(matches.values()), f"{self._position(at)}.{ids[at]}" if at else None
        floor = (self._position(at), ids[at]) if at or len(matches) == limit else (0, "")
        if before - floor[0] == begin - at:
            return list(matches.values()), _cursor(*floor)
        in_state = {self._position(index): matches.get(index) for index in range(at, begin)}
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
        """Collect the items that satisfy `fits`, stopping at `limit` or at the first position that is not in memory. Return the
        items and the last position scanned.
        """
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
        """Merge the archived items between the positions `floor[0]` and `before` into `placed`. Return the page and its cursor."""
        view = self.replica.state.archive.view()
        for search in range(1, MAX_SEARCHES + 1):
            batch_size = limit if search == 1 else max(limit, 100)
            rows = await self.replica.archive.owned(
                view, self.user_id, wanted, range(floor[0], before), batch_size, self.opened
            )
            placed += [(position, item) for position, item in rows if item is not None and fits(item)]
            if len(rows) < batch_size:
                break
            before = rows[-1][0]
            if search == MAX_SEARCHES or sum(position >= before for position, _ in placed) >= limit:
                floor = before, "archived"
                break
        newest = sorted((entry for entry in placed if entry[0] >= floor[0]), key=itemgetter(0), reverse=True)[
            :limit
        ]
        if len(newest) == limit:
            floor = newest[-1][0], newest[-1][1].id
        return [item for _, item in newest], _cursor(*floor)


def _cursor(position: int, item_id: str) -> str | None:
    return f"{position}.{item_id}" if position else None


def bookings_of_user(replica: Replica, user_id: str) -> Listing[Booking]:
    """Return a `Listing` of the user's bookings in the current state."""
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
    """Return a `Listing` of the user's series in the current state."""
    state = replica.state
    ids = [series.id for series in state.bookings.series_by_user.get(user_id, ())]
    return Listing(
        replica, user_id, ids, state.bookings.series, state.series_positions, series_of, lambda series: series
    )
