"""Set operations on dues. Two dues overlap when they have cells of one space in common."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.model import Due, Unit
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MINUTES

Dues = tuple[Due, ...]


class Item(NamedTuple):
    """What passes pay for: a unit in a space on a local date."""

    unit: Unit
    space_id: str
    day: int


def within(dues: Iterable[Due], start_cell: int, end_cell: int = MAX_CELL) -> Dues:
    """The part of the dues that lies in a range of cells."""
    return tuple(
        replace(due, start_cell=first, end_cell=last)
        for due in dues
        if (first := max(due.start_cell, start_cell)) < (last := min(due.end_cell, end_cell))
    )


def outside(dues: Dues, start_cell: int, end_cell: int) -> Dues:
    """The part of the dues that lies before or after a range of cells."""
    return within(dues, 0, start_cell) + within(dues, end_cell) if start_cell < end_cell else dues


def difference(dues: Dues, others: Iterable[Due]) -> Dues:
    """The part of the dues that the others do not overlap."""
    for other in others:
        dues = tuple(
            part
            for due in dues
            for part in (
                outside((due,), other.start_cell, other.end_cell) if _overlap(due, other) else (due,)
            )
        )
    return dues


def intersection(dues: Dues, others: Iterable[Due]) -> Dues:
    """The part of the dues that the others overlap."""
    return difference(dues, difference(dues, others))


def union(*parts: Dues) -> Dues:
    """All the dues, in order and with each cell once. Where they overlap, the first keeps its date."""
    distinct: list[Due] = []
    for part in parts:
        for due in part:
            distinct += difference((due,), [other for other in distinct if _overlap(due, other)])
    joined: list[Due] = []
    for due in sorted(distinct, key=lambda due: (due.space_id, due.start_cell)):
        if joined and joined[-1].end_cell == due.start_cell and item_of(joined[-1]) == item_of(due):
            joined[-1] = replace(joined[-1], end_cell=due.end_cell)
        else:
            joined.append(due)
    return tuple(joined)


def item_of(due: Due) -> Item:
    """What a due is paid as."""
    return Item(due.unit, due.space_id, due.day)


def amounts(dues: Dues) -> dict[Item, int]:
    """What dues that do not overlap cost: one day for a desk's date, and a room's minutes."""
    costs: dict[Item, int] = {}
    for due in dues:
        item, minutes = item_of(due), (due.end_cell - due.start_cell) * CELL_MINUTES
        costs[item] = 1 if due.unit == "day" else costs.get(item, 0) + minutes
    return costs


def _overlap(one: Due, other: Due) -> bool:
    return (
        one.start_cell < other.end_cell and other.start_cell < one.end_cell and one.space_id == other.space_id
    )
