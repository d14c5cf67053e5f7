"""Builds the commands that book, move and extend a series, from its recurrence rule and the local time of its space."""

from collections import Counter
from collections.abc import Collection, Sequence
from datetime import date, datetime, time
from typing import Annotated, NamedTuple

from msgspec import Meta
from msgspec.structs import replace

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookings.resolve import LocalDate, booking_command
from deskraft.api.booking.moves import slots_of
from deskraft.api.booking.series import recurrence
from deskraft.api.core.local_time import cell_of_instant, grid_for, parse_date, week_of, zone_of
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, Name
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.bookings.history import placing_step
from deskraft.statemachine.booking.bookings.model import LIVE, Alternative, Booking, BookSeat
from deskraft.statemachine.booking.moves.model import MoveBooking, at_its_time
from deskraft.statemachine.booking.series.extension import room_for_dates
from deskraft.statemachine.booking.series.model import ExtendSeries, MoveSeries, Series, SeriesPlan
from deskraft.statemachine.booking.series.plans import dates_of, dates_until_end
from deskraft.statemachine.limits import MAX_INVITED_AT_ONCE, MAX_SERIES_BOOKINGS
from deskraft.statemachine.record import CELL_MS, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.fields import Instant

USUAL_AMONG = 5  # A series without a stored plan takes its usual seat and time from this many last dates.


class ExceptionBody(Body, frozen=True, omit_defaults=True):
    """One date that differs from the rest of the series. `date` is the day that it has under the rule, as in the preview."""

    date: LocalDate
    seat_id: Name | None = None
    starts_at: Instant | None = None
    skip: Annotated[bool, Meta(description="Do not book this date, or do not move it.")] = False


Exceptions = Annotated[tuple[ExceptionBody, ...], Meta(max_length=MAX_SERIES_BOOKINGS)]


class Target(NamedTuple):
    """The seat and start that one date should get. `day` is its day under the rule."""

    day: date
    seat_id: str
    start_cell: int


class Move(NamedTuple):
    """The requested changes to the dates of a series from `from_booking_id` on. A field that is None stays unchanged."""

    from_booking_id: str | None
    seat_id: str | None
    day: date | None
    at: time | None
    slots: int | None


def required_date(text: str, pointer: str) -> date:
    """Parse a local date. Raises `ApiError`."""
    if (day := parse_date(text)) is None:
        raise body_error(pointer, "must be a date such as 2026-12-01")
    return day


def local_start(space: Space, cell: int) -> tuple[date, time]:
    """Return the space's local date and time at the start of a cell."""
    start = datetime.fromtimestamp(cell * CELL_SECONDS, zone_of(space.timezone))
    return start.date(), start.time().replace(fold=0)


def check_exceptions(exceptions: Exceptions) -> None:
    """Raise `ApiError` if an exception's date or start is malformed, which needs no state."""
    for index, exception in enumerate(exceptions):
        required_date(exception.date, f"/exceptions/{index}/date")
        if exception.starts_at is not None:
            cell_of_instant(exception.starts_at)


def _with_exceptions(targets: Sequence[Target], exceptions: Exceptions) -> list[Target | None]:
    """Return the targets with the exceptions applied. A skipped date is None."""
    numbers = {target.day: number for number, target in enumerate(targets)}
    changed: list[Target | None] = list(targets)
    for index, exception in enumerate(exceptions):
        pointer = f"/exceptions/{index}/date"
        if (number := numbers.pop(required_date(exception.date, pointer), None)) is None:
            raise body_error(pointer, "is not one of the dates, or is listed twice")
        day, seat_id, cell = targets[number]
        cell = cell if exception.starts_at is None else cell_of_instant(exception.starts_at)
        changed[number] = None if exception.skip else Target(day, exception.seat_id or seat_id, cell)
    if not any(changed):
        raise body_error("/exceptions", "skips every date")
    return changed


def new_dates(
    context: RequestContext,
    space: Space,
    seat_id: str,
    slots: int,
    cells: Sequence[int],
    exceptions: Exceptions,
    taken: Collection[date] = (),
) -> tuple[tuple[BookSeat, ...], tuple[int, ...]]:
    """Return the requests for dates that start at `cells`, and their days as ordinals. The series already has the days in `taken`."""
    usual = [Target(local_start(space, cell)[0], seat_id, cell) for cell in cells]
    targets = list(filter(None, _with_exceptions(usual, exceptions)))
    items = [booking_command(context, space, target.seat_id, target.start_cell, slots) for target in targets]
    if len({local_start(space, item.start_cell)[0] for item in items}.difference(taken)) < len(items):
        raise ApiError("series-day-taken")
    return tuple(items), tuple(target.day.toordinal() for target in targets)


