"""Storage for unfinished reviews and rounds. The marks are in `BookingStore.to_reprice`."""

from deskraft.statemachine.booking.repricing.model import FlatRateReview, PaymentRound
from deskraft.statemachine.store.timers import REVIEW_DUE, ROUND_DUE, Timers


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
