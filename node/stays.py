"""The time of bookings that reports cannot count in bulk: what lies beyond a midnight, and what two bookings of a seat share."""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime, time, timedelta
from itertools import pairwise
from operator import add
from typing import NamedTuple
from zoneinfo import ZoneInfo

from deskraft.node.archive.columns import Batch
from deskraft.statemachine.record import CELL_SECONDS


class Stay(NamedTuple):
    """Someone's time on a seat, apart from the count of bookings. `lead` is None for a fixed desk."""

    space_id: str
    seat_id: str
    person: int
    lead: int | None
    start_cell: int
    cells: int


def midnights(timezone: str, start_cell: int, end_cell: int) -> list[int]:
    """The edges of the local days in a range of whole days, with both of its own."""
    zone, edges = ZoneInfo(timezone), [start_cell]
    day = datetime.fromtimestamp(start_cell * CELL_SECONDS, zone).date()
    while edges[-1] < end_cell:
        day += timedelta(days=1)
        edges.append(min(end_cell, int(datetime.combine(day, time(), zone).timestamp()) // CELL_SECONDS))
    return edges


def cut_at(batch: Batch, edges: Sequence[int]) -> tuple[Batch, list[Stay]]:
    """The bookings that begin between the first and the last edge, each cut off at the next edge.

    Also returns the time between the edges that was cut off, and that of bookings which begin before the first.
    """
    starts, cells, stays = batch.starts, array(batch.cells.typecode, batch.cells), []
    first = 0
    while batch.status == "confirmed" and first < len(starts) and starts[first] < edges[-1]:
        position = bisect_right(edges, starts[first])
        edge = edges[position]
        end = bisect_left(starts, edge, first)
        if max(map(add, starts[first:end], cells[first:end])) > edge:
            for row in range(first, end):
                if (end_cell := starts[row] + cells[row]) > edge:
                    cells[row] = edge - starts[row]
                    stays += [
                        _stay(batch, row, low, min(high, end_cell) - low)
                        for low, high in pairwise(edges[position : bisect_left(edges, end_cell) + 1])
                    ]
        first = end
    return batch._replace(cells=cells).beginning_in(edges[0], edges[-1]), stays


class Overlaps:
    """Time that a booking shares with a cancelled one: a walk-in books the whole of a slot whose beginning someone else has used."""

    def __init__(self, ranges_by_seat: Mapping[str, list[tuple[int, int]]]) -> None:
        self._ranges = {seat_id: ranges for seat_id, ranges in ranges_by_seat.items() if ranges}
        self._walk_ins: dict[tuple[str, int], tuple[int, Stay]] = {}  # by seat and start of the range

    def note(self, batch: Batch) -> None:
        """Look for the walk-ins: of the bookings that cover a range, the one that ends last."""
        ranges_of = [self._ranges.get(seat_id) for seat_id in batch.seat_ids]
        if batch.status != "confirmed" or not any(ranges_of):
            return
        for row, seat in enumerate(batch.seats):
            if ranges := ranges_of[seat]:
                start, end = batch.starts[row], batch.starts[row] + batch.cells[row]
                for low, high in ranges[bisect_left(ranges, (start, 0)) : bisect_left(ranges, (end, 0))]:
                    key = batch.seat_ids[seat], low
                    if key not in self._walk_ins or self._walk_ins[key][0] < end:
                        self._walk_ins[key] = end, _stay(batch, row, low, low - high)

    def corrections(self) -> Iterator[Stay]:
        """The shared time, as negative stays of the walk-ins."""
        return (stay for _, stay in self._walk_ins.values())


def _stay(batch: Batch, row: int, start_cell: int, cells: int) -> Stay:
    seat_id = batch.seat_ids[batch.seats[row]]
    return Stay(batch.space_id, seat_id, batch.people[row], batch.leads[row], start_cell, cells)
