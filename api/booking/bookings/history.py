"""Paginates a user's bookings or series, newest first.

Each item has a position in its user's list, and archiving does not change that position
(`statemachine.archive.store.Positions`). A cursor is `position.id` of the last item scanned, so it stays
valid across archiving. The archive is queried only when the page covers positions that are not in memory.
"""

from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from operator import itemgetter

from deskraft.api.core.problems import parameter_error
from deskraft.node.archive.reader import Wanted
from deskraft.node.replica import Replica, UnavailableError
from deskraft.statemachine.archive.rows import Row, booking_of, series_of
from deskraft.statemachine.archive.store import Positions
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.series.model import Series

ALL_BOOKINGS = Wanted()
ALL_SERIES = Wanted("series")
# Archive queries per page. A query is repeated when `fits` rejects rows that the index matched.
MAX_SEARCHES = 3
BOOKINGS_SCANNED = 50  # How many of the user's latest bookings are scanned to find their usual seats.
_REPEATED_SEARCH_ROWS = 100  # A repeated archive query asks for at least this many rows.
_POSITION_DIGITS = 9  # The longest position that a cursor may hold.


@dataclass(slots=True)
class Listing[T: (Booking, Series)]:
    """One user's list of bookings or series.

    A listing references the live state, so use it immediately after creating it.
    """

    replica: Replica
    user_id: str
    ids: Sequence[str]  # The ids of the user's items in the state, oldest first.
    held: Mapping[str, T]  # The items in the state, by id.
    positions: Positions
    opened: Callable[[Row], T | None]  # Decodes an archived row.
    detached: Callable[[T], T]  # Returns the item in a form that stays complete after an `await`.
    # Returns the archived rows that are cached in memory, keyed by position.
    read_ahead: Callable[[], Mapping[int, Row]] = dict

    def _position(self, at: int) -> int:
        return self.positions.pinned.get(self.ids[at], at + self.positions.archived(self.user_id))

    def _before(self, cursor: str | None) -> tuple[int, int]:
        """Return the page's exclusive upper position, and the number of `ids` below that position.

        Raises `ApiError` for an invalid cursor.
        """
        ids = self.ids
        total = len(ids) + self.positions.archived(self.user_id)
        if cursor is None:
            return total, len(ids)
        hint, _, item_id = cursor.partition(".")
        if hint.isascii() and hint.isdigit() and len(hint) <= _POSITION_DIGITS and item_id:
            position = int(hint)
            at = bisect_left(range(len(ids)), position, key=self._position)
            is_in_memory = at < len(ids) and self._position(at) == position
            if is_in_memory and ids[at] == item_id:
                return position, at
            if not is_in_memory and position < total:  # The cursor's item is archived.
                return position, at
            if item_id in ids:  # The position is wrong, but the id still identifies the item.
                at = ids.index(item_id)
                return self._position(at), at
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

        If few of the `max_scanned` items match, the page is short but still has a cursor. `wanted` is the
        archive query and must match at least every archived item that satisfies `fits`; None means that no
        archived item can match. Raises `ApiError` or UnavailableError.
        """
        before, begin = self._before(cursor)
        matches, at = self._scan(begin, max_scanned or limit, limit, fits)

        # No archived item can match, so the list ends with the oldest item in the state.
        if wanted is None or not self._archive_may_match(wanted):
            next_cursor = f"{self._position(at)}.{self.ids[at]}" if at else None
            return list(matches.values()), next_cursor

        # The page covers at most the positions `[floor, before)`. It reaches down to the last item scanned,
        # or to the start of the list if the state ran out of items before the page was full.
        if at or len(matches) == limit:
            floor = self._position(at)
            floor_id = self.ids[at]
        else:
            floor = 0
            floor_id = ""

        # The scan saw an item at each of these positions, so none of them is archived.
        if before - floor == begin - at:
            return list(matches.values()), _cursor(floor, floor_id)

        # Some positions are archived. The cached rows suffice if they fill the page or reach the floor.
        in_state = {self._position(index): matches.get(index) for index in range(at, begin)}
        items, last = self._from_memory(in_state, range(before - 1, floor - 1, -1), limit, fits)
        if len(items) == limit:
            return items, _cursor(last, items[-1].id)
        if last == floor:
            return items, _cursor(floor, floor_id)

        # The page needs rows that are only on disk.
        placed = [(position, self.detached(item)) for position, item in in_state.items() if item is not None]
        return await self._merged(placed, floor, floor_id, before, limit, wanted, fits)

    def _scan(
        self, begin: int, max_scanned: int, limit: int, fits: Callable[[T], bool]
    ) -> tuple[dict[int, T], int]:
        """Scan `ids[:begin]`, newest first. Return the matches by their index, and the last index scanned."""
        ids = self.ids
        items_by_id = self.held
        matches: dict[int, T] = {}
        at = begin
        for at in reversed(range(max(0, begin - max_scanned), begin)):
            item = items_by_id[ids[at]]
            if fits(item):
                matches[at] = item
                if len(matches) == limit:
                    break
        return matches, at

    def _archive_may_match(self, wanted: Wanted) -> bool:
        """Return whether the user has archived items that end late enough to match `wanted`."""
        archived = self.positions.counts.get(self.user_id)
        if archived is None:
            return False
        earliest_start, _ = wanted.starts
        earliest_end, _ = wanted.ends
        return archived.until_cell >= max(earliest_start, earliest_end)

    def _from_memory(
        self, in_state: Mapping[int, T | None], positions: range, limit: int, fits: Callable[[T], bool]
    ) -> tuple[list[T], int]:
        """Collect the items that satisfy `fits`, and return them with the last position scanned.

        The scan stops at `limit` items, or at the first position that is not in memory.
        """
        rows = self.read_ahead()
        items: list[T] = []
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
        floor: int,
        floor_id: str,
        before: int,
        limit: int,
        wanted: Wanted,
        fits: Callable[[T], bool],
    ) -> tuple[list[T], str | None]:
        """Merge the archived items at `[floor, before)` into `placed`. Return the page and its cursor."""
        view = self.replica.state.archive.view()
        for search in range(1, MAX_SEARCHES + 1):
            batch_size = limit if search == 1 else max(limit, _REPEATED_SEARCH_ROWS)
            rows = await self.replica.archive.owned(
                view, self.user_id, wanted, range(floor, before), batch_size, self.opened
            )
            placed += [(position, item) for position, item in rows if item is not None and fits(item)]
            if len(rows) < batch_size:
                break
            before, _ = rows[-1]
            if search == MAX_SEARCHES or sum(position >= before for position, _ in placed) >= limit:
                # Older rows were not searched, so the page must end here.
                floor = before
                floor_id = "archived"  # `_before` ignores the id at an archived position.
                break
        covered = [(position, item) for position, item in placed if position >= floor]
        newest = sorted(covered, key=itemgetter(0), reverse=True)[:limit]
        if len(newest) == limit:
            floor, last_item = newest[-1]
            floor_id = last_item.id
        return [item for _, item in newest], _cursor(floor, floor_id)


def _cursor(position: int, item_id: str) -> str | None:
    return f"{position}.{item_id}" if position else None


def bookings_of_user(replica: Replica, user_id: str) -> Listing[Booking]:
    """Return a `Listing` of the user's bookings in the current state."""
    state = replica.state
    return Listing(
        replica,
        user_id,
        ids=state.user_bookings(user_id),
        held=state.bookings.by_id,
        positions=state.booking_positions,
        opened=booking_of,
        detached=state.bookings.full,
        read_ahead=lambda: replica.archive.newest.of(state, user_id),
    )


async def recent_bookings(replica: Replica, user_id: str) -> list[Booking]:
    """Return the user's latest bookings, newest first, without the archive while that is unavailable."""
    if user_id not in replica.state.accounts.users:
        return []  # Guests share one id, and have no habits.
    try:
        return (await bookings_of_user(replica, user_id).page(BOOKINGS_SCANNED, ALL_BOOKINGS))[0]
    except UnavailableError:
        return (await bookings_of_user(replica, user_id).page(BOOKINGS_SCANNED, None))[0]


def series_of_user(replica: Replica, user_id: str) -> Listing[Series]:
    """Return a `Listing` of the user's series in the current state."""
    state = replica.state
    return Listing(
        replica,
        user_id,
        ids=[series.id for series in state.series.by_user.get(user_id, ())],
        held=state.series.by_id,
        positions=state.series_positions,
        opened=series_of,
        detached=lambda series: series,
    )