def taken_days(state: State, series: Series) -> set[date]:
    """Return the local days on which the live dates of a series start."""
    dates = (booking for booking in dates_of(state, series) if booking.status in LIVE)
    return {local_start(state.spaces.by_id[booking.space_id], booking.start_cell)[0] for booking in dates}


def plan_of(state: State, series: Series) -> SeriesPlan:
    """Return the current plan of a series. For a series from before rules version 5, derive the plan from the bookings."""
    if series.dates:
        days = tuple(planned.day for planned in series.dates)
        plan = SeriesPlan(series.rule, state.series.calendars[series.id].pattern, days, series.revision)
        return _without_declined_move(state, series, plan)
    dates = dates_of(state, series)
    space = state.spaces.by_id[dates[0].space_id]

    def shape(place: Alternative) -> tuple[str, time, int]:
        return place.seat_id, local_start(space, place.start_cell)[1], place.end_cell - place.start_cell

    calendar = state.series.calendars.get(series.id)
    places = [place_of(booking) for booking in dates[-USUAL_AMONG:]]
    places = places if calendar is None else [calendar.pattern, *places]
    usual = Counter(map(shape, places)).most_common(1)[0][0]
    first_days = {
        booking.id: local_start(space, state.history_of(booking)[0].start_cell)[0].toordinal()
        for booking in dates
    }
    days = tuple(first_days.get(booking_id, 0) for booking_id in series.booking_ids)
    return SeriesPlan(
        series.rule, next(place for place in places if shape(place) == usual), days, series.revision
    )


def _without_declined_move(state: State, series: Series, plan: SeriesPlan) -> SeriesPlan:
    """Return the plan, moved back to the last two dates if staff declined their move after the plan was stored."""
    dates = [booking for booking in dates_of(state, series) if booking.status in LIVE][-2:]
    if not dates or not all(
        step.kind == "change-declined"
        and int(step.revision.partition(".")[0]) > int(series.revision.partition(".")[0])
        for step in (placing_step(state, booking) for booking in dates)
    ):
        return plan
    last = dates[-1]
    day = local_start(state.spaces.by_id[last.space_id], last.start_cell)[0]
    try:
        return _on_other_days(replace(plan, pattern=place_of(last)), _day_of(series, plan, last), day)
    except ApiError:  # The last date is an exception that the rule cannot follow.
        return plan


def rule_of(state: State, series: Series) -> str:
    """Return the current rule of a series, which may be archived. A move that staff declined does not count."""
    return plan_of(state, series).rule if series.dates and series.id in state.series.by_id else series.rule


def _on_other_days(plan: SeriesPlan, old: date, new: date) -> SeriesPlan:
    rule, days = recurrence.shifted(recurrence.parse_rule(plan.rule), old, new, plan.days)
    return replace(plan, rule=recurrence.text_of(rule, date.fromordinal(max(days))), days=days)


def _day_of(series: Series, plan: SeriesPlan, booking: Booking) -> date:
    return date.fromordinal(plan.days[series.booking_ids.index(booking.id)] or 1)


def _require_room(state: State, series: Series, now_ms: int, count: int, pointer: str) -> None:
    if count > room_for_dates(state, series, now_ms):
        raise body_error(pointer, f"would give the series more than {MAX_SERIES_BOOKINGS} coming dates")


def extension(
    context: RequestContext, state: State, series: Series, until: date, exceptions: Exceptions, *, whole: bool
) -> tuple[ExtendSeries, tuple[date, ...]]:
    """Return the command that continues a series up to `until`, and the days on which a clock change skips its time."""
    dates, now_ms = dates_until_end(state, series), context.services.replica.now_ms()
    if not dates:
        raise ApiError("booking-cancelled", "The series is cancelled, or ended long ago.")
    plan = plan_of(state, series)
    usual, space = plan.pattern, state.spaces.by_id[dates[-1].space_id]
    rule, last = recurrence.parse_rule(plan.rule), _day_of(series, plan, dates[-1])
    found = recurrence.continuation(
        rule, space, last, local_start(space, usual.start_cell)[1], until, now_ms // CELL_MS
    )
    taken = taken_days(state, series)
    cells = [cell for cell in found.cells if local_start(space, cell)[0] not in taken]
    if not cells:
        raise body_error("/until", f"adds no dates; the last date is {max(taken)}")
    _require_room(state, series, now_ms, len(cells), "/until")
    slots = slots_of(usual.end_cell - usual.start_cell, space)
    items, days = new_dates(context, space, usual.seat_id, slots, cells, exceptions, taken)
    plan = replace(plan, rule=recurrence.text_of(rule, until))
    return ExtendSeries(series.id, plan, items, days, whole), found.passed_over


