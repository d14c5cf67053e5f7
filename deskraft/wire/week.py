"""A member's week: the coming open days, with the member's bookings, their team and a desk to book."""

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.bookings import BookingView, WhoView
from deskraft.wire.fields import Instant, known
from deskraft.wire.passes import CostView
from deskraft.wire.spaces import SlotRefusalView


class WantedTimeView(Struct, frozen=True):
    """The part of a day's wanted hours that is still ahead, cut to the opening hours and the member's limits."""

    starts_at: Instant
    ends_at: Instant
    slots: int


class DeskOfferView(Struct, frozen=True):
    """A desk that the member can book at the day's `time`. An offer is not a reservation."""

    seat_id: str
    seat_label: str
    reason: Annotated[str, known("usual", "favourite", "nearest", "free")]
    cost: Annotated[CostView | None, Meta(description="Null if the desk needs no pass.")]
    needs_approval: bool
    cancel_by: Annotated[
        Instant | None,
        Meta(description="The cancellation deadline of the confirmed booking, if any. It may have passed."),
    ] = None


class FixedDeskView(Struct, frozen=True):
    """A desk that is assigned to the member on a day."""

    assignment_id: str
    space_id: str
    seat_id: str
    seat_label: str
    starts_at: Instant | None = None
    ends_at: Instant | None = None
    unavailable: Annotated[
        bool,
        Meta(
            description="The desk is out of service or taken for some of that time. `offer` then replaces it."
        ),
    ] = False


class WeekDayView(Struct, frozen=True):
    """One local day. While the member has no usable desk and `time` is set, the day has either an `offer` or a `refusal`."""

    date: str
    bookings: Annotated[
        list[BookingView],
        Meta(description="The member's desks and meetings that have not ended, in every space, by start."),
    ]
    fixed_desk: FixedDeskView | None
    team: Annotated[list[WhoView], Meta(description="The visible teammates who have a desk, each once.")]
    time: WantedTimeView | None = None
    offer: DeskOfferView | None = None
    refusal: Annotated[
        SlotRefusalView | None,
        Meta(description="Why no desk is offered. The code is `seat-taken` if every desk is taken."),
    ] = None
    waiting: Annotated[bool, Meta(description="The member is on a waitlist of the space.")] = False
    repeats: Annotated[bool, Meta(description="The member has a desk on this day and a week later.")] = False
    in_series: Annotated[
        bool,
        Meta(
            description="The day's desk belongs to a series that goes on for over a week, "
            "or a series has a desk on this weekday two to four weeks later."
        ),
    ] = False
    given_away: Annotated[
        FixedDeskView | None,
        Meta(description="The member's fixed desk, if this day was released and can be reclaimed."),
    ] = None


class HeldDeskView(Struct, frozen=True):
    """A fixed desk with its first and last local date, whether or not the holder has given days away."""

    seat_id: str
    first: str
    last: Annotated[str | None, Meta(description="Null if the desk has no end.")]


class MyWeekView(Struct, frozen=True):
    """The coming days on which the space is open or the member has a booking.

    The team is the colleagues whom the member follows and the people in the member's groups, as far as they are visible.
    A weekday on which the member regularly books other hours than `starts` and `ends` is offered with its own.
    """

    space_id: str
    timezone: str
    starts: Annotated[str, Meta(description="The local time from which desks are offered, such as 09:00.")]
    ends: Annotated[str, Meta(description="Their local end. If not after `starts`, it is on the next date.")]
    usual_seat_id: Annotated[str | None, Meta(description="The desk that the member books most often here.")]
    has_booked: Annotated[
        bool, Meta(description="The member has had a desk, or has booked a room in `days`.")
    ]
    team_size: int
    shown_to: Annotated[str, known("nobody", "groups", "everybody")]
    ask_shown_to: Annotated[
        bool,
        Meta(description="The caller has not yet confirmed `shown_to` with `PUT /api/v1/me/visibility`."),
    ]
    days: list[WeekDayView]
    has_habit: Annotated[
        bool,
        Meta(
            description="Most of the member's recent days here, and at least two, have their usual hours. "
            "With fewer than two days here, the days in all spaces count."
        ),
    ] = False
    has_colleagues: Annotated[
        bool,
        Meta(description="This is an office, and the caller is in a group or registration is not open."),
    ] = False
    regular_days: Annotated[
        int, Meta(description="How many of the member's recent days here have their usual hours.")
    ] = 0
    held_desks: Annotated[
        list[HeldDeskView], Meta(description="The member's present and coming fixed desks in this space.")
    ] = []
