"""Set operations on dues, the time ranges that a booking must pay for. Two dues overlap if they share a cell in the same space."""

from collections.abc import Iterable
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.model import Due
from deskraft.statemachine.booking.passes.units import Unit, is_per_date
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MINUTES

Dues = tuple[Due, ...]


class Item(NamedTuple):
    """A billable item: a pass unit in a space on a local date."""

    unit: Unit
    space_id: str
    day: int


def within(dues: Iterable[Due], start_cell: int, end_cell: int = MAX_CELL) -> Dues:
    """Return the dues clipped to a cell range."""
    return tuple(
        replace(due, start_cell=first, end_cell=last)
        for due in dues
        if (first := max(due.start_cell, start_cell)) < (last := min(due.end_cell, end_cell))
    )


def outside(dues: Dues, start_cell: int, end_cell: int) -> Dues:
    """Return the parts of the dues that lie before or after a cell range."""
    return within(dues, 0, start_cell) + within(dues, end_cell) if start_cell < end_cell else dues


def difference(dues: Dues, others: Iterable[Due]) -> Dues:
    """Return the parts of `dues` that `others` do not overlap."""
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
    """Return the parts of `dues` that `others` overlap."""
    return difference(dues, difference(dues, others))


def union(*parts: Dues) -> Dues:
    """Merge the dues into a sorted tuple that covers each cell once. Where two overlap, the date of the earlier argument wins."""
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


def of_unit(dues: Dues, unit: Unit) -> Dues:
    """Return the dues that are paid in this unit."""
    return tuple(due for due in dues if due.unit == unit)


def item_of(due: Due) -> Item:
    """Return the billable item (unit, space and date) of a due."""
    return Item(due.unit, due.space_id, due.day)


def amounts(dues: Dues) -> dict[Item, int]:
    """Return the cost per item of non-overlapping dues: one day for each date, or minutes."""
    costs: dict[Item, int] = {}
    for due in dues:
        item, minutes = item_of(due), (due.end_cell - due.start_cell) * CELL_MINUTES
        costs[item] = 1 if is_per_date(due.unit) else costs.get(item, 0) + minutes
    return costs


def _overlap(one: Due, other: Due) -> bool:
    return (
        one.start_cell < other.end_cell and other.start_cell < one.end_cell and one.space_id == other.space_id
    )
