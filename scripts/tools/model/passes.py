"""What must hold of passes in any state. It shares no arithmetic with the rules."""

from __future__ import annotations

from collections import Counter

from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.passes.model import AccountKey, Paid, Payment
from deskraft.statemachine.state import State


def violations(state: State) -> list[str]:
    """granted + corrected = spent + expired + balance, nothing is negative, and what was spent is what bookings hold."""
    passes, found = state.passes, []
    held: Counter[AccountKey] = Counter()
    days: dict[tuple[str, str, int], Paid] = {}
    for booking_id, payment in passes.payments.items():
        booking = state.bookings.by_id.get(booking_id)
        if booking is None or (
            booking.status not in (*LIVE, "released")
            and not payment.forfeited
            and all(due.start_cell * 300_000 > booking.cancelled_at_ms for due in payment.dues)
        ):
            found.append(f"passes are held for {booking_id}, which is no booking or was cancelled in time")
        if not _is_paid(payment):
            found.append(f"{booking_id} has not paid what it owes")
        if any(0 < paid.lot.valid_until < paid.day for paid in payment.paid):
            found.append(f"{booking_id} has paid with a pass that is not valid on that date")
        for paid in payment.paid:
            is_first = paid.key.unit != "day" or (payment.user_id, paid.space_id, paid.day) not in days
            if (
                paid.key.unit == "day"
                and days.setdefault((payment.user_id, paid.space_id, paid.day), paid) != paid
            ):
                found.append(f"{booking_id} pays again for a desk day")
            account = passes.accounts.get(paid.key)
            if is_first and account is not None and account.number == paid.account_number:
                held[paid.key] += paid.lot.amount
    # Archived and erased bookings take their payments with them.
    has_all = not state.archive.mark.rows and all(user.login_key for user in state.accounts.users.values())
    for key, account in passes.accounts.items():
        balance = sum(lot.amount for lot in account.lots)
        if account.granted + account.corrected != account.spent + account.expired + balance:
            found.append(f"the passes of {key} do not add up")
        if min(account.spent, account.expired, *(lot.amount for lot in account.lots)) < 0:
            found.append(f"the passes of {key} are negative")
        if account.spent < held[key] or (has_all and account.spent != held[key]):
            found.append(f"{key} has spent {account.spent}, and bookings hold {held[key]}")
    return found


def _is_paid(payment: Payment) -> bool:
    """Every desk date once, and a room's minutes. A pending change holds enough for either place, and no more than for both."""
    places = payment.dues, payment.approved_dues
    days = {(due.space_id, due.day) for dues in places for due in dues if due.unit == "day"}
    minutes = [
        5
        * len(
            {
                (due.space_id, cell)
                for due in dues
                if due.unit != "day"
                for cell in range(due.start_cell, due.end_cell)
            }
        )
        for dues in places
    ]
    is_limited = any(paid.lot.valid_until for paid in payment.paid)
    paid_days = sorted((paid.space_id, paid.day) for paid in payment.paid if paid.key.unit == "day")
    paid_minutes = sum(paid.lot.amount for paid in payment.paid if paid.key.unit != "day")
    return paid_days == sorted(days) and max(minutes) <= paid_minutes <= (sum if is_limited else max)(minutes)
