"""Passes. Amounts are days or hours; hours may have a fraction."""

from typing import Annotated, Literal, get_args

from msgspec import Meta, Struct

from deskraft.wire.bookings import KnownUnit, PersonView, RenewsOn, ShortageView
from deskraft.wire.bookings import PassUnit as PassUnit
from deskraft.wire.fields import Instant, known
from deskraft.wire.groups import GroupNameView
from deskraft.wire.spaces import PolicyWarningView

KnownCause = Annotated[
    str, known("moved", "unavailable", "staff", "declined", "promotion", "erased", "carried", "import")
]
Amount = int | float
PaysFor = Literal["own-month", "any-date"]
AppliesTo = Literal["pack", "month"]
ValidFrom = Annotated[str | None, Meta(description="For a month of an own-month plan, its first date.")]
# An amount as people type it. Exactly three decimals, as in 1,000, are refused: the mark could separate
# thousands.
TYPED_AMOUNT = r"\d{1,9}(?:[.,](?!\d{3}(?!\d))\d{0,20})?|[.,]\d{1,2}"


class LotView(Struct, frozen=True):
    """A part of a pass balance. `expires_on` is the last date on which it can be spent, and `valid_until` the last date that it
    can pay for.

    Either is null if there is no such limit.
    """

    amount: Amount
    expires_on: str | None
    valid_until: str | None = None
    valid_from: ValidFrom = None


class MonthlyPlanView(Struct, frozen=True):
    """A monthly plan. On `renews_on`, the month's unused passes expire and `amount` is granted."""

    amount: Amount
    renews_on: str
    paused: Annotated[bool, Meta(description="The holder is blocked, so the plan does not renew.")]
    pays_for: Annotated[str, known(*get_args(PaysFor))] = "any-date"
    starts_on: Annotated[
        str | None,
        Meta(description="The first date of a plan that has granted nothing yet. It equals `renews_on`."),
    ] = None
    ends: Annotated[
        bool, Meta(description="The membership ends before `renews_on`, so the plan does not renew.")
    ] = False


class MonthlyLimitView(Struct, frozen=True):
    """What is left of a policy's `monthly_minutes` in the current month. The next month begins on `renews_on`."""

    space_id: str
    seat_kind: Annotated[str, known("desk", "room")]
    limit_minutes: int
    left_minutes: int
    renews_on: str


Unpaid = Annotated[
    Amount,
    Meta(description="What the person's coming bookings have yet to pay. New passes go to them first."),
]


class BalanceView(Struct, frozen=True):
    """The passes of a person or a group in one unit: granted + corrected = spent + expired + balance. `spent` is net of refunds.

    `balance` is the current month and the packs. What bookings have drawn from later months counts in `granted` and `spent`.
    """

    user: PersonView | None
    group: GroupNameView | None
    unit: KnownUnit
    balance: Amount
    granted: Amount
    corrected: Amount
    spent: Amount
    expired: Amount
    lots: Annotated[
        list[LotView],
        Meta(
            description="The lots in the order of spending: a plan's own month, then earliest expiry first."
        ),
    ]
    plan: MonthlyPlanView | None = None
    drawn_ahead: Annotated[
        Amount, Meta(description="What bookings have drawn from later months, and will not be invoiced.")
    ] = 0
    not_covered: Annotated[
        Amount, Meta(description="What was drawn ahead for recent or coming dates, and no plan pays for.")
    ] = 0
    left: Annotated[Amount | None, Meta(description="What can pay for the requested `date`.")] = None
    unpaid: Unpaid = 0


class DrawnBookingView(Struct, frozen=True):
    """The passes that a booking has drawn from a later month of a plan, for one local date."""

    booking_id: str
    user: PersonView | None
    space_id: str
    date: str
    amount: Amount


class PlanChangeView(Struct, frozen=True):
    """The effect of stopping or changing a plan. Its later bookings stay, and `not_covered` of their passes would be unpaid."""

    items: Annotated[
        list[DrawnBookingView],
        Meta(description="The first 200 in the spaces that the caller runs, earliest first."),
    ]
    count: int
    not_covered: Amount
    unit: KnownUnit = "day"


