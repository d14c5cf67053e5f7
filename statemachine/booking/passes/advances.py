"""The arithmetic of advances: passes that bookings have drawn from a plan's month before that month began.

An account lists its advances by booked date, so they count against whichever plan runs on that date. A month pays for its
advances when it begins (`Transaction.begin_month`). An advance that no month has paid or will pay is *not covered*.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from operator import attrgetter

from msgspec.structs import replace

from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.booking.passes import plans
from deskraft.statemachine.booking.passes.model import Advance, MonthlyPlan, PassAccount
from deskraft.statemachine.store.tables import Tables


def _position(account: PassAccount, day: int) -> int:
    return bisect_left(account.advances, day, key=attrgetter("day"))


def between(account: PassAccount, first_day: int, last_day: int) -> tuple[Advance, ...]:
    """Return the advances for these dates, earliest first."""
    return account.advances[_position(account, first_day) : _position(account, last_day + 1)]


def total(account: PassAccount, first_day: int, last_day: int) -> int:
    """Return the amount that is advanced for these dates."""
    return sum(advance.amount for advance in between(account, first_day, last_day))


def with_advance(account: PassAccount, advance: Advance) -> PassAccount:
    """Return the account with this advance in place of its date's. An amount of 0 removes the date."""
    earlier = account.advances[: _position(account, advance.day)]
    later = account.advances[_position(account, advance.day + 1) :]
    return replace(account, advances=(*earlier, advance, *later) if advance.amount else earlier + later)


def running_plan(tables: Tables, account: PassAccount) -> MonthlyPlan | None:
    """Return the account's plan, unless it will not renew because its holder is blocked."""
    return None if has_left(tables, account.key.user_id) else account.plan


def promised(tables: Tables, account: PassAccount) -> dict[int, int]:
    """Return, by date, the advances that the plan will pay as it renews. Each month pays for its earliest dates first."""
    plan = running_plan(tables, account)
    if plan is None:
        return {}
    amounts = {}
    used: Counter[int] = Counter()
    for advance in account.advances[_position(account, plan.renews_on) :]:
        month = plans.renewal_after(advance.day, plan.day_of_month)
        amounts[advance.day] = min(advance.amount, plan.amount - used[month])
        used[month] += amounts[advance.day]
    return amounts


def not_covered(tables: Tables, account: PassAccount) -> dict[int, int]:
    """Return, by date, the advances that no month of a plan pays."""
    amounts = Counter({advance.day: advance.amount for advance in account.advances})
    return amounts - Counter(promised(tables, account))


def is_covered(tables: Tables, account: PassAccount, day: int) -> bool:
    """Return whether `not_covered` has nothing for a date. This reads only the date's month."""
    month = between(account, day - plans.LONGEST_MONTH, day)
    return day not in not_covered(tables, replace(account, advances=month))
