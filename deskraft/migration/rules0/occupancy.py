from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain, islice

from deskraft.migration.rules0.limits import MAX_SEATS_EXAMINED
from deskraft.migration.rules0.premises import Outage
from deskraft.migration.rules0.recent import Recent
from deskraft.migration.rules0.records import CELLS_PER_DAY, Space

SeatDays = dict[int, int]


class Occupancy:
    __slots__ = ("_order", "_outages", "_spaces", "changes", "recent")

    def __init__(self) -> None:
        self.changes = 0
        self.recent = Recent()
        self._spaces: dict[str, dict[str, SeatDays]] = {}
        self._order: dict[str, tuple[list[tuple[str, SeatDays]], dict[str, int]]] = {}
        self._outages: dict[str, dict[str, tuple[Outage, ...]]] = {}

    def put_space(self, space: Space) -> None:
        self.changes += 1
        known = self._spaces.setdefault(space.id, {})
        listed = [(seat.id, known.setdefault(seat.id, {})) for seat in space.seats]
        self._order[space.id] = (listed, {seat_id: place for place, (seat_id, _) in enumerate(listed)})

    def seat_ids(self, space_id: str) -> Iterable[str]:
        return self._spaces[space_id].keys()

    def put_outages(self, space_id: str, seat_id: str, outages: tuple[Outage, ...]) -> None:
        self.changes += 1
        self._spaces[space_id].setdefault(seat_id, {})
        of_space = self._outages.setdefault(space_id, {})
        if outages:
            of_space[seat_id] = outages
        else:
            of_space.pop(seat_id, None)

    def out_of_service(self, space_id: str, seat_id: str, start_cell: int, end_cell: int) -> bool:
        of_space = self._outages.get(space_id)
        if not of_space:
            return False
        outages = of_space.get(seat_id, ())
        return any(each.start_cell < end_cell and start_cell < each.end_cell for each in outages)

    def out_cells(self, space_id: str, seat_id: str, start_cell: int, end_cell: int) -> int:
        bits = 0
        for each in self._outages.get(space_id, {}).get(seat_id, ()):
            low, high = (max(each.start_cell, start_cell), min(each.end_cell, end_cell))
            if low < high:
                bits |= (1 << high - low) - 1 << low - start_cell
        return bits

    def seat(self, space_id: str, seat_id: str) -> SeatDays | None:
        seats = self._spaces.get(space_id)
        return None if seats is None else seats.get(seat_id)

    def claim(self, days: SeatDays, start_cell: int, end_cell: int) -> bool:
        day, low = divmod(start_cell, CELLS_PER_DAY)
        length = end_cell - start_cell
        if low + length <= CELLS_PER_DAY:
            taken = days.get(day, 0)
            mask = (1 << length) - 1 << low
            if taken & mask:
                return False
            days[day] = taken | mask
        else:
            masks = day_masks(start_cell, end_cell)
            if any((days.get(day, 0) & mask for day, mask in masks)):
                return False
            for day, mask in masks:
                days[day] = days.get(day, 0) | mask
        self.changes += 1
        self.recent.note(days, start_cell, end_cell, True)
        return True

    def release(self, days: SeatDays, start_cell: int, end_cell: int) -> None:
        self.changes += 1
        self.recent.note(days, start_cell, end_cell, False)
        for day, mask in day_masks(start_cell, end_cell):
            left = days.get(day, 0) & ~mask
            if left:
                days[day] = left
            else:
                days.pop(day, None)

    def free_neighbours(self, space_id: str, seat_id: str, start_cell: int, end_cell: int) -> Iterator[str]:
        order, places = self._order[space_id]
        place = places[seat_id]
        masks = day_masks(start_cell, end_cell)
        day, mask = masks[0]
        for other_id, days in islice(chain(order[place + 1 :], order[:place]), MAX_SEATS_EXAMINED):
            if (
                not days.get(day, 0) & mask
                and (len(masks) == 1 or not any((days.get(later, 0) & more for later, more in masks)))
                and (not self.out_of_service(space_id, other_id, start_cell, end_cell))
            ):
                yield other_id


def day_masks(start_cell: int, end_cell: int) -> list[tuple[int, int]]:
    masks = []
    for day in range(start_cell // CELLS_PER_DAY, (end_cell - 1) // CELLS_PER_DAY + 1):
        low = max(start_cell - day * CELLS_PER_DAY, 0)
        high = min(end_cell - day * CELLS_PER_DAY, CELLS_PER_DAY)
        masks.append((day, (1 << high - low) - 1 << low))
    return masks


def cells_between(days: SeatDays, start_cell: int, end_cell: int) -> int:
    first_day = start_cell // CELLS_PER_DAY
    bits = 0
    for day in range(first_day, (end_cell - 1) // CELLS_PER_DAY + 1):
        bits |= days.get(day, 0) << (day - first_day) * CELLS_PER_DAY
    bits >>= start_cell - first_day * CELLS_PER_DAY
    return bits & (1 << end_cell - start_cell) - 1
