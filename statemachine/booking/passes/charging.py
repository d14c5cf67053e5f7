"""Charges passes for bookings.

`decision.py` first checks affordability with a `Payer`. A booking is then settled, in the same log entry,
whenever it is created (`placement.confirm`), changed (`relocation.relocate`), approved or ended
(`cancellation.end_booking`). `bills.py` computes what the booking owes, and `settlement.py` transfers the
passes.

A request is charged when it is made. A pending change is charged for both its approved and its requested dates, or for the
longer time in hours, so that neither approving nor declining it needs another pass.
"""

from collections.abc import Iterable, Sequence
from heapq import nsmallest

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking import cutoff, lost_time, policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.model import Attendance, Booking, BookSeat
from deskraft.statemachine.booking.passes import bills, charge_replay, plans, prices
from deskraft.statemachine.booking.passes.dues import Dues, amounts, difference, union, within
from deskraft.statemachine.booking.passes.model import (
    ELSEWHERE_EXPIRY,
    PAID_ELSEWHERE,
    AccountKey,
    Cause,
    Lot,
    Paid,
    Payment,
)
from deskraft.statemachine.booking.passes.replacements import without_free_time
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.tariff import Tariff, is_required_somewhere
from deskraft.statemachine.booking.passes.transaction import Shortfall, Transaction, next_renewal
from deskraft.statemachine.booking.passes.units import is_per_date
from deskraft.statemachine.booking.policies import LimitViolation
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Limit
from deskraft.statemachine.store.tables import ApplyContext, Tables

TRIAL_WORK = 15


class Payer:
    """Checks, seat by seat, whether a user's passes can pay for one time range. The arguments match those of `decision.Request`.

    Results are cached, so create a new `Payer` after any booking. `pending_items` may be a trial transaction that has paid for
    the earlier items of a basket. That transaction then pays for this item too, so check only one seat.
    """

    def __init__(
        self,
        tables: Tables,
        context: ApplyContext,
        actor_id: str,
        user_id: str,
        want: BookSeat,
        leaving: Booking | None = None,
        pending_items: Sequence[BookSeat] | Transaction = (),
    ) -> None:
        if leaving is not None and leaving.id in tables.bookings.continuations:
            leaving = tables.bookings.by_id[
                leaving.id
            ]  # The bill is for the stored time, not for whole slots.
        self._tables, self._context, self._actor_id, self._user_id = tables, context, actor_id, user_id
        self._want, self._leaving = want, leaving
        self._trial = pending_items if isinstance(pending_items, Transaction) else None
        self._pending_items: Sequence[BookSeat] = (
            () if isinstance(pending_items, Transaction) else pending_items
        )
        self.tariff = Tariff(tables, user_id, want.space_id, leaving)
        is_holder = user_id in tables.assignments.by_user and tables.version >= gates.FIXED_DESK_PAYS
        desks = tables.assignments.of_user(user_id) if is_holder else ()
        self._own_desks = {(desk.space_id, desk.seat_id) for desk in desks}
        self._known: dict[object, LimitViolation | None] = {}

    def check_seat(self, seat_id: str) -> LimitViolation | None:
        """Return None if the user can pay for the seat, else a `no-pass` violation with the needed and available days or minutes."""
        unit = self.tariff.unit_of(seat_id)
        if unit is None:
            return None
        # The cache key of a move includes the zone, because only some zones may require approval.
        zone = self._leaving and policies.zone_name(self._tables, self._want.space_id, seat_id)
        cache_key = unit, zone, self.is_own_desk(seat_id) and seat_id
        if cache_key not in self._known:
            self._known[cache_key] = shortfall_violation(
                self._tables,
                self._actor_id,
                self.try_to_pay(self._trial or Transaction(self._tables, self._context), seat_id),
            )
        return self._known[cache_key]

    def is_own_desk(self, seat_id: str) -> bool:
        """Return whether the seat is or was one of the user's fixed desks, so that its price may differ."""
        return (self._want.space_id, seat_id) in self._own_desks

    def check_all_seats(self, seat_ids: Iterable[str]) -> LimitViolation | None:
        """Return the first seat's violation if the user can pay for none of these seats, else None."""
        first = None
        for seat_id in seat_ids:
            if (violation := self.check_seat(seat_id)) is None:
                return None
            first = first or violation
        return first

    def try_to_pay(self, trial: Transaction, seat_id: str) -> Shortfall | None:
        """Pay for the pending items and then for this seat in a trial transaction. Return the seat's shortfall, or None."""
        tables, user_id, leaving, original = self._tables, self._user_id, self._leaving, self._want
        want = BookSeat(
            original.booking_id,
            original.space_id,
            seat_id,
            original.start_cell,
            original.slots,
            original.grid,
        )
        self._context.work += TRIAL_WORK * (1 + len(self._pending_items))
        for item in self._pending_items:
            self._pay_new(trial, Tariff(tables, user_id, item.space_id), item)
        if leaving is None:
            return self._pay_new(trial, self.tariff, want)
        approved = approved_booking(tables, leaving)
        waits = bool(policies.approval_due_ms(tables, self._actor_id, user_id, want, approved))
        if tables.version < gates.PASS_SETTLEMENT:
            dues = charge_replay.price_of_change(tables, self.tariff, leaving, want, self._context.now_ms)
            fallback = prices.approved_dues(tables, leaving) if waits else ()
            return charge_replay.charge_dues(trial, leaving.id, user_id, dues, fallback)
        bill = bills.after_change(tables, self._context, self._actor_id, leaving, want, waits=waits)
        return settle(trial, *bill)

    def _pay_new(self, trial: Transaction, tariff: Tariff, want: BookSeat) -> Shortfall | None:
        full = prices.price(self._tables, tariff.unit_of(want.seat_id), want)
        free_time = trial.free_time.get(self._user_id, ())
        dues = _chargeable(self._tables, full, self._actor_id, self._user_id, want, free_time)
        if dues != full:
            trial.free_time[self._user_id] = free_time + difference(full, dues)
        return _pay(trial, "", self._user_id, dues)


