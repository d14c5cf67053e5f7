from __future__ import annotations

from typing import Literal

from msgspec import Struct

from deskraft.migration.rules0.commands import BookSeat
from deskraft.migration.rules0.records import CELL_MS

WaiterStatus = Literal["waiting", "promoted"]


class Waiter(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="waiter"):
    id: str
    user_id: str
    want: BookSeat
    status: WaiterStatus
    created_at_ms: int
    index: int
    position: int
    revision: str

    @property
    def end_cell(self) -> int:
        return self.want.start_cell + self.want.slots * self.want.grid.slot_cells

    @property
    def begins_ms(self) -> int:
        return self.want.start_cell * CELL_MS

    @property
    def place_in_line(self) -> tuple[int, int]:
        return (self.index, self.position)


def rivals(one: Waiter, other: Waiter) -> bool:
    seats = (one.want.seat_id, other.want.seat_id)
    return (
        one.want.space_id == other.want.space_id
        and one.want.start_cell < other.end_cell
        and (other.want.start_cell < one.end_cell)
        and ("" in seats or seats[0] == seats[1])
    )
