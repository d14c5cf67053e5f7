"""Recurring bookings: records and commands."""

from __future__ import annotations

from deskraft.statemachine.booking.baskets.model import ItemResult
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.rooms.model import Invitations
from deskraft.statemachine.record import Record


class SeriesResult(Record, frozen=True, tag="planned"):
    """The answer to a series: for each of its starts what became of it."""

    series_id: str
    starts: tuple[int, ...]
    items: tuple[ItemResult, ...]


class Series(Record, frozen=True, tag="series"):
    """Bookings that were made by one rule (RFC 5545, as it was asked for)."""

    id: str
    user_id: str
    rule: str
    booking_ids: tuple[str, ...]
    created_at_ms: int
    revision: str


class BookSeries(Record, frozen=True, tag=33):
    """Take a place on each of several days for the session's user; `whole`: all of them or none, otherwise what is free.
    `rule` is what they were made from, to be shown. `user_id`: for that person instead, as their deputy or as staff.
    Each booking gets the `invitations`, for a room, and the `subject`, in a series of one's own.
    """

    series_id: str
    rule: str
    whole: bool
    items: tuple[BookSeat, ...]
    user_id: str = ""
    invitations: Invitations | None = None
    subject: str = ""


class CancelSeries(Record, frozen=True, tag=34):
    """Cancel the bookings of a series that have not begun; with `from_booking_id`, only that one and later ones."""

    series_id: str
    from_booking_id: str
    reason: str


class MoveSeries(Record, frozen=True, tag=41):
    """Move bookings of a series, each by its own command; one whose target is unavailable stays."""

    series_id: str
    moves: tuple[MoveBooking, ...]


class ChangeSeries(Record, frozen=True, tag=314):
    """Set the title, the attendees or both on every booking of a series that is not over; with `from_booking_id`, only on that one and
    later ones. None leaves a field as it is.
    """

    series_id: str
    from_booking_id: str
    subject: str | None
    invitations: Invitations | None


class AnswerSeries(Record, frozen=True, tag=235):
    """Approve or decline all bookings of a series that wait for approval. For the staff of its space."""

    series_id: str
    approved: bool
    reason: str = ""


class GiveUpDays(Record, frozen=True, tag=42):
    """Give up all that begins on some days: one's bookings and one's places in lines. `ranges` are those days in each space, by its clocks, as
    `(space id, first cell, end cell)`.
    """

    ranges: tuple[tuple[str, int, int], ...]
    reason: str


SeriesCommand = BookSeries | CancelSeries | MoveSeries | ChangeSeries | AnswerSeries | GiveUpDays