def payer_for(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    user_id: str,
    want: BookSeat,
    leaving: Booking | None = None,
    pending_items: Sequence[BookSeat] | Transaction = (),
) -> Payer | None:
    """Return a `Payer`, or None if the user needs no pass for any seat in the space."""
    if not is_required_somewhere(tables, user_id, want.space_id):
        return None
    return Payer(tables, context, actor_id, user_id, want, leaving, pending_items)


def shortfall_violation(tables: Tables, actor_id: str, shortfall: Shortfall | None) -> LimitViolation | None:
    """Convert a shortfall of passes into a `no-pass` violation. Return None if there is no shortfall."""
    if shortfall is None:
        return None
    limit = Limit(shortfall.needed, left=shortfall.available)
    if tables.version >= gates.SHORTFALL_NAMES_UNIT:
        renews_on = next_renewal(tables, actor_id, shortfall.accounts)
        limit = replace(limit, unit=shortfall.unit, renews_on=renews_on, shortage=shortfall.shortage)
    return "no-pass", limit


def _price(tables: Tables, actor_id: str, user_id: str, want: BookSeat) -> Dues:
    dues = prices.price(tables, Tariff(tables, user_id, want.space_id).unit_of(want.seat_id), want)
    return _chargeable(tables, dues, actor_id, user_id, want)


def _chargeable(
    tables: Tables, dues: Dues, actor_id: str, user_id: str, want: BookSeat, replaced: Dues = ()
) -> Dues:
    stored = tables.bookings.by_id.get(want.booking_id)
    return without_free_time(tables, dues, actor_id, user_id, want.seat_id, stored, replaced)


def _pay(transaction: Transaction, booking_id: str, user_id: str, dues: Dues) -> Shortfall | None:
    if transaction.tables.version < gates.PASS_SETTLEMENT:
        return charge_replay.charge_dues(transaction, booking_id, user_id, dues)
    return settle(transaction, Payment(booking_id, user_id, dues, approved_dues=(), paid=()))


