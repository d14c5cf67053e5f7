"""Booked time that reports must count individually: time after midnight, and time that two bookings of a seat share."""

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime, time, timedelta
from itertools import pairwise
from operator import add
from typing import NamedTuple

from deskraft.node.archive.columns import Batch
from deskraft.node.time_zones import zone_of
from deskraft.statemachine.record import CELL_SECONDS


class Stay(NamedTuple):
    """A person's time on a seat, which adds to a report's minutes and people but not to its bookings. `lead` is None for a fixed desk."""

    space_id: str
    seat_id: str
    person: int
    lead: int | None
    start_cell: int
    cells: int


def midnights(timezone: str, start_cell: int, end_cell: int) -> list[int]:
    """Return the cell of each local midnight in a range of whole days, including both ends of the range."""
    zone, edges = zone_of(timezone), [start_cell]
    day = datetime.fromtimestamp(start_cell * CELL_SECONDS, zone).date()
    while edges[-1] < end_cell:
        day += timedelta(days=1)
        edges.append(min(end_cell, int(datetime.combine(day, time(), zone).timestamp()) // CELL_SECONDS))
    return edges


def cut_at(batch: Batch, edges: Sequence[int]) -> tuple[Batch, list[Stay]]:
    """Return the bookings that start between the first and the last edge, each truncated at the next edge.

    Also return, as stays, the truncated time that lies within the edges, and the time of bookings that start before the first edge.
    """
    starts, cells, stays = batch.starts, array(batch.cells.typecode, batch.cells), []
    first = 0
    while batch.status == "confirmed" and first < len(starts) and starts[first] < edges[-1]:
        position = bisect_right(edges, starts[first])
        edge = edges[position]
        end = bisect_left(starts, edge, first)
        if max(map(add, starts[first:end], cells[first:end], strict=True)) > edge:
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
    """Finds time that would be counted twice: a walk-in books a whole slot whose beginning a cancelled booking has already used."""

    def __init__(self, ranges_by_seat: Mapping[str, list[tuple[int, int]]]) -> None:
        self._ranges = {seat_id: ranges for seat_id, ranges in ranges_by_seat.items() if ranges}
        # (end cell, correction) by (seat id, start of the overlap).
        self._walk_ins: dict[tuple[str, int], tuple[int, Stay]] = {}

    def note(self, batch: Batch) -> None:
        """Find the walk-in for each overlap in the batch: among the bookings that cover the overlap, the booking that ends last."""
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
        """Return a stay with negative duration for each overlap, to subtract it from the walk-in's time."""
        return (stay for _, stay in self._walk_ins.values())


def _stay(batch: Batch, row: int, start_cell: int, cells: int) -> Stay:
    seat_id = batch.seat_ids[batch.seats[row]]
    return Stay(batch.space_id, seat_id, batch.people[row], batch.leads[row], start_cell, cells)
