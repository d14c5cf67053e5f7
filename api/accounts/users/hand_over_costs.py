"""Previews who will pay for the bookings of a hand-over, by running the rules in a trial transaction."""

from collections import ChainMap, Counter
from copy import copy
from typing import cast

from msgspec.structs import replace

from deskraft.api.core.transport.pacing import paced
from deskraft.statemachine.accounts.transfers import pricing, rules
from deskraft.statemachine.accounts.users.model import AccountStatus
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes import refunds
from deskraft.statemachine.booking.passes.debts import debts_of
from deskraft.statemachine.booking.passes.model import AccountKey, Paid, Payment
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import UNITS, Unit, in_units, is_per_date
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.state import State
from deskraft.wire.accounts import HandOverCostView


async def costs_of(
    state: State,
    bookings: list[Booking],
    giver_id: str,
    receiver_id: str,
    now_ms: int,
    *,
    meetings_only: bool,
) -> list[HandOverCostView]:
    """Return what these bookings of the giver will cost in each unit, without the payments that stay."""
    trial = Transaction(state, ApplyContext(0, now_ms))
    refunded = await _refund(trial, bookings)
    if not meetings_only:
        trial.tables = _with_groups_moved(state, giver_id, receiver_id)
        rules.move_passes(trial, giver_id, giver_id, receiver_id)
    owed_before = {unit: _not_covered(trial, receiver_id, unit) for unit in UNITS}
    trial.lines.clear()
    by_giver: Counter[Unit] = Counter()
    async for booking, payment in paced(refunded, 1):
        for paid in pricing.pay(trial, replace(booking, id="", user_id=receiver_id), payment):
            by_giver[paid.key.unit] += paid.lot.amount
    costs = []
    for unit in UNITS:
        if total := -trial.total(unit, "spent"):
            not_covered = _not_covered(trial, receiver_id, unit) - owed_before[unit]
            amounts = total - by_giver[unit] - not_covered, by_giver[unit], not_covered
            costs.append(HandOverCostView(unit, *(in_units(unit, amount) for amount in amounts)))
    return costs


async def _refund(trial: Transaction, bookings: list[Booking]) -> list[tuple[Booking, Payment]]:
    """Refund the bookings that will be priced again, and return each with the giver's payment."""
    tables = trial.tables
    refunded = []
    desk_days: set[Paid] = set()  # Bookings on one date share a desk day, which is refunded once.
    async for booking in paced(bookings, 1):
        if (stored := tables.passes.payments.get(booking.id)) is not None:
            if rules.stays_with_booking(tables, stored):
                continue
            payment = trial.payment(booking.id)
            trial.payments[booking.id] = replace(payment, paid=())
            refunds.refund(trial, payment, [paid for paid in payment.paid if paid not in desk_days], "staff")
            desk_days.update(paid for paid in payment.paid if is_per_date(paid.key.unit))
        refunded.append((booking, pricing.givers_payment(tables, booking)))
    return refunded


def _with_groups_moved(state: State, giver_id: str, receiver_id: str) -> State:
    """Return a view of the state in which the receiver has the giver's groups. It shares all other tables."""
    accounts = state.accounts
    groups = {giver_id: (), receiver_id: rules.joined_groups(state, giver_id, receiver_id)}
    statuses = {
        user_id: replace(accounts.statuses.get(user_id) or AccountStatus(user_id), groups=group_ids)
        for user_id, group_ids in groups.items()
    }
    view = copy(state)
    view.accounts = copy(accounts)
    view.accounts.statuses = cast("dict[str, AccountStatus]", ChainMap(statuses, accounts.statuses))
    return view


def _not_covered(trial: Transaction, user_id: str, unit: Unit) -> int:
    return debts_of(trial.tables, trial.open(AccountKey(user_id, "", unit))).not_covered.total()