def charge(tables: Tables, context: ApplyContext, payment: Payment, cause: Cause = "") -> Transaction | None:
    """Charge or refund passes for a bill that the user's balance is already verified or guaranteed to cover.

    Return the committed transaction, or None if nothing has changed.
    """
    if not payment.dues and payment.booking_id not in tables.passes.payments:
        return None
    transaction = Transaction(tables, context)
    if settle(transaction, payment, cause) is not None:
        _keep_payment(tables, payment.booking_id)
        return None
    transaction.commit()
    return transaction


def settle_on_credit(transaction: Transaction, payment: Payment) -> None:
    """Settle a bill that cannot be refused. What the balances lack is an advance on its user's own account.

    Those passes are valid for the calendar month, so that the booking can still move within it.
    """
    shortfall = settle(transaction, payment)
    if shortfall is None:
        return
    first_day = plans.month_start(min(due.day for due in payment.dues))
    last_day = plans.month_start(first_day + plans.LONGEST_MONTH) - 1
    key = AccountKey(payment.user_id, "", shortfall.unit)
    lot = Lot(0, valid_from=first_day, valid_until=last_day, drawn=True)
    transaction.overdraft = Paid(key, transaction.open(key).number, lot)
    settle(transaction, payment)
    transaction.overdraft = None


def _keep_payment(tables: Tables, booking_id: str) -> None:
    """Keep a booking's existing payment after an unexpected shortfall.

    A bill that `decide` has not checked never needs additional passes. If a defect broke that invariant, raising would stop every node.
    """
    if (payment := tables.passes.payments.get(booking_id)) is not None:
        tables.passes.put_payment(replace(payment, affected_ms=0))


def charge_new(
    tables: Tables, context: ApplyContext, booking: Booking, want: BookSeat, actor_id: str
) -> None:
    """Charge the passes for a new or restored booking or request. What a cancellation did not refund is not charged again."""
    dues = _price(tables, actor_id, booking.user_id, want)
    if tables.version < gates.PASS_SETTLEMENT:
        charge_replay.charge_booking(tables, context, booking, dues)
    else:
        payment = bills.payment_of(tables, booking)
        charge(tables, context, replace(payment, dues=payment.dues + dues))


def note_prepaid(tables: Tables, context: ApplyContext, booking: Booking, want: BookSeat) -> None:
    """Record that a new booking was paid for elsewhere. Its moves reuse that payment, and no account gets a refund from it."""
    if tables.version < gates.IMPORTS_PREPAID:
        return
    unit = Tariff(tables, booking.user_id, want.space_id).unit_if_charged(want.seat_id)
    # A desk day that real passes have paid for is left out, so that cancelling its other bookings still refunds them.
    dues = tuple(
        due
        for due in prices.price(tables, unit, want)
        if not is_per_date(unit) or not tables.passes.is_day_charged((booking.user_id, due.space_id, due.day))
    )
    key = AccountKey(booking.user_id, "", unit)
    paid = tuple(
        Paid(key, PAID_ELSEWHERE, Lot(amount, expires_ms=ELSEWHERE_EXPIRY), item.space_id, item.day)
        for item, amount in amounts(dues).items()
    )
    context.work += TRIAL_WORK * (1 + len(paid))
    tables.passes.put_payment(
        Payment(booking.id, booking.user_id, dues, (), paid, by_hour=unit == "desk_hour")
    )


def charge_change(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    before: Booking,
    want: BookSeat | int | None,
    *,
    waits: bool,
) -> None:
    """Settle the passes for a booking that is about to change.

    `want` is the new seat and time, an earlier end cell, or None to revert to the approved seat and time.
    """
    if tables.version < gates.PASS_SETTLEMENT:
        charge_replay.charge_change(tables, context, before, want, waits=waits)
    elif want is None:
        charge(tables, context, *bills.after_decline(bills.payment_of(tables, before)))
    elif before.id in tables.passes.payments or is_required_somewhere(
        tables, before.user_id, want.space_id if isinstance(want, BookSeat) else before.space_id
    ):
        charge(tables, context, *bills.after_change(tables, context, actor_id, before, want, waits=waits))


