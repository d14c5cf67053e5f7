"""Says what a holder owes: the advances that no month of a plan pays, and that no refund will remove.

Passes, Month's end, the previews and a booking's terms all ask here.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import NamedTuple

from deskraft.statemachine.accounts.departures.dates import is_day_used, is_held, stays_charged
from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.passes import advances, plans
from deskraft.statemachine.booking.passes.model import AccountKey, Paid, PassAccount
from deskraft.statemachine.booking.passes.units import UNITS, is_per_date
from deskraft.statemachine.booking.repricing.rules import falls_to_receiver, is_waived
from deskraft.statemachine.booking.repricing.start_order import EVERYBODY
from deskraft.statemachine.store.tables import Tables


class Debts(NamedTuple):
    """An account's advances by date.

    `drawn_ahead` is what the plan will pay as it renews, or what a flat rate or a last day will refund.
    Once a leaver is blocked, their later desks are in neither field of their own account.
    """

    drawn_ahead: Counter[int]
    not_covered: Counter[int]


class _Draw(NamedTuple):
    """Passes that a booking has drawn ahead, with their position in its payment."""

    booking_id: str
    position: int
    paid: Paid


def debts_of(tables: Tables, account: PassAccount, member_id: str = "") -> Debts:
    """Return what will become of an account's advances.

    With `member_id`, only that member's coming refunds count. A member's balance asks so, because its cost
    must not depend on what colleagues have booked.
    """
    advanced = Counter({advance.day: advance.amount for advance in account.advances})
    debts = _split(tables, account, advanced)
    if not debts.not_covered:
        return debts
    refunds = _coming_refunds(tables, account, member_id) & advanced
    promised, not_covered = _split(tables, account, advanced - refunds)
    return Debts(promised + refunds, not_covered)


def is_covered(tables: Tables, account: PassAccount, day: int) -> bool:
    """Return whether nothing is owed for a date, flat rates aside. This reads only the date's month."""
    month = advances.between(account, day - plans.LONGEST_MONTH, day)
    advanced = Counter({advance.day: advance.amount for advance in month})
    return day not in _split(tables, account, advanced).not_covered


def _split(tables: Tables, account: PassAccount, advanced: Counter[int]) -> Debts:
    promised = _promised(tables, account, advanced)
    unpaid = advanced - promised
    freed = Counter({day: unpaid[day] for day in unpaid if _will_be_freed(tables, account.key, day)})
    if freed:
        freed &= advanced - _by_date(_used(tables, account))
    has_left = account.key.user_id in tables.departures.holding
    return Debts(promised if has_left else promised + freed, unpaid - freed)


def _promised(tables: Tables, account: PassAccount, advanced: Counter[int]) -> Counter[int]:
    """Return what the plan will pay until its holder's last day, each month's earliest dates first."""
    promised: Counter[int] = Counter()
    plan = advances.running_plan(tables, account)
    if plan is None:
        return promised
    used: Counter[int] = Counter()
    for day in sorted(day for day in advanced if day >= plan.renews_on):
        next_renewal = plans.renewal_after(day, plan.day_of_month)
        first_day = max(plan.renews_on, plans.renewal_before(next_renewal, plan.day_of_month))
        if tables.departures.is_gone_on(account.key.user_id, first_day):
            break
        promised[day] = min(advanced[day], plan.amount - used[first_day])
        used[first_day] += promised[day]
    return promised


def _will_be_freed(tables: Tables, key: AccountKey, day: int) -> bool:
    """Return whether an advance is for a desk after its holder's last day, and so will be refunded."""
    return (
        UNITS[key.unit].seat_kind == "desk"
        and tables.departures.is_gone_on(key.user_id, day)
        and tables.departures.by_user[key.user_id].stage != "desks-freed"
    )


def _coming_refunds(tables: Tables, account: PassAccount, member_id: str) -> Counter[int]:
    """Return, by date, what bookings have drawn on the account that will be refunded."""
    held = () if member_id else _held(tables, account)
    return _by_date(chain(_waived(tables, account, member_id), held))


def _by_date(draws: Iterable[_Draw]) -> Counter[int]:
    charges: dict[object, Paid] = {}
    for booking_id, position, paid in draws:
        # Several bookings may share the line of a desk day.
        charges[paid.line if is_per_date(paid.key.unit) else (booking_id, position)] = paid
    amounts: Counter[int] = Counter()
    for paid in charges.values():
        amounts[paid.day] += paid.lot.amount
    return amounts


def _waived(tables: Tables, account: PassAccount, member_id: str) -> Iterator[_Draw]:
    """Yield the draws on the account that their booking's start will refund."""
    if account.key.group_id and tables.rounds.is_running(EVERYBODY, ""):
        return  # Thousands of bookings may be waiting, and that round refunds them within seconds.
    passes, user_id = tables.passes, account.key.user_id or member_id
    is_leaving = tables.departures.last_day_of(account.key.user_id)  # Receivers may then take debts over.
    candidates = passes.payments_of.get(user_id, {}) if user_id and not is_leaving else passes.payments
    verdicts: dict[tuple[str, str, str], bool] = {}
    for booking_id in tables.price_marks.to_reprice.keys() & candidates.keys():
        booking = tables.bookings.by_id[booking_id]
        is_holder = booking.user_id in tables.assignments.by_user  # A fixed desk's price depends on the time.
        seat = booking.user_id, booking.space_id, booking.id if is_holder else booking.seat_id
        for draw in _draws(tables, account, booking_id) if booking.status in LIVE else ():
            if seat not in verdicts:
                verdicts[seat] = is_waived(tables, booking)
            if verdicts[seat] or falls_to_receiver(tables, booking, draw.paid):
                yield draw


def _held(tables: Tables, account: PassAccount) -> Iterator[_Draw]:
    """Yield the draws on a group's account for blocked leavers' later desks, which will be freed."""
    for user_id in tables.departures.holding if account.key.group_id else ():
        for booking_id in tables.passes.payments_of.get(user_id, ()):
            for draw in _draws(tables, account, booking_id):
                paid = draw.paid
                is_shared = is_per_date(paid.key.unit) and is_day_used(
                    tables, user_id, paid.space_id, paid.day
                )
                if is_held(tables, tables.bookings.by_id[booking_id]) and not is_shared:
                    yield draw


def _used(tables: Tables, account: PassAccount) -> Iterator[_Draw]:
    """Yield the draws on a leaver's own account that stay, because the leaver checked in."""
    for booking_id in tables.passes.payments_of.get(account.key.user_id, ()):
        for draw in _draws(tables, account, booking_id):
            if stays_charged(tables, tables.bookings.by_id[booking_id]):
                yield draw


def _draws(tables: Tables, account: PassAccount, booking_id: str) -> Iterator[_Draw]:
    for position, paid in enumerate(tables.passes.payments[booking_id].paid):
        if paid.lot.drawn and paid.account_number == account.number:
            yield _Draw(booking_id, position, paid)
