"""The arithmetic of advances: passes that bookings have drawn from a plan's month before that month began.

An account lists its advances by booked date, so they count against whichever plan runs on that date. A month pays for its
advances when it begins (`Transaction.begin_month`). An advance that no month has paid or will pay
is *not covered* (`debts.py`).
"""

from bisect import bisect_left
from operator import attrgetter

from msgspec.structs import replace

from deskraft.statemachine.accounts.addresses import has_left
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
