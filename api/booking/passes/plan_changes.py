"""What staff read before and after they sell, change or stop a monthly plan."""

from collections import Counter
from collections.abc import Iterator
from datetime import date
from heapq import nsmallest

from msgspec.structs import replace

from deskraft.api.auth.rights import acts_for_in
from deskraft.api.booking.passes.amounts import month_after
from deskraft.api.core.problems import body_error
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.views.people import person_view
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.passes import advances, plans
from deskraft.statemachine.booking.passes.debts import debts_of
from deskraft.statemachine.booking.passes.model import (
    LAST_DATE,
    AccountKey,
    LedgerLine,
    PassAccount,
    PassCommand,
    StartPlan,
)
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import UNITS, in_units
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.state import State
from deskraft.wire.passes import DrawnBookingView, PlanChangeView
from deskraft.wire.spaces import PolicyWarningView

_LISTED = 200


def _current(state: State, key: AccountKey, now_ms: int) -> PassAccount:
    return Transaction(state, ApplyContext(0, now_ms)).open(key)


async def preview_change(
    state: State, reader: User, key: AccountKey, amount: int, now_ms: int
) -> PlanChangeView:
    """Return the bookings that have drawn on a plan's later months, and what a plan of `amount` would not
    cover of them.

    Bookings that the reader may not see are only counted.
    """
    account = _current(state, key, now_ms)
    plan = account.plan
    if plan is None or not advances.between(account, plan.renews_on, LAST_DATE):
        return PlanChangeView(items=[], count=0, not_covered=0, unit=key.unit)
    debts = debts_of(state, replace(account, plan=replace(plan, amount=amount)))
    not_covered = sum(debt for day, debt in debts.not_covered.items() if day >= plan.renews_on)
    drawn: Counter[tuple[int, str, str, str]] = Counter()
    # Former members of a group, and the receiver of a hand-over, can hold such bookings too.
    async for payment in paced(list(state.passes.payments.values())):
        for paid in payment.paid:
            if paid.lot.drawn and paid.account_number == account.number and paid.day >= plan.renews_on:
                drawn[paid.day, payment.booking_id, payment.user_id, paid.space_id] += paid.lot.amount
    items = []
    visible = (
        (day, booking_id, user_id, space_id, total)
        for (day, booking_id, user_id, space_id), total in drawn.items()
        if acts_for_in(state, reader, user_id, space_id)
    )
    for day, booking_id, user_id, space_id, total in nsmallest(_LISTED, visible):
        user = state.accounts.users.get(user_id)
        person = person_view(user) if user is not None and user.login_key else None
        local_date = date.fromordinal(day).isoformat()
        items.append(DrawnBookingView(booking_id, person, space_id, local_date, in_units(key.unit, total)))
    return PlanChangeView(items, len(drawn), in_units(key.unit, not_covered), key.unit)


def check_renewal_kept(state: State, key: AccountKey, renews_on: date, now_ms: int) -> None:
    """Raise `ApiError` if the holder's plan renews on another date, because a second plan would ignore `renews_on`."""
    plan = _current(state, key, now_ms).plan
    if plan is not None and plan.renews_on != renews_on.toordinal():
        message = (
            f"cannot move the running plan's renewal from {date.fromordinal(plan.renews_on)}: "
            "omit it, or stop that plan first"
        )
        raise body_error("/renews_on", message)


def plan_warnings(state: State, command: PassCommand, line: LedgerLine) -> Iterator[PolicyWarningView]:
    """Yield the warnings about plans after a command that has written this ledger line."""
    unit = line.key.unit
    if isinstance(command, StartPlan) and line.kind == "granted":
        today = plans.date_at(((0, command.utc_offset),), line.at_ms)
        last_day = date.fromordinal(line.valid_until or line.expires_on)
        if (month_after(date.fromordinal(today)) - last_day).days > 1:
            text = (
                f"The first period ends on {last_day}. It is shorter than a month, but has the full amount."
            )
            yield PolicyWarningView("short-first-period", text, "", unit=unit)
    amount = debts_of(state, _current(state, line.key, line.at_ms)).not_covered.total()
    if amount:
        text = (
            f"Booked {UNITS[unit].label}s that no plan covers: {in_units(unit, amount)}. "
            "The bookings stay, and will be invoiced as not covered. A pack pays for them only if they are cancelled and booked again."
        )
        yield PolicyWarningView("not-covered", text, "", unit=unit)
