"""The records of unfinished work on new prices."""

from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.past.model import NO_PRICING, NO_TERMS, Pricing, Terms
from deskraft.statemachine.record import Record


class FlatRateReview(Record, frozen=True):
    """A change at `changed_ms` that replaced a user's `terms` or fixed `desk`, or a space's `pricing`.

    A review with neither id is that of the upgrade, and reads the stored earlier settings.
    `unchecked` is how many bookings, counted from the oldest, the review has yet to examine at `due_ms`.
    """

    number: int
    changed_ms: int
    due_ms: int
    unchecked: int
    user_id: str = ""
    terms: Terms = NO_TERMS
    space_id: str = ""
    pricing: Pricing = NO_PRICING
    desk: Assignment | None = None


class PaymentRound(Record, frozen=True):
    """An attempt at `due_ms` to settle the marked bookings of a user, of a group's members, or of everybody.

    `after` is the start cell and the id of the last booking that was tried.
    """

    user_id: str
    group_id: str
    follows_refund: bool
    due_ms: int
    after: tuple[int, str] = (0, "")

    @property
    def name(self) -> str:
        """The round's key. A round that waits after a refund does not hold up the holder's other round."""
        return f"{self.follows_refund:d} {self.user_id} {self.group_id}"
