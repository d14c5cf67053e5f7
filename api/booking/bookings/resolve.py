"""Resolves a booking request into a command.

A request gives its start as an instant with a UTC offset, or as a date and time local to the space. The state
machine has no time zone data, so this module computes the cells and opening windows. If the space's rules
change before the command is applied, the command is rejected and resolved again.
"""

from datetime import date, datetime, time
from typing import Annotated, NamedTuple

from msgspec import Meta

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import (
    FIRST_YEAR,
    LAST_YEAR,
    cell_of_instant,
    cell_of_local,
    first_instant,
    grid_for,
    parse_date,
    zone_of,
)
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, Name, SlotCount
from deskraft.api.core.uuid7 import uuid7
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.wire.fields import Instant
from deskraft.wire.typed import DAY_MINUTES, parse_clock

LocalDate = Annotated[str, Meta(description="Local date, as 2026-12-01.", examples=["2026-12-01"])]
LocalTime = Annotated[str, Meta(description="Local time, as 10:00.", examples=["10:00"])]


class WishBody(Body, frozen=True, omit_defaults=True):
    """A seat and a start time. The start is either `starts_at`, or the local `date` and `time`."""

    space_id: Name
    seat_id: Name
    starts_at: Instant | None = None
    date: LocalDate | None = None
    time: LocalTime | None = None
    slots: SlotCount = 1


def parse_time(text: str) -> time | None:
    """Parse a local time of day without a UTC offset. Return None if the text is invalid."""
    if (minutes := parse_clock(text)) is not None:
        return time(*divmod(minutes, 60)) if minutes < DAY_MINUTES else None
    if not text.isascii() or len(text) != len("HH:MM:SS") or text[2] != ":":
        return None
    if text.startswith("24"):
        return None  # `fromisoformat` would parse 24:00 as 00:00, the start of the same day.
    try:
        at = time.fromisoformat(text)
    except ValueError:
        return None
    return at if at.tzinfo is None else None


def parse_local_time(day_text: str, at_text: str, pointer: str = "") -> tuple[date, time]:
    """Parse a local date and time.

    Raises `ApiError`, with `pointer` as the prefix of each error's JSON pointer.
    """
    day = parse_date(day_text)
    at = parse_time(at_text)
    errors = []
    if day is None:
        errors.append(
            (f"{pointer}/date", f"must be a date such as 2026-12-01, from {FIRST_YEAR} to {LAST_YEAR}")
        )
    if at is None:
        errors.append((f"{pointer}/time", "must be a local time such as 10:00, without an offset"))
    if day is None or at is None:
        raise ApiError("invalid-body", errors=errors)
    return day, at


def parse_end(text: str, start: time) -> int:
    """Parse `end_time` into minutes after midnight, up to 24:00. Raises `ApiError`."""
    minutes = parse_clock(text.removesuffix(":00") if text.count(":") == 2 else text)
    if minutes is None:
        raise body_error("/end_time", "must be a local time such as 14:00 or 24:00")
    if minutes <= start.hour * 60 + start.minute:
        reason = "must be after the start: midnight is 24:00, and a booking beyond it needs `slots`"
        raise body_error("/end_time", reason)
    return minutes


def slots_until(space: Space, day: date, start_cell: int, end_minutes: int) -> int:
    """Return the number of slots from `start_cell` to a local end. Raises `ApiError` unless it is whole."""
    if end_minutes == DAY_MINUTES:
        end_cell = first_instant(zone_of(space.timezone), day, DAY_MINUTES) // CELL_SECONDS
    else:
        try:
            end_cell = cell_of_local(space, day, time(*divmod(end_minutes, 60)))
        except ApiError as refusal:
            errors = [("/end_time", reason) for _pointer, reason in refusal.errors]
            raise ApiError(refusal.code, refusal.detail, errors=errors) from None
    slots, rest = divmod(end_cell - start_cell, space.slot_cells)
    if rest:
        detail = f"The space is booked in slots of {space.slot_minutes} minutes."
        raise ApiError(
            "off-grid", detail, errors=[("/end_time", "is not a whole number of slots after the start")]
        )
    return slots


class StartTime(NamedTuple):
    """The requested start: a cell number, or a date and time in the space's time zone."""

    value: int | tuple[date, time]
    pointer: str  # JSON pointer to the object in the request body that contains this start time.

    def cell_in(self, space: Space) -> int:
        """Return the start cell in this space.

        Raises `ApiError` for a local time that is off the grid, or that a clock change skips or repeats.
        """
        if isinstance(self.value, int):
            return self.value
        try:
            return cell_of_local(space, *self.value)
        except ApiError as refusal:
            raise _with_error_pointer(refusal, self.pointer) from None


def parse_start(starts_at: datetime | None, day: str | None, at: str | None, pointer: str = "") -> StartTime:
    """Parse the start time fields of a request body.

    Raises `ApiError` for errors that do not depend on the space.
    """
    if starts_at is not None:
        if day is not None or at is not None:
            raise body_error(f"{pointer}/starts_at", "cannot be combined with `date` and `time`")
        try:
            return StartTime(cell_of_instant(starts_at), pointer)
        except ApiError as refusal:
            raise _with_error_pointer(refusal, pointer) from None
    if day is None or at is None:
        raise body_error(f"{pointer}/starts_at", "either `starts_at`, or `date` and `time`, is required")
    return StartTime(parse_local_time(day, at, pointer), pointer)


def _with_error_pointer(refusal: ApiError, pointer: str) -> ApiError:
    """Return a copy of the error with `pointer` prefixed to each of its JSON pointers."""
    errors = [(pointer + field, detail) for field, detail in refusal.errors]
    return ApiError(refusal.code, refusal.detail, errors=errors, extra_fields=refusal.extra_fields)


def booking_command(
    context: RequestContext, space: Space, seat_id: str, start_cell: int, slots: int
) -> BookSeat:
    """Build a `BookSeat` command for this seat and time, with a new booking id."""
    replica = context.services.replica
    grid = grid_for(space, start_cell, slots, replica.state.spaces.rules.get(space.id))
    return BookSeat(uuid7(replica.now_ms()), space.id, seat_id, start_cell, slots, grid)
