"""Where bookings meet passes. `decision.py` asks a `Payer` first; then each of the four things that happen to a booking settles it in the
same log entry: it begins (`placement.confirm`), changes (`relocation.relocate`), is approved, or ends (`cancellation._end`).

A request pays when it is made. A pending change pays for the dates of both its places, or for the longer time of a room, so that neither
answer needs another pass.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.passes import prices
from deskraft.statemachine.booking.passes.prices import Dues, Tariff
from deskraft.statemachine.booking.passes.transaction import Shortfall, Transaction
from deskraft.statemachine.booking.policies import LimitViolation
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Limit
from deskraft.statemachine.store.tables import ApplyContext, Tables

TRIAL_WORK = 15


class Payer:
    """Whether one user can pay for one time, seat by seat. The arguments are those of `decision.Request`.

    An answer is kept, so make a new one after anything was booked. `pending_items` may be a trial transaction that has paid for
    the earlier places of a basket; it then pays for this one too, so ask about one seat only.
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
        self._tables, self._context, self._actor_id, self._user_id = tables, context, actor_id, user_id
        self._want, self._leaving = want, leaving
        self._trial = pending_items if isinstance(pending_items, Transaction) else None
        self._pending_items: Sequence[BookSeat] = (
            () if isinstance(pending_items, Transaction) else pending_items
        )
        self.tariff = Tariff(tables, user_id, want.space_id)
        self._known: dict[object, LimitViolation | None] = {}

    def check_seat(self, seat_id: str) -> LimitViolation | None:
        """`no-pass`, with what is needed and what is left in days or minutes; None when the seat can be paid for."""
        unit = self.tariff.unit_of(seat_id)
        if unit is None:
            return None
        # A change may need approval in some zones only.
        alike = unit, self._leaving and policies.zone_name(self._tables, self._want.space_id, seat_id)
        if alike not in self._known:
            self._known[alike] = shortfall_violation(
                self.try_to_pay(self._trial or Transaction(self._tables, self._context), seat_id)
            )
        return self._known[alike]

    def check_all_seats(self, seat_ids: Iterable[str]) -> LimitViolation | None:
        """The refusal of the first of these seats, if none of them can be paid for."""
        first = None
        for seat_id in seat_ids:
            if (violation := self.check_seat(seat_id)) is None:
                return None
            first = first or violation
        return first

    def try_to_pay(self, trial: Transaction, seat_id: str) -> Shortfall | None:
        """Pay for the seat in a transaction, after the pending items."""
        tables, user_id, leaving, was = self._tables, self._user_id, self._leaving, self._want
        want = BookSeat(was.booking_id, was.space_id, seat_id, was.start_cell, was.slots, was.grid)
        self._context.work += TRIAL_WORK * (1 + len(self._pending_items))
        for each in self._pending_items:
            trial.charge_dues("", user_id, _price(tables, user_id, each))
        if leaving is None:
            return trial.charge_dues("", user_id, prices.price(self.tariff.unit_of(seat_id), want))
        dues = prices.price_of_change(tables, self.tariff, leaving, want, self._context.now_ms)
        waits = policies.approval_due_ms(
            tables, self._actor_id, user_id, want, approved_booking(tables, leaving)
        )
        return trial.charge_dues(
            leaving.id, user_id, dues, prices.approved_dues(tables, leaving) if waits else ()
        )


def payer_for(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    user_id: str,
    want: BookSeat,
    leaving: Booking | None = None,
    pending_items: Sequence[BookSeat] | Transaction = (),
) -> Payer | None:
    """None when the user needs no pass anywhere in the space."""
    if not prices.is_required_somewhere(tables, user_id, want.space_id):
        return None
    return Payer(tables, context, actor_id, user_id, want, leaving, pending_items)


def shortfall_violation(shortfall: Shortfall | None) -> LimitViolation | None:
    """The refusal for a shortfall."""
    return None if shortfall is None else ("no-pass", Limit(shortfall.needed, left=shortfall.available))


def _price(tables: Tables, user_id: str, want: BookSeat) -> Dues:
    return prices.price(Tariff(tables, user_id, want.space_id).unit_of(want.seat_id), want)


def _charge_dues(
    tables: Tables, context: ApplyContext, booking: Booking, dues: Dues, approved: Dues = ()
) -> None:
    payment = tables.passes.payments.get(booking.id)
    if dues or payment is not None:
        transaction = Transaction(tables, context)
        user_id = (
            booking.user_id if payment is None else payment.user_id
        )  # an erasure anonymises the booking first
        shortfall = transaction.charge_dues(booking.id, user_id, dues, approved)
        assert shortfall is None, "`decide` has seen that it can be paid for"
        transaction.commit()


def charge_new(tables: Tables, context: ApplyContext, booking: Booking, want: BookSeat) -> None:
    """A booking or request has been made."""
    _charge_dues(tables, context, booking, _price(tables, booking.user_id, want))


def charge_change(
    tables: Tables, context: ApplyContext, before: Booking, want: BookSeat | int | None, *, waits: bool
) -> None:
    """A booking is about to change: to a wanted place, to an earlier end cell, or with None back to its approved place."""
    approved = prices.approved_dues(tables, before)
    if isinstance(want, BookSeat):
        tariff = Tariff(tables, before.user_id, want.space_id)
        dues = prices.price_of_change(tables, tariff, before, want, context.now_ms)
    else:
        payment = tables.passes.payments.get(before.id)
        dues = approved if want is None or payment is None else prices.within(payment.dues, 0, want)
    _charge_dues(tables, context, before, dues, approved if waits else ())


def charge_approved(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """A request has been approved, so it needs no place to fall back on."""
    if (payment := tables.passes.payments.get(booking.id)) is not None:
        _charge_dues(tables, context, booking, payment.dues)


def charge_ended(tables: Tables, context: ApplyContext, before: Booking, ended: Booking) -> None:
    """A no-show pays for all that was approved, and a booking that is cancelled after some use through its running slot. The rest is
    refunded.
    """
    kept = prices.approved_dues(tables, before)
    if ended.status != "released":
        approved = approved_booking(tables, before)
        start_cell = before.start_cell if approved is None else approved.start_cell
        slot_cells = tables.spaces.by_id[before.space_id].slot_cells
        slots = -(-(context.now_ms - start_cell * CELL_MS) // (slot_cells * CELL_MS))
        was_used = used_cells(ended) > 0 or start_cell != before.start_cell
        kept = prices.within(kept, 0, start_cell + slots * slot_cells) if was_used else ()
    _charge_dues(tables, context, before, kept)
