"""Converts a pass amount and its expiry dates into a `Lot`, or into the first month of a plan."""

from datetime import date, datetime, timedelta

from msgspec.structs import replace

from deskraft.api.core.local_time import first_instant, zone_of
from deskraft.statemachine.booking.passes.model import Adjustment, Lot, StartPlan
from deskraft.statemachine.booking.passes.plans import renewal_after, year_after
from deskraft.statemachine.booking.passes.units import Unit, is_per_date
from deskraft.statemachine.limits import MAX_PASS_AMOUNT
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.state import State

_ROUNDING_MINUTES = 0.01  # Tolerance for rounding error, because hours are displayed with four decimals.


def stored_amount(unit: Unit, amount: float) -> int:
    """Convert an amount to its stored form: whole days, or minutes for hours. Raises ValueError with the reason if it is invalid."""
    if not abs(amount) <= MAX_PASS_AMOUNT:
        raise ValueError(f"must be at most {MAX_PASS_AMOUNT}")
    if is_per_date(unit):
        if amount != int(amount):
            raise ValueError("must be a whole number of days")
        return int(amount)
    if abs(amount * 60 - round(amount * 60)) > _ROUNDING_MINUTES:
        raise ValueError("must be hours that convert to whole minutes, such as 1.5")
    return round(amount * 60)


def lot_of(state: State, amount: int, expires_on: date | None, valid_until: date | None = None) -> Lot:
    """Build a `Lot` of passes. Passes are valid in every space, so the lot expires when the earlier of its two dates has ended
    in every space's time zone.
    """
    last_day = min(filter(None, (expires_on, valid_until)), default=None)
    if last_day is None:
        return Lot(amount)
    ends = max(first_instant(zone_of(name), last_day + timedelta(days=1), 0) for name in _zones(state))
    expires, valid = (day.toordinal() if day else 0 for day in (expires_on, valid_until))
    return Lot(amount, expires, ends * 1000, valid)


def plan_of(state: State, grant: Adjustment, now_ms: int, renews_on: date | None = None) -> StartPlan:
    """Build the command that repeats a grant each month. The plan begins today in the time zone where dates end last.

    Raises ValueError with the reason if `renews_on`, the first renewal, is not within a month.
    """
    clocks = _clocks(state, now_ms)
    now = min(clocks, key=_offset_cells)
    latest = month_after(max(clock.date() for clock in clocks))
    if renews_on is not None and not now.date() < renews_on <= latest:
        raise ValueError(f"must be after today, and no later than {latest}")
    last_day = (renews_on or month_after(now.date())) - timedelta(days=1)
    lot = lot_of(state, grant.lot.amount, last_day)
    return StartPlan(grant.key, lot, (renews_on or now).day, _offset_cells(now), grant.reason)


def plan_starting(state: State, grant: Adjustment, now_ms: int, starts_on: date) -> StartPlan:
    """Build the command for an own-month plan that starts on a date. Raises ValueError with the reason unless that is within a year."""
    clocks = _clocks(state, now_ms)
    today = today_of(state, now_ms)
    latest = date.fromordinal(year_after(max(clock.date() for clock in clocks).toordinal()))
    if not today <= starts_on <= latest:
        raise ValueError(f"must be from today to {latest}")
    command = plan_of(state, grant, now_ms)
    if starts_on > today:
        lot = lot_of(state, grant.lot.amount, starts_on - timedelta(days=1))
        command = replace(command, lot=lot, day_of_month=starts_on.day)
    return replace(command, pays_for="own-month", starts_on=starts_on.toordinal())


def today_of(state: State, now_ms: int) -> date:
    """Return the date on which a plan begins that starts now: today's, where dates end last."""
    return min(clock.date() for clock in _clocks(state, now_ms))


def _clocks(state: State, now_ms: int) -> list[datetime]:
    return [datetime.fromtimestamp(now_ms // 1000, zone_of(name)) for name in _zones(state)]


def month_after(day: date) -> date:
    """Return the same day of the next month, or that month's last day."""
    return date.fromordinal(renewal_after(day.toordinal(), day.day))


def _offset_cells(moment: datetime) -> int:
    return (moment.utcoffset() or timedelta()) // timedelta(seconds=CELL_SECONDS)


def _zones(state: State) -> set[str]:
    return {space.timezone for space in state.spaces.by_id.values()} or {"UTC"}