def restoration(context: RequestContext, state: State, series: Series, booking_id: str) -> ExtendSeries:
    """Return the command that books a cancelled date of a series again."""
    if booking_id not in series.booking_ids:
        raise ApiError("booking-not-found")
    booking = state.bookings.by_id.get(booking_id)
    if booking is None:
        raise ApiError("booking-completed")
    if booking.status in LIVE:
        raise body_error("/booking_id", "is not cancelled")
    _require_room(state, series, context.services.replica.now_ms(), 1, "/booking_id")
    plan, space = plan_of(state, series), state.spaces.by_id[booking.space_id]
    slots = slots_of(booking.end_cell - booking.start_cell, space)
    items, _ = new_dates(
        context, space, booking.seat_id, slots, (booking.start_cell,), (), taken_days(state, series)
    )
    return ExtendSeries(
        series.id, plan, items, (_day_of(series, plan, booking).toordinal(),), True, booking_id
    )


def movement(
    state: State, now_ms: int, series: Series, move: Move, exceptions: Exceptions
) -> tuple[MoveSeries, list[date]]:
    """Return the command that moves the coming dates of a series, and the day that each moved date has under the new rule."""
    if move.from_booking_id not in (None, *series.booking_ids):
        raise ApiError("booking-not-found")
    first_cell = now_ms // CELL_MS + 1
    # An archived booking has already started, so it would not raise `first_cell`.
    if first := state.bookings.by_id.get(move.from_booking_id or ""):
        first_cell = max(first_cell, first.start_cell)
    dates = [
        booking
        for booking in dates_of(state, series)
        if booking.status in LIVE and booking.start_cell >= first_cell
    ]
    if not dates:
        raise ApiError("booking-completed", "The series has no upcoming bookings.")
    plan, space = plan_of(state, series), state.spaces.by_id[dates[0].space_id]
    if move.day is not None:
        old_day = _day_of(series, plan, min(dates, key=lambda booking: booking.start_cell))
        plan = _on_other_days(plan, old_day, move.day)

    def start_of(place: Booking | Alternative, new_day: date | None) -> int:
        day, at = local_start(space, place.start_cell)
        if new_day in (None, day) and move.at is None:
            return place.start_cell
        # If a clock change skips the new time, the date keeps its own time, or else starts as much later as the clocks jump.
        cell = recurrence.cell_on(space, new_day or day, move.at or at)
        if cell is None and new_day in (None, day):
            return place.start_cell
        return (
            cell
            or int(datetime.combine(new_day or day, at, zone_of(space.timezone)).timestamp()) // CELL_SECONDS
        )

    usual = [
        Target(day, move.seat_id or booking.seat_id, start_of(booking, move.day and day))
        for booking in dates
        for day in (_day_of(series, plan, booking),)
    ]
    pairs = [
        (booking, target)
        for booking, target in zip(dates, _with_exceptions(usual, exceptions), strict=True)
        if target
    ]
    moves = tuple(_move_to(state, space, booking, target, move.slots) for booking, target in pairs)
    # The pattern lies on a day of the rule, because calendars count the rule's periods from it.
    old = plan.pattern
    at = move.at or local_start(space, old.start_cell)[1]
    start = next(
        filter(None, (recurrence.cell_on(space, target.day, at) for target in usual)), old.start_cell
    )
    length = (move.slots or 0) * space.slot_cells or old.end_cell - old.start_cell
    plan = replace(plan, pattern=Alternative(space.id, move.seat_id or old.seat_id, start, start + length))
    has_plan = state.version >= SINCE["SeriesPlan"] or move.day is not None or bool(exceptions)
    return MoveSeries(series.id, moves, plan if has_plan else None), [target.day for _, target in pairs]


def _move_to(state: State, space: Space, booking: Booking, target: Target, slots: int | None) -> MoveBooking:
    _, seat_id, cell = target
    if cell == booking.start_cell and slots is None:
        return MoveBooking(
            booking.revision, at_its_time(booking, seat_id, space.revision, week_of(space, cell))
        )
    slots = slots or slots_of(booking.end_cell - booking.start_cell, space)
    grid = grid_for(space, cell, slots, state.spaces.rules.get(space.id))
    return MoveBooking(booking.revision, BookSeat(booking.id, space.id, seat_id, cell, slots, grid))


def require_few_attendees(attendees: int, days: int) -> None:
    """Raise `ApiError` if one command would send too many invitations."""
    if attendees * days > MAX_INVITED_AT_ONCE:
        reason = f"must have at most {MAX_INVITED_AT_ONCE // days} attendees in a series of {days} days"
        raise body_error("/attendees", reason)
