"""The record of an unfinished search for the bookings whose flat rate has begun or ended."""

from deskraft.statemachine.booking.past.model import NO_PRICING, NO_TERMS, Pricing, Terms
from deskraft.statemachine.record import Record


class FlatRateReview(Record, frozen=True):
    """A change at `changed_ms` that replaced a user's `terms`, or a space's `pricing`.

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
