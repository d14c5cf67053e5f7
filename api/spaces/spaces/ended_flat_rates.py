"""Tells an administrator what the bookings of a flat rate cost, now that their change has ended it."""

from collections import Counter
from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from deskraft.api.core.transport.pacing import paced
from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.passes import prices
from deskraft.statemachine.booking.passes.dues import Item, amounts
from deskraft.statemachine.booking.passes.units import UNITS, Unit, in_units, is_per_date
from deskraft.statemachine.booking.past.flat_rates import has_flat_rate, source_of
from deskraft.statemachine.booking.past.model import Terms
from deskraft.statemachine.booking.past.recording import terms_with
from deskraft.statemachine.booking.past.store import pricing_of
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State
from deskraft.wire.spaces import PolicyWarningView


class FlatRatesBefore:
    """The settings from before a change of these users. Without users, the change is one of a space."""

    def __init__(self, state: State, user_ids: Iterable[str] | None = None) -> None:
        self._rules = dict(state.spaces.rules)
        self._terms = (
            None if user_ids is None else {user_id: _terms_of(state, user_id) for user_id in user_ids}
        )
        self._last_line = state.passes.count

    async def warnings(self, state: State) -> list[PolicyWarningView]:
        """Return a warning for each space and unit in which free bookings have got a price."""
        space_ids = [
            space_id
            for space_id, rules in self._rules.items()
            if self._terms is not None or pricing_of(rules) != pricing_of(state.spaces.rules.get(space_id))
        ]
        user_ids = list(state.bookings.by_user if self._terms is None else self._terms) if space_ids else []
        totals: Counter[tuple[str, Unit]] = Counter()
        async for user_id in paced(user_ids, weight=lambda id_: 1 + len(state.bookings.by_user.get(id_, ()))):
            costs: Counter[Item] = Counter()
            for cost in self._new_costs(state, user_id, space_ids):
                costs.update(cost)
            for item, amount in costs.items():
                totals[item.space_id, item.unit] += 1 if is_per_date(item.unit) else amount
        return [_warning(space_id, unit, amount) for (space_id, unit), amount in totals.items()]

    def _new_costs(self, state: State, user_id: str, space_ids: list[str]) -> Iterator[dict[Item, int]]:
        """Yield the price of each coming booking that a flat rate made free, even if it is paid by now."""
        terms = _terms_of(state, user_id) if self._terms is None else self._terms[user_id]
        ended_in = {
            space_id
            for space_id in (space_ids if user_id in state.bookings.by_user else ())
            if source_of(terms, space_id, pricing_of(self._rules[space_id]))
            and not has_flat_rate(state, user_id, space_id)
        }
        for booking in map(
            state.bookings.by_id.__getitem__, state.bookings.by_user[user_id] if ended_in else ()
        ):
            is_coming = booking.status in LIVE and booking.start_cell * CELL_MS > state.now_ms
            payment = state.passes.payments.get(booking.id)
            was_paid = payment is not None and any(paid.line <= self._last_line for paid in payment.paid)
            if is_coming and booking.space_id in ended_in and not was_paid:
                yield amounts(prices.of_booking(state, booking))


def _terms_of(state: State, user_id: str) -> Terms:
    terms = terms_with(state, (), state.accounts.own_limits.get(user_id))
    return replace(terms, groups=state.accounts.groups_of(user_id))


def _warning(space_id: str, unit: Unit, stored_amount: int) -> PolicyWarningView:
    amount = in_units(unit, stored_amount)
    detail = (
        f"The end of the flat rate leaves {amount:g} {UNITS[unit].label}{'' if amount == 1 else 's'} to pay in "
        f"{space_id}. Passes pay for those bookings first, and what is unpaid at its start is not covered."
    )
    return PolicyWarningView("bookings-to-pay", detail, space_id, unit=unit, amount=amount)
