"""Several bookings in one request: records and command."""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookSeat
from deskraft.statemachine.record import Record


class ItemResult(Record, frozen=True):
    """The result of one item of a basket or series: a booking, or a refusal code with alternatives.

    `limit` is that of the policy which it goes beyond; 0: none. The fields after it are those of `spaces.Limit`.
    """

    code: str  # of `outcomes.Code`
    booking: Booking | None = None
    alternatives: tuple[Alternative, ...] = ()
    limit: int = 0
    until_ms: int = 0
    next_cell: int = 0
    left: int | None = None
    groups: tuple[str, ...] = ()


class BasketResult(Record, frozen=True, tag="together"):
    """The results of a basket's items, in order."""

    items: tuple[ItemResult, ...]


class BookTogether(Record, frozen=True, tag=30):
    """Take several places for the session's user, all of them or none."""

    items: tuple[BookSeat, ...]


BasketCommand = BookTogether
