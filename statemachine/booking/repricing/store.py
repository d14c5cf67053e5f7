"""Storage for unfinished reviews. The marks that they set are in `BookingStore.to_reprice`."""

from deskraft.statemachine.booking.repricing.model import FlatRateReview
from deskraft.statemachine.store.timers import REVIEW_DUE, Timers


class ReviewStore:
    """The unfinished reviews by number, oldest first."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_number: dict[int, FlatRateReview] = {}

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
