"""How much of a booking's time counts as used, in quotas and reports. It follows from the record, so nothing else is stored."""

from __future__ import annotations

from typing import Protocol

from deskraft.statemachine.record import CELL_MS

UNDO_MS = 60_000  # a booking that is cancelled this soon was a mistake


class Timed(Protocol):
    """A booking, or what the archive keeps of one."""

    @property
    def status(self) -> str:
        """As in `BookingStatus`."""

    @property
    def start_cell(self) -> int:
        """Where it starts."""

    @property
    def end_cell(self) -> int:
        """Where it ends."""

    @property
    def created_at_ms(self) -> int:
        """When it was made."""

    @property
    def cancelled_at_ms(self) -> int:
        """When it was cancelled, released or declined; 0 while it is live."""


def used_cells(booking: Timed) -> int:
    """The whole length of a live booking; of a cancelled one, the time that it ran, less UNDO_MS and rounded up. No-shows and declined
    requests used nothing.
    """
    length = booking.end_cell - booking.start_cell
    if not booking.cancelled_at_ms:
        return length
    if booking.status != "cancelled":
        return 0
    ran_ms = booking.cancelled_at_ms - max(booking.start_cell * CELL_MS, booking.created_at_ms)
    return min(length, max(0, -(-(ran_ms - UNDO_MS) // CELL_MS)))


def used_range(booking: Timed) -> tuple[int, int]:
    """Where the `used_cells` of a cancelled booking lie: from its start, or from when it was made if that was later."""
    cells = used_cells(booking)
    first = min(max(booking.start_cell, booking.created_at_ms // CELL_MS), booking.end_cell - cells)
    return first, first + cells