def charge_approved(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """Settle an approved request, refunding any passes held only for its previously approved seat and time."""
    if (payment := tables.passes.payments.get(booking.id)) is None:
        return
    if tables.version < gates.PASS_SETTLEMENT:
        charge_replay.charge_booking(tables, context, booking, payment.dues)
    else:
        charge(tables, context, *bills.after_approval(tables, booking, payment))


def charge_ended(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    before: Booking,
    ended: Booking,
    *,
    revoked: bool,
    attendance: Attendance,
) -> None:
    """Settle the passes for a cancelled, released or declined booking."""
    if tables.version < gates.PASS_SETTLEMENT:
        charge_replay.charge_ended(tables, context, before, ended)
        return
    bill = bills.after_end(tables, context, before, ended, actor_id, revoked=revoked, attendance=attendance)
    transaction = charge(tables, context, *bill)
    record = tables.undo.records.get(ended.id)
    if transaction is not None and record is not None:
        switches = transaction.switches if tables.version >= gates.UNDO_SWITCHES_BACK else ()
        tables.undo.put(replace(record, refunds=tuple(transaction.refunds), switches=tuple(switches)))


def refund_from(tables: Tables, context: ApplyContext, booking: Booking, start_cell: int) -> None:
    """Refund all that a booking has paid from `start_cell` on, whether used, forfeited or missed."""
    if (payment := tables.passes.payments.get(booking.id)) is not None:
        dues = within(payment.dues, 0, start_cell)
        charge(tables, context, Payment(booking.id, payment.user_id, dues, (), payment.paid, dues), "staff")


def forfeit_inside_cutoff(tables: Tables, context: ApplyContext, user_id: str, limit: int) -> None:
    """Mark the time inside the cancellation cutoff as non-refundable, for the user's next `limit` paid bookings.

    Call this before the user loses all bookings by their own choice.
    """
    payments = tables.passes.payments
    if tables.version < gates.PASS_SETTLEMENT or user_id not in tables.passes.payments_of:
        return
    upcoming = tables.bookings.upcoming_of(user_id, context.now_ms)
    paid = (tables.bookings.by_id[booking_id] for booking_id in upcoming if booking_id in payments)
    for booking in nsmallest(limit, paid, key=lambda booking: (booking.start_cell, booking.id)):
        context.work += TRIAL_WORK
        end_cell = cutoff.refundable_from(tables, context, user_id, booking)
        if binding := within(prices.approved_dues(tables, booking), 0, end_cell):
            payment = payments[booking.id]
            tables.passes.put_payment(replace(payment, forfeited=union(payment.forfeited, binding)))


def note_affected(tables: Tables, booking: Booking, at_ms: int) -> None:
    """Mark a booking that is kept despite a closure or a seat outage. Its lost time is refunded when the booking ends."""
    payment = tables.passes.payments.get(booking.id)
    if payment is not None and not payment.affected_ms and tables.version >= gates.PASS_SETTLEMENT:
        tables.meter.charge(TRIAL_WORK)
        tables.passes.put_payment(replace(payment, affected_ms=at_ms))


def note_if_disrupted(tables: Tables, booking: Booking) -> None:
    """Mark a booking that has just been given a price, if a closure or an outage had affected it before."""
    at_ms = min(tables.now_ms, booking.start_cell * CELL_MS)
    if booking.id in tables.passes.payments and lost_time.is_disrupted(tables, booking, at_ms):
        note_affected(tables, booking, at_ms)


def note_promoted(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """Flag a waitlist promotion that came too close to the cancellation cutoff, so that its user can still cancel it for free."""
    if tables.version >= gates.PASS_SETTLEMENT and cutoff.is_late_promotion(tables, booking, context.now_ms):
        note_unseen(tables, booking)


def note_unseen(tables: Tables, booking: Booking) -> None:
    """Flag a booking that its user may not have seen, so that a no-show or early cancellation is free."""
    tables.passes.put_payment(replace(bills.payment_of(tables, booking), unseen=True))
