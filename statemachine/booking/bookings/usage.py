"""Computes how much of a booking's time counts as used in quotas and reports.

The value is derived from the record, not stored.
"""

from typing import Protocol

from deskraft.statemachine.record import CELL_MS

UNDO_MS = 60_000  # A booking that is cancelled within this time counts as unused.


class Timed(Protocol):
    """The status and time fields that a booking and an archived booking have in common."""

    @property
    def status(self) -> str:
        """The booking's status, a `BookingStatus` value."""

    @property
    def start_cell(self) -> int:
        """The booking's first cell."""

    @property
    def end_cell(self) -> int:
        """The booking's exclusive end cell."""

    @property
    def created_at_ms(self) -> int:
        """The time at which the booking was created."""

    @property
    def cancelled_at_ms(self) -> int:
        """The time at which the booking was cancelled, released or declined; 0 while it is live."""


def used_cells(booking: Timed) -> int:
    """Return the number of cells of a booking that count as used.

    A live booking counts in full. A cancelled booking counts for the time that it ran, minus UNDO_MS, rounded
    up. No-shows and declined requests count as 0.
    """
    length = booking.end_cell - booking.start_cell
    if not booking.cancelled_at_ms:
        return length
    if booking.status != "cancelled":
        return 0
    ran_ms = booking.cancelled_at_ms - max(booking.start_cell * CELL_MS, booking.created_at_ms)
    return min(length, max(0, -(-(ran_ms - UNDO_MS) // CELL_MS)))


def used_range(booking: Timed) -> tuple[int, int]:
    """Return the cell range of a cancelled booking's `used_cells`.

    The range begins at the booking's start, or at its creation if later.
    """
    cells = used_cells(booking)
    first = min(max(booking.start_cell, booking.created_at_ms // CELL_MS), booking.end_cell - cells)
    return first, first + cells
