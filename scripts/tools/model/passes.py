"""What must hold of passes in any state. It shares no arithmetic with the rules."""

from __future__ import annotations

from collections import Counter

from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.passes.model import AccountKey, Paid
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
            and all(due.start_cell * 300_000 > booking.cancelled_at_ms for due in payment.dues)
        ):
            found.append(f"passes are held for {booking_id}, which is no booking or was cancelled in time")
        dues = *payment.dues, *payment.approved_dues
        minutes = max((5 * (due.end_cell - due.start_cell) for due in dues if not due.day), default=0)
        if {due.day for due in dues if due.day} != {paid.day for paid in payment.paid if paid.day} or (
            minutes != sum(paid.lot.amount for paid in payment.paid if not paid.day)
        ):
            found.append(f"{booking_id} has not paid what it owes")
        for paid in payment.paid:
            is_first = not paid.day or (payment.user_id, paid.space_id, paid.day) not in days
            days[payment.user_id, paid.space_id, paid.day] = paid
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
