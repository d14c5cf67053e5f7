"""Keeps members from deleting their own accounts while Month's end may still need their names."""

from collections import Counter
from datetime import date, timedelta

from deskraft.api.booking.passes.amounts import today_of
from deskraft.api.booking.reports.fees_tally import FeesTally
from deskraft.api.booking.reports.sales_tally import SalesTally
from deskraft.api.booking.reports.utilisation import span_of
from deskraft.api.core.problems import KINDS, ApiError
from deskraft.api.core.views.last_days import as_known_to
from deskraft.statemachine.booking.passes.plans import LONGEST_MONTH
from deskraft.statemachine.booking.passes.tariff import is_required_somewhere
from deskraft.statemachine.booking.past.model import NO_PRICING
from deskraft.statemachine.booking.past.store import pricing_of
from deskraft.statemachine.booking.policies import is_administrator
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State


async def refuse_open_invoice(state: State, user_id: str, now_ms: int) -> None:
    """Raise `ApiError` if passes are required, and this or last month has something to invoice the member."""
    spaces = [space for space in state.spaces.by_id.values() if _sells_passes(state, space, user_id)]
    if not spaces or is_administrator(state, user_id):
        return
    state = as_known_to(state, user_id)
    month_start = today_of(state, now_ms).replace(day=1)
    first = (month_start - timedelta(days=1)).replace(day=1)
    last = (month_start + timedelta(days=LONGEST_MONTH)).replace(day=1) - timedelta(days=1)
    fees = FeesTally(state, [span_of(space, first, last) for space in spaces], user_id)
    await fees.count()
    if user_id not in fees.payer_ids and not await _has_sales(state, user_id, first, last):
        return
    contact = "; ".join(dict.fromkeys(space.contact for space in spaces if space.contact))
    if not contact:
        raise ApiError("invoice-open")
    detail = f"{KINDS['invoice-open'].detail} Front desk: {contact}"
    raise ApiError("invoice-open", detail, extra_fields={"contact": contact})


def _sells_passes(state: State, space: Space, user_id: str) -> bool:
    is_priced = pricing_of(state.spaces.rules.get(space.id)) != NO_PRICING
    return is_priced or is_required_somewhere(state, user_id, space.id)


async def _has_sales(state: State, user_id: str, first: date, last: date) -> bool:
    """Return whether the member was sold anything that no correction took back. Imports were paid before."""
    tally = SalesTally(state, user_id)
    await tally.count(first, last)
    sold: Counter[str] = Counter()
    for sales in tally.by_buyer.values():
        for sale in sales:
            if sale.kind != "imported":
                sold[sale.unit] += sale.amount
    return bool(+sold)
