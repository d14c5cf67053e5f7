"""Declares each booking limit: its field, its option, its control on the page, and its refusal."""

from typing import Annotated, Any, Literal, get_args

from msgspec import Meta, Struct

HOUR = 60
_CANCEL_ONE = "Cancel one first: deskraft history --when upcoming"
_CANCEL_OR_MOVE = "Cancel or move that booking, or release that day of a fixed desk: deskraft assignment list, or deskraft history --when upcoming"


class Number(Struct, frozen=True):
    """The control of a limit that is a number."""

    units: Literal["time", "longTime", "days", "bookings"]  # A key of UNITS in the page's sentences.js.
    usual: int  # The page offers this value when the limit is turned on.


class Switch(Struct, frozen=True):
    """The control of a limit that is on or off."""

    off: str  # The option that turns the limit off.


class Refusal(Struct, frozen=True):
    """The error response to a request that a limit forbids."""

    code: str
    title: str
    detail: str
    hint: str = ""  # The next step that the command line suggests.
    status: int = 409


class LimitTraits(Struct, frozen=True, kw_only=True):
    """The facts of one limit from which the command line, the page and the error table are derived."""

    help: str  # The text of the option in --help.
    control: Number | Switch
    refusal: Refusal | None = None
    stops_hoarding: bool = False  # With this limit, one member cannot book every seat.
    is_for_space_only: bool = False  # A group or a user cannot have another value.
    rank: int = 100  # The position in forms and in --help. By default a limit comes last.
    is_rare: bool = True  # The page folds the limit away until it is set.