class LedgerLineView(Struct, frozen=True):
    """One change of a balance. `amount` is signed, and `balance` is what was left afterwards."""

    number: int
    at: Instant
    kind: Annotated[
        str,
        known(
            "granted", "corrected", "spent", "refunded", "expired", "plan-changed", "plan-stopped", "advanced"
        ),
    ]
    unit: KnownUnit
    amount: Amount
    balance: Amount
    user: Annotated[
        PersonView | None,
        Meta(description="The holder, or the user who spent a group's pass; null once that user is erased."),
    ]
    group: GroupNameView | None
    expires_on: str | None
    booking_id: str | None
    space_id: str | None
    date: Annotated[
        str | None,
        Meta(description="The local date that the pass pays for, or on which a paused plan resumes."),
    ]
    by: Annotated[
        PersonView | None, Meta(description="The user who granted the passes or corrected the balance.")
    ]
    reason: str | None
    valid_until: str | None = None
    cause: Annotated[
        KnownCause | None,
        Meta(
            description="The cause of a line that is not an ordinary charge, refund or expiry. A move refunds "
            "one date and charges another. A `carried` line is the sum of old lines of a full ledger."
        ),
    ] = None
    monthly_amount: Annotated[
        Amount | None,
        Meta(description="The plan's amount, in a line that starts, renews or changes a monthly plan."),
    ] = None
    warnings: Annotated[
        tuple[PolicyWarningView, ...], Meta(description="Only in the response to a grant or correction.")
    ] = ()
    valid_from: Annotated[
        str | None,
        Meta(
            description="The first date of an own-month plan's month. In a `plan-changed` line, the date on which a new plan starts."
        ),
    ] = None


class PassesView(Struct, frozen=True):
    """The balances that a person can spend, their own and their groups', and their ledger, newest first."""

    balances: list[BalanceView]
    ledger: list[LedgerLineView]
    next: str | None = None
    monthly_limits: list[MonthlyLimitView] = []


class BalancesView(Struct, frozen=True):
    """Balances, in the order of their first grants."""

    items: list[BalanceView]
    next: str | None


class LedgerView(Struct, frozen=True):
    """Lines of the ledger, newest first."""

    items: list[LedgerLineView]
    next: str | None


class CostView(Struct, frozen=True, omit_defaults=True):
    """The current cost, in passes, of making or changing a booking."""

    unit: Annotated[
        KnownUnit | None, Meta(description="The kind of pass that is charged; null if no pass is needed.")
    ]
    amount: Annotated[
        Amount, Meta(description="The cost: 0 on a date that is already paid for, and negative for a refund.")
    ]
    balance: Annotated[
        Amount,
        Meta(description="The balance before the booking, including the passes of the person's groups."),
    ]
    affordable: bool
    renews_on: RenewsOn = None
    expired: Annotated[
        Amount, Meta(description="The part of a refund that is lost, because its passes have expired.")
    ] = 0
    left: Annotated[
        Amount | None,
        Meta(description="What can pay for the booking's date, if that differs from `balance`."),
    ] = None
    shortage: ShortageView | None = None
    balance_after: Annotated[
        Amount | None,
        Meta(
            description="The balance after a move, if the move touches another month or a pack's last date."
        ),
    ] = None
    left_after: Annotated[
        Amount | None, Meta(description="What can pay for the booking's date after such a move.")
    ] = None
    unpaid: Unpaid = 0


class ChargesView(Struct, frozen=True):
    """What stays charged for a booking after each action of the front desk. An action that is not possible now is null."""

    cancel: Amount
    no_show: Amount | None
    free: Amount | None


class RefundView(Struct, frozen=True, omit_defaults=True):
    """The passes that a booking has spent, and the refund if it were cancelled or ended now.

    A desk day is not refunded while another booking on that date needs it.
    """

    unit: Annotated[
        KnownUnit | None,
        Meta(description="The kind of pass that was charged; null if nothing was paid for the booking."),
    ]
    paid: Amount
    if_cancelled: Annotated[
        Amount | None,
        Meta(description="The refund if the booking is cancelled; null if the cutoff forbids cancelling."),
    ]
    if_ended: Annotated[
        Amount | None, Meta(description="The refund if the booking is ended early; null if it has not begun.")
    ]
    expired: Annotated[
        Amount,
        Meta(description="What cancelling, or else ending, does not refund because its passes have expired."),
    ] = 0
    charges: Annotated[ChargesView | None, Meta(description="Only for staff.")] = None
    not_covered: Annotated[bool, Meta(description="As `paid.not_covered` of the booking.")] = False
