"""Fixed desks."""

from typing import Annotated

from msgspec import Meta, Struct, field

from deskraft.wire.bookings import OutageView, PersonView
from deskraft.wire.fields import known
from deskraft.wire.spaces import WEEKDAYS, Date


class ReleasedView(Struct, frozen=True):
    """An inclusive range of dates on which the holder released a fixed desk for others. Dates in `booked` cannot be reclaimed."""

    first: Date
    last: Date
    booked: list[Date]


class AssignmentView(Struct, frozen=True):
    """A fixed desk. `until` is its last date, or null. `user_id` and `user` are null for an erased person."""

    id: str
    space_id: str
    seat_id: str
    user_id: str | None
    user: PersonView | None
    first: Date = field(name="from")
    until: Date | None
    weekdays: list[Annotated[str, known(*WEEKDAYS)]]
    status: Annotated[str, known("active", "ended")]
    released: Annotated[list[ReleasedView], Meta(description="The days that were given away, from today on.")]
    revision: str
    outage: Annotated[OutageView | None, Meta(description="The next outage of the seat on these dates.")] = (
        None
    )
    holders_last_day: Annotated[
        Date | None,
        Meta(
            description="The last day of the holder's membership, if the desk would last longer. "
            "The holder and deputies also get it as `until`, which may then precede `from`."
        ),
    ] = None


class AssignmentsView(Struct, frozen=True):
    """Fixed desks, oldest first."""

    items: list[AssignmentView]