class PolicyView(Struct, frozen=True):
    """Booking limits; null means no limit. They do not apply to administrators."""

    horizon_days: Annotated[
        int | None,
        Meta(description="How far ahead a booking may begin."),
        LimitTraits(
            help="How far ahead people can book.",
            control=Number("days", usual=30),
            refusal=Refusal(
                "beyond-horizon",
                "That is too far ahead",
                "This space can be booked up to `limit` days ahead.",
            ),
            rank=1,
            is_rare=False,
        ),
    ]
    longest_minutes: Annotated[
        int | None,
        Meta(description="The maximum length of a booking."),
        LimitTraits(
            help="Longest booking.",
            control=Number("time", usual=8 * HOUR),
            refusal=Refusal(
                "too-long",
                "That is too long",
                "A booking in this space can take up to `limit` minutes.",
                status=422,
            ),
            rank=4,
            is_rare=False,
        ),
    ]
    live_bookings: Annotated[
        int | None,
        Meta(description="The maximum number of a user's upcoming bookings."),
        LimitTraits(
            help="Upcoming bookings per person.",
            control=Number("bookings", usual=10),
            refusal=Refusal(
                "too-many-live",
                "You have too many bookings",
                "This space allows `limit` upcoming bookings per person.",
                hint=_CANCEL_ONE,
            ),
            stops_hoarding=True,
            rank=3,
            is_rare=False,
        ),
    ]
    daily_bookings: Annotated[
        int | None,
        Meta(description="The maximum number of a user's bookings that begin on one local day."),
        LimitTraits(
            help="Bookings per person and day.",
            control=Number("bookings", usual=2),
            refusal=Refusal(
                "too-many-that-day",
                "You have too many bookings that day",
                "This space allows `limit` bookings per person and day.",
                hint=_CANCEL_ONE,
            ),
            stops_hoarding=True,
            rank=11,
        ),
    ]
    one_seat_at_a_time: Annotated[
        bool,
        LimitTraits(
            help="Forbid or allow overlapping bookings by one person.",
            control=Switch(off="many-seats-at-a-time"),
            refusal=Refusal(
                "seated-elsewhere",
                "You already have a seat at that time",
                "This space allows one seat at a time.",
                hint=_CANCEL_OR_MOVE,
            ),
            stops_hoarding=True,
            rank=5,
            is_rare=False,
        ),
    ]
    cancel_cutoff_minutes: Annotated[
        int | None,
        Meta(description="How long before its start a booking can last be cancelled."),
        LimitTraits(
            help="How long before the start people can still cancel.",
            control=Number("longTime", usual=HOUR),
            refusal=Refusal(
                "too-late-to-cancel",
                "It is too late to cancel",
                "In this space you can cancel up to `limit` minutes before the start.",
            ),
            rank=13,
        ),
    ]
    gap_minutes: Annotated[
        int | None,
        Meta(description="The minimum time between two bookings of a user."),
        LimitTraits(
            help="Break between bookings of one person.",
            control=Number("longTime", usual=30),
            refusal=Refusal(
                "too-close",
                "That is too close to another booking of yours",
                "This space requires `limit` minutes between bookings.",
                hint="Your bookings: deskraft history --when upcoming",
            ),
            rank=14,
        ),
    ] = None
    notice_minutes: Annotated[
        int | None,
        Meta(description="How long before its start a booking must be made."),
        LimitTraits(
            help="How long before the start people have to book.",
            control=Number("longTime", usual=HOUR),
            refusal=Refusal(
                "too-late-to-book",
                "It is too late to book this",
                "The space has to be booked at least `limit` minutes ahead.",
            ),
            rank=12,
        ),
    ] = None
    daily_minutes: Annotated[
        int | None,
        Meta(description="The maximum booked time of a user on one local day."),
        LimitTraits(
            help="Minutes per person and day.",
            control=Number("time", usual=8 * HOUR),
            refusal=Refusal(
                "too-much-that-day",
                "That is too much for one day",
                "You have `left` of `limit` minutes left in this space that day.",
                hint=_CANCEL_ONE,
            ),
            stops_hoarding=True,
            rank=9,
        ),
    ] = None
    weekly_minutes: Annotated[
        int | None,
        Meta(description="The maximum booked time of a user from Monday to Sunday."),
        LimitTraits(
            help="Minutes per person and week.",
            control=Number("time", usual=20 * HOUR),
            refusal=Refusal(
                "too-much-that-week",
                "That is too much for one week",
                "You have `left` of `limit` minutes left in this space that week.",
                hint=_CANCEL_ONE,
            ),
            stops_hoarding=True,
            rank=2,
            is_rare=False,
        ),
    ] = None
    monthly_minutes: Annotated[
        int | None,
        Meta(description="The maximum booked time of a user in a calendar month."),
        LimitTraits(
            help="Minutes per person and month.",
            control=Number("time", usual=80 * HOUR),
            refusal=Refusal(
                "too-much-that-month",
                "That is too much for one month",
                "You have `left` of `limit` minutes left in this space that month.",
                hint=_CANCEL_ONE,
            ),
            stops_hoarding=True,
            rank=10,
        ),
    ] = None
    one_seat_everywhere: Annotated[
        bool,
        Meta(description="A booking here excludes simultaneous ones in other spaces."),
        LimitTraits(
            help="Forbid simultaneous bookings in other spaces.",
            control=Switch(off="seats-elsewhere"),
            refusal=Refusal(
                "seated-in-another-space",
                "You have a seat in another space then",
                "One of the two spaces forbids simultaneous bookings elsewhere.",
                hint=_CANCEL_OR_MOVE,
            ),
            stops_hoarding=True,
            is_for_space_only=True,
            rank=15,
        ),
    ] = False
    approval_minutes: Annotated[
        int | None,
        Meta(description="Staff has to approve bookings within this many minutes."),
        LimitTraits(
            help="Require approval by staff, who have this long to answer.",
            control=Number("longTime", usual=24 * HOUR),
            stops_hoarding=True,
            rank=6,
            is_rare=False,
        ),
    ] = None
    passes_required: Annotated[
        bool,
        Meta(description="A booking spends passes."),
        LimitTraits(
            help="Bookings spend passes. For a group or person, --no-passes is a flat rate.",
            control=Switch(off="no-passes"),
            refusal=Refusal(
                "no-pass",
                "There are not enough passes",
                "The booking needs `limit`, and the balance for its date is `left` (days, or minutes). "
                "Ask staff for more passes.",
                hint="See your balance: deskraft passes show",
            ),
            rank=7,
            is_rare=False,
        ),
    ] = False
    desks_by_hour: Annotated[
        bool,
        Meta(description="Where passes are required, a desk costs its length in desk hours."),
        LimitTraits(
            help="Where passes are required, a desk costs desk hours, or a desk day.",
            control=Switch(off="desks-by-day"),
            rank=8,
            is_rare=False,
        ),
    ] = False


class OverrideView(PolicyView, frozen=True):
    """The limits in force for a group or user.

    Those that are not set are repeated in `inherited`; one that is set to 0 is off.
    """

    inherited: Annotated[
        dict[str, bool | int | None],
        Meta(description="The limits that come from a group or the space, with their values."),
    ] = {}

    @classmethod
    def of(cls, **limits: int | bool) -> OverrideView:
        """Return limits for a request, which set these fields and inherit all others."""
        fields: dict[str, Any] = dict.fromkeys(PolicyView.__struct_fields__)
        fields |= limits
        return cls(**fields)


_DECLARED = {
    name: traits
    for name, annotation in PolicyView.__annotations__.items()
    for traits in get_args(annotation)
    if isinstance(traits, LimitTraits)
}
LIMIT_TRAITS: dict[str, LimitTraits] = dict(sorted(_DECLARED.items(), key=lambda item: item[1].rank))
LIMIT_REFUSALS = [traits.refusal for traits in LIMIT_TRAITS.values() if traits.refusal]

# The limits that the setup offers. They stop one member from booking up the office, but still allow a desk
# and a meeting room at the same time.
FIRST_LIMITS = {"horizon_days": 30, "live_bookings": 30}
