"""The calendar of monthly plans. Dates are ordinals.

`Transaction.account` renews a plan that is due, and moves its date in the same step. So a plan renews exactly once, whether
its timer or a booking reads the account first, and no booking is refused while thousands of timers are still waiting.
"""

from functools import lru_cache

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.passes.model import AccountKey, Lot, MonthlyPlan, PlanMonth
from deskraft.statemachine.booking.passes.units import UNITS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY, day_start, first_of_month, offset_at
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.store.tables import ApplyContext, Tables

LONGEST_MONTH = 31
RENEWAL_WORK = 20


@lru_cache(maxsize=1024)
def renewal_after(day: int, day_of_month: int) -> int:
    """Return the first renewal after a date: on `day_of_month`, or on the last day of a shorter month."""
    month = month_start(day)
    renewal = _renewal_in(month, day_of_month)
    if renewal > day:
        return renewal
    return _renewal_in(month_start(month + LONGEST_MONTH), day_of_month)


@lru_cache(maxsize=1024)
def renewal_before(renewal: int, day_of_month: int) -> int:
    """Return the renewal that precedes another."""
    return _renewal_in(month_start(month_start(renewal) - 1), day_of_month)


@lru_cache(maxsize=1024)
def year_after(day: int) -> int:
    """Return the date twelve months later."""
    month = month_start(day)
    return _renewal_in(month_start(month + 12 * LONGEST_MONTH), day - month + 1)


def date_at(offsets: Offsets, now_ms: int) -> int:
    """Return the local date of an instant."""
    cell = now_ms // CELL_MS
    return EPOCH_DAY + (cell + offset_at(offsets, cell)) // CELLS_PER_DAY


def _renewal_in(month: int, day_of_month: int) -> int:
    last_day = month_start(month + LONGEST_MONTH) - 1
    return min(month + day_of_month - 1, last_day)


def month_start(day: int) -> int:
    """Return the first date of a date's calendar month."""
    return EPOCH_DAY + first_of_month(day - EPOCH_DAY)


def renewed(tables: Tables, context: ApplyContext, plan: MonthlyPlan) -> MonthlyPlan:
    """Return a due plan as it is after its renewal. Months that were missed are skipped."""
    context.work += RENEWAL_WORK
    now_cell = context.now_ms // CELL_MS
    offsets = westernmost_zone(tables, context) or ((0, plan.utc_offset),)
    today = date_at(offsets, context.now_ms)
    renews_on = renewal_after(max(today, plan.renews_on), plan.day_of_month)
    # Where the clocks go back across midnight, tomorrow may already have begun once.
    renews_ms = max(day_start(offsets, renews_on), now_cell + 1) * CELL_MS
    return replace(
        plan,
        renews_on=renews_on,
        renews_ms=renews_ms,
        paused=False,
        resumed=False,
        pending=False,
        unannounced=plan.amount,
    )


def unpaused(tables: Tables, plan: MonthlyPlan) -> MonthlyPlan:
    """Return the plan without its pause, if it has one. Its renewal is then due at once."""
    if not plan.paused:
        return plan
    return replace(plan, paused=False, resumed=tables.version >= gates.RESUMED_PLAN_KEEPS_PAST_MONTHS)


def resume_plans(tables: Tables, user_id: str) -> None:
    """End the pause of a user's plans."""
    for unit in UNITS if tables.passes.accounts else ():
        account = tables.passes.accounts.get(AccountKey(user_id, "", unit))
        if account is not None and account.plan is not None:
            tables.passes.put_account(replace(account, plan=unpaused(tables, account.plan)))


def westernmost_zone(tables: Tables, context: ApplyContext) -> Offsets:
    """Return the offsets of the time zone in which a date ends last, because passes are valid in every space."""
    context.work += len(tables.zone_data) + len(tables.spaces.by_id) // 8
    cell = context.now_ms // CELL_MS
    in_use = {space.timezone for space in tables.spaces.by_id.values()}
    zones = (tables.zone_data[name][-1].offsets for name in sorted(tables.zone_data) if name in in_use)
    return min(zones, key=lambda offsets: offset_at(offsets, cell), default=())


def current_lot(plan: MonthlyPlan) -> Lot:
    """Return the passes of the month that ends at the plan's next renewal, as an any-date plan grants them."""
    return Lot(plan.amount, plan.renews_on - 1, plan.renews_ms)


def current_month(plan: MonthlyPlan, first_day: int) -> PlanMonth:
    """Return the month that lasts from `first_day` until the plan's next renewal."""
    last_day = plan.renews_on - 1
    if not plan.own_month:
        return PlanMonth(first_day, last_day, current_lot(plan))
    lot = Lot(plan.amount, expires_ms=plan.renews_ms, valid_until=last_day, valid_from=first_day)
    return PlanMonth(first_day, last_day, lot)
