"""Storage for price marks, and for unfinished reviews and rounds."""

from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.repricing.model import FlatRateReview, PaymentRound
from deskraft.statemachine.booking.repricing.start_order import StartOrder
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.last_changes import LastChanges
from deskraft.statemachine.store.scan_meter import ScanMeter
from deskraft.statemachine.store.timers import PRICE_DUE, REVIEW_DUE, ROUND_DUE, Timers


class PriceMarkStore:
    """The marks on bookings whose price is not settled. `BookingStore` updates them when a booking changes."""

    def __init__(self, timers: Timers, changes: LastChanges, meter: ScanMeter) -> None:
        self._timers = timers
        self._changes = changes
        self.to_reprice: dict[str, None] = {}  # Ids of the bookings whose new price is not settled.
        # Ids of the unpaid bookings that were not charged at their start, because their owner was blocked.
        self.excused: dict[str, None] = {}
        self.live = StartOrder(meter)  # Derived. The live bookings of `to_reprice`.

    def mark(self, booking: Booking) -> None:
        """Mark a booking to be priced again. While it is confirmed, it has a timer at its start."""
        self.to_reprice[booking.id] = None
        self.live.discard(booking.id)
        if booking.status in LIVE:
            self.live.add(booking)
        self._changes.note(booking.user_id)
        if booking.status == "confirmed":
            self._timers.set(PRICE_DUE + booking.id, booking.start_cell * CELL_MS)
        else:
            self._timers.cancel(PRICE_DUE + booking.id)

    def unmark(self, booking: Booking) -> None:
        """Remove a booking's mark and its timer."""
        del self.to_reprice[booking.id]
        self.live.discard(booking.id)
        self._changes.note(booking.user_id)
        self._timers.cancel(PRICE_DUE + booking.id)

    def drop(self, booking: Booking) -> None:
        """Delete every mark of an archived booking."""
        if booking.id in self.to_reprice:
            self.unmark(booking)
        self.excused.pop(booking.id, None)


class ReviewStore:
    """The unfinished reviews by number, oldest first."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_number: dict[int, FlatRateReview] = {}
        self.by_desk: dict[tuple[str, str], FlatRateReview] = {}  # Derived. By holder and fixed desk.

    @property
    def next_number(self) -> int:
        """The number for a new review."""
        return next(reversed(self.by_number), 0) + 1

    def put(self, review: FlatRateReview) -> None:
        """Store a review and set its timer, or delete a review that is finished."""
        timer = f"{REVIEW_DUE}{review.number}"
        if review.unchecked:
            self.by_number[review.number] = review
            self._timers.set(timer, review.due_ms)
        else:
            self.by_number.pop(review.number, None)
            self._timers.cancel(timer)
        if review.desk is not None and review.unchecked:
            self.by_desk[review.user_id, review.desk.id] = review
        elif review.desk is not None:
            self.by_desk.pop((review.user_id, review.desk.id), None)


class RoundStore:
    """The unfinished rounds of payments, by name."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_name: dict[str, PaymentRound] = {}
        self.started: dict[str, None] = {}  # The rounds that the current entry has made due. Not replicated.

    def start(self, payment_round: PaymentRound) -> None:
        """Store a new round, in place of an unfinished one with the same name."""
        self.put(payment_round)
        if not payment_round.follows_refund:
            self.started[payment_round.name] = None

    def put(self, payment_round: PaymentRound) -> None:
        """Store a round, and set its timer."""
        self.by_name[payment_round.name] = payment_round
        self._timers.set(ROUND_DUE + payment_round.name, payment_round.due_ms)

    def drop(self, name: str) -> PaymentRound:
        """Delete a round and its timer, and return the round."""
        self._timers.cancel(ROUND_DUE + name)
        return self.by_name.pop(name)

    def is_running(self, user_id: str, group_id: str) -> bool:
        """Return whether a holder has a round that is due at once."""
        return bool(self.by_name) and PaymentRound(user_id, group_id, False, 0).name in self.by_name
