"""Pass charging in rules versions 3 and 4. It is frozen, so that old logs replay unchanged; `bills.py` and `settlement.py` have the current rules."""

from collections.abc import Iterator

from msgspec.structs import replace

from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.lost_time import Ranges
from deskraft.statemachine.booking.passes import prices
from deskraft.statemachine.booking.passes.dues import Dues, outside, within
from deskraft.statemachine.booking.passes.model import Due, Paid, PassAccount, Payment
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.booking.passes.transaction import Shortfall, Transaction
from deskraft.statemachine.booking.passes.units import Unit
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables


def without_past_loss(dues: Dues, lost: Ranges, now_cell: int) -> Dues:
    """Return a move's dues without the lost time before `now_cell`. Version 4 cuts that time out of desk days too."""
    for start, end in lost:
        dues = outside(dues, start, min(end, now_cell))
    return dues


def price_of_change(tables: Tables, tariff: Tariff, before: Booking, want: BookSeat, now_ms: int) -> Dues:
    """Return the dues of a booking after a move. A running booking still owes the time that has elapsed."""
    unit, payment = tariff.unit_of(want.seat_id), tables.passes.payments.get(before.id)
    dues = () if payment is None else payment.dues
    for booking, booking_dues in (
        (before, dues),
        (approved_booking(tables, before), prices.approved_dues(tables, before)),
    ):
        if booking is not None and policies.covers(booking, want) and tariff.unit_of(booking.seat_id) == unit:
            return within(booking_dues, *policies.range_of(want))
    elapsed_dues = within(dues, 0, -(-now_ms // CELL_MS))
    return tuple(dict.fromkeys((*prices.price(tables, unit, want), *elapsed_dues)))


def charge_booking(
    tables: Tables, context: ApplyContext, booking: Booking, dues: Dues, approved: Dues = ()
) -> None:
    """Charge or refund passes so that the booking's payment matches these dues."""
    payment = tables.passes.payments.get(booking.id)
    if dues or payment is not None:
        transaction = Transaction(tables, context)
        # Take the user from the payment, because an erasure anonymises the booking first.
        user_id = booking.user_id if payment is None else payment.user_id
        shortfall = charge_dues(transaction, booking.id, user_id, dues, approved)
        assert shortfall is None, "`decide` has seen that it can be paid for"
        transaction.commit()


def charge_change(
    tables: Tables, context: ApplyContext, before: Booking, want: BookSeat | int | None, *, waits: bool
) -> None:
    """Settle the passes for a booking that is about to change.

    `want` is the new seat and time, an earlier end cell, or None to revert to the approved seat and time.
    """
    approved = prices.approved_dues(tables, before)
    if isinstance(want, BookSeat):
        tariff = Tariff(tables, before.user_id, want.space_id)
        dues = price_of_change(tables, tariff, before, want, context.now_ms)
    else:
        payment = tables.passes.payments.get(before.id)
        dues = approved if want is None or payment is None else within(payment.dues, 0, want)
    charge_booking(tables, context, before, dues, approved if waits else ())


def charge_ended(tables: Tables, context: ApplyContext, before: Booking, ended: Booking) -> None:
    """Settle the passes for a cancelled, released or declined booking.

    A no-show pays for all approved time. A booking cancelled after partial use pays through its current slot. The rest is refunded.
    """
    owed = prices.approved_dues(tables, before)
    if ended.status != "released":
        approved = approved_booking(tables, before)
        start_cell = before.start_cell if approved is None else approved.start_cell
        slot_cells = tables.spaces.by_id[before.space_id].slot_cells
        slots = -(-(context.now_ms - start_cell * CELL_MS) // (slot_cells * CELL_MS))
        was_used = used_cells(ended) > 0 or start_cell != before.start_cell
        owed = within(owed, 0, start_cell + slots * slot_cells) if was_used else ()
    charge_booking(tables, context, before, owed)


def charge_dues(
    transaction: Transaction,
    booking_id: str,
    user_id: str,
    dues: tuple[Due, ...],
    approved_dues: tuple[Due, ...] = (),
) -> Shortfall | None:
    """Charge or refund the difference between the booking's payment and these dues. On a shortfall, charge nothing and return it.

    A desk day that the booking gives up pays for a day that it gains, even if that pass has since expired.
    """
    before = transaction.tables.passes.payments.get(booking_id)
    previously_paid = () if before is None else before.paid
    all_dues = (*dues, *approved_dues)
    days = dict.fromkeys((due.space_id, due.day) for due in all_dues if due.unit == "day")
    paid = [part for part in previously_paid if (part.space_id, part.day) in days]
    spare = [
        part
        for part in previously_paid
        if part.day and part not in paid and len(_sharing(transaction, user_id, part.space_id, part.day)) == 1
    ]
    unpaid = []
    for space_id, day in days:
        if any((part.space_id, part.day) == (space_id, day) for part in paid):
            continue
        shared = next(iter(_sharing(transaction, user_id, space_id, day).values()), None)
        if (shared := shared or transaction.new_days.get((user_id, space_id, day))) is not None:
            paid.append(shared)
        elif spare:
            paid.append(replace(spare.pop(0), space_id=space_id, day=day))
        else:
            unpaid.append((space_id, day))
    hours = [part for part in previously_paid if not part.day]
    rooms = [due for due in all_dues if due.unit == "room_hour"]
    minutes = max((due.end_cell - due.start_cell for due in rooms), default=0) * CELL_MINUTES
    more = minutes - sum(part.lot.amount for part in hours)
    needs: dict[Unit, int] = {"day": len(unpaid), "room_hour": more}
    usable = {unit: transaction.usable(user_id, unit) for unit, needed in needs.items() if needed > 0}
    for unit, accounts in usable.items():
        if (available := sum(account.balance for account in accounts)) < needs[unit]:
            return Shortfall(unit, needs[unit], available)
    # Once a user's erasure has begun, new ledger lines must not identify that user.
    named = transaction.tables.accounts.users[user_id].login_key
    facts = {"user_id": user_id, "booking_id": booking_id} if named else {}
    for space_id, day in unpaid:
        paid += _spend(transaction, usable["day"], 1, space_id, day, facts)
        transaction.new_days[user_id, space_id, day] = paid[-1]
    if more > 0:
        hours += _spend(transaction, usable["room_hour"], more, rooms[0].space_id, 0, facts)
    spare += _split_off(hours, -more)
    for unused in spare:
        _refund(transaction, unused, facts)
    transaction.payments[booking_id] = Payment(booking_id, user_id, dues, approved_dues, (*paid, *hours))
    return None


def _sharing(transaction: Transaction, user_id: str, space_id: str, day: int) -> dict[str, Paid]:
    return transaction.tables.passes.paid_days.get((user_id, space_id, day), {})


def _spend(
    transaction: Transaction,
    accounts: list[PassAccount],
    amount: int,
    space_id: str,
    day: int,
    facts: dict[str, str],
) -> Iterator[Paid]:
    """Spend `amount` from the lots that expire first, preferring the user's own on a tie. Update `accounts` in place."""
    while amount:
        _, at = min(
            (candidate.lots[0].expires_ms, at) for at, candidate in enumerate(accounts) if candidate.lots
        )
        account = accounts[at]
        lot = replace(account.lots[0], amount=min(amount, account.lots[0].amount))
        accounts[at] = transaction.take(account, lot, "spent", space_id=space_id, day=day, **facts)
        amount -= lot.amount
        yield Paid(account.key, account.number, lot, space_id, day)


def _refund(transaction: Transaction, paid: Paid, facts: dict[str, str]) -> None:
    account = transaction.account(paid.key)
    # Skip the refund if the account's holder was deleted.
    if account is not None and account.number == paid.account_number:
        transaction.add(account, paid.lot, "refunded", space_id=paid.space_id, day=paid.day, **facts)
        transaction.account(paid.key)  # Reading the account expires a refunded pass that is past its expiry.


def _split_off(paid: list[Paid], amount: int) -> Iterator[Paid]:
    """Remove `amount` from the most recent entries of `paid`, and yield the removed parts."""
    while amount > 0:
        last = paid.pop()
        if last.lot.amount > amount:
            paid.append(replace(last, lot=replace(last.lot, amount=last.lot.amount - amount)))
        yield replace(last, lot=replace(last.lot, amount=min(amount, last.lot.amount)))
        amount -= last.lot.amount
