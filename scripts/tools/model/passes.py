"""Checks the invariants of prepaid passes in any state, sharing no arithmetic with the state machine."""

from collections import Counter

from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, AccountKey, Paid, Payment
from deskraft.statemachine.state import State


def violations(state: State) -> list[str]:
    """Return the violations of the pass accounting invariants.

    granted + corrected = spent + expired + balance; no amount is negative; and the spent amount equals the bookings' payments.
    """
    passes, found = state.passes, []
    former = {account.number: key for key, account in passes.accounts.items() if account.former_group}
    held: Counter[AccountKey] = Counter()
    drawn: Counter[tuple[AccountKey, int]] = Counter()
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
        if any(
            0 < paid.lot.valid_until < paid.day or paid.day < paid.lot.valid_from for paid in payment.paid
        ):
            found.append(f"{booking_id} has paid with a pass that is not valid on that date")
        for paid in payment.paid:
            desk_day = payment.user_id, paid.space_id, paid.day
            is_first = paid.key.unit != "day" or desk_day not in days
            if paid.key.unit == "day" and _is_second_charge(days.setdefault(desk_day, paid), paid):
                found.append(f"{booking_id} pays again for a desk day")
            key = former.get(paid.account_number, paid.key)
            account = passes.accounts.get(key)
            if is_first and account is not None and account.number == paid.account_number:
                held[key] += paid.lot.amount
                drawn[key, paid.day] += paid.lot.amount if paid.lot.drawn else 0
    # Archiving a booking or erasing its user deletes its payment, so totals match exactly only if neither has happened.
    has_all = not state.archive.mark.rows and all(user.login_key for user in state.accounts.users.values())
    for key, account in passes.accounts.items():
        balance = sum(lot.amount for lot in account.lots)
        if account.granted + account.corrected != account.spent + account.expired + balance:
            found.append(f"the passes of {key} do not add up")
        if min(account.spent, account.expired, *(lot.amount for lot in account.lots)) < 0:
            found.append(f"the passes of {key} are negative")
        if account.former_group and (account.lots or account.plan):
            found.append(f"{key} belongs to a deleted group, and has passes or a plan")
        # A deleted group's account gets back only what it still owes.
        is_exact = has_all and not account.former_group
        if account.spent < held[key] or (is_exact and account.spent != held[key]):
            found.append(f"{key} has spent {account.spent}, and bookings hold {held[key]}")
        if any(lot.drawn for lot in account.lots):
            found.append(f"{key} can spend passes that were drawn ahead")
        if has_all and not all(0 < advance.amount <= drawn[key, advance.day] for advance in account.advances):
            found.append(f"{key} has an advance that no booking has drawn")
    return found


def _is_second_charge(first: Paid, other: Paid) -> bool:
    """Return whether two passes for one desk day are two charges. They are none if neither belongs to an account."""
    return first != other and {first.account_number, other.account_number} != {PAID_ELSEWHERE}


def _is_paid(payment: Payment) -> bool:
    """Return whether the payment covers each desk day exactly once, and all minutes of each hourly unit."""
    days = {(due.space_id, due.day) for due in payment.dues + payment.approved_dues if due.unit == "day"}
    paid_days = sorted((paid.space_id, paid.day) for paid in payment.paid if paid.key.unit == "day")
    return paid_days == sorted(days) and all(
        _are_minutes_paid(payment, unit) for unit in ("room_hour", "desk_hour")
    )


def _are_minutes_paid(payment: Payment, unit: str) -> bool:
    """With a pending change, the amount must cover either the old or the new booking, and must not exceed the sum of both."""
    minutes = []
    for dues in payment.dues, payment.approved_dues:
        cells = {
            (due.space_id, cell)
            for due in dues
            if due.unit == unit
            for cell in range(due.start_cell, due.end_cell)
        }
        minutes.append(5 * len(cells))
    is_limited = any(paid.lot.valid_until for paid in payment.paid)
    paid_minutes = sum(paid.lot.amount for paid in payment.paid if paid.key.unit == unit)
    return max(minutes) <= paid_minutes <= (sum if is_limited else max)(minutes)
