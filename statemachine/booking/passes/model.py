"""Passes: records, commands and their event. Amounts are days or minutes, depending on the unit (`units.py`)."""

from typing import Literal, NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.units import Unit
from deskraft.statemachine.limits import ADVANCE_KEPT_DAYS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY, Record
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY

LineKind = Literal[
    "granted", "corrected", "spent", "refunded", "expired", "plan-changed", "plan-stopped", "advanced"
]
# The reason for a ledger line; empty for an ordinary booking, cancellation or expiry.
Cause = Literal["", "moved", "unavailable", "staff", "declined", "promotion", "erased", "import"]
NEVER_MS = 1 << 62  # The expiry time of passes that never expire.
# The `expires_ms` of passes that stand for a payment outside Deskraft. It sorts first, so a booking uses them before any real pass.
ELSEWHERE_EXPIRY = 0
# The `account_number` of passes that stand for a payment outside Deskraft. No account has it.
PAID_ELSEWHERE = 0
# In place of a date ordinal: the passes have no such limit. A lot without `valid_from` is a pack.
NO_DATE = 0
LAST_DATE = 3_652_059  # The date ordinal of 9999-12-31.


class AccountKey(NamedTuple):
    """Identifies a pass account by its holder (a user or a group) and its unit. One of the two ids is empty."""

    user_id: str
    group_id: str
    unit: Unit


class Lot(Record, frozen=True):
    """An amount of passes with the same expiry terms.

    `expires_on` is the last date on which the passes can be spent, and `valid_until` is the last date that they can pay for.
    Both are date ordinals, or NO_DATE. `expires_ms` is the end of the earlier of the two dates.

    Only a month of an own-month plan has `valid_from`, the first date that it can pay for. `drawn` marks passes that a booking
    took before their month began (`months.py`).
    """

    amount: int
    expires_on: int = NO_DATE
    expires_ms: int = NEVER_MS
    valid_until: int = NO_DATE
    valid_from: int = NO_DATE
    drawn: bool = False

    @property
    def is_pack(self) -> bool:
        """Whether the lot is a pack, and not a month of an own-month plan. A month of an any-date plan counts as a pack."""
        return self.valid_from == NO_DATE

    @property
    def terms(self) -> tuple[int, int]:
        """The two expiry dates."""
        return self.expires_on, self.valid_until

    @property
    def identity(self) -> tuple[int, int, int, bool]:
        """What distinguishes a lot within its account. A plan's month never merges with a pack that ends on the same date."""
        return self.expires_on, self.valid_until, self.valid_from, self.drawn

    @property
    def priority(self) -> tuple[bool, int, int]:
        """The sort key for spending: a payment made elsewhere, then a plan's own month, then the lot that expires first."""
        return (
            self.expires_ms > ELSEWHERE_EXPIRY and self.is_pack,
            self.expires_ms,
            self.valid_until or LAST_DATE,
        )

    @property
    def order(self) -> tuple[int, int]:
        """The sort key of an account's lots: earliest expiry first."""
        return self.expires_ms, self.valid_until or LAST_DATE

    def covers(self, day: int) -> bool:
        """Return whether the lot can pay for a booking on this local date."""
        return self.valid_from <= day and (not self.valid_until or day <= self.valid_until)


class MonthlyPlan(Record, frozen=True):
    """A grant that repeats on `day_of_month`. Its next renewal is on the date `renews_on`, which begins at `renews_ms`.

    `utc_offset`, in cells, locates midnight as long as the state has no time zone data.
    """

    amount: int
    day_of_month: int
    utc_offset: int
    renews_on: int
    renews_ms: int
    paused: bool = False  # The renewal is overdue, and waits until the holder is unblocked.
    unannounced: int = 0  # The amount of a renewal whose event the timer has not recorded yet.
    own_month: bool = False  # From the next renewal on, each month pays only for its own dates.
    resumed: bool = False  # The overdue renewal follows a pause.
    pending: bool = False  # The plan has granted nothing yet, and starts on `renews_on`.

    @property
    def due_ms(self) -> int:
        """The time at which the plan needs its account's timer."""
        if self.unannounced:
            return 1  # At once.
        return NEVER_MS if self.paused else self.renews_ms


class PlanMonth(Record, frozen=True):
    """A month of a plan that has begun, and the lot that it granted."""

    first_day: int
    last_day: int
    lot: Lot


class Advance(Record, frozen=True):
    """The passes that were drawn ahead for one date, and that no month has paid yet.

    `line` is the ledger line of the latest draw. The retention period of `space_id` applies to all of the date's lines.
    """

    day: int
    amount: int
    space_id: str
    line: int

    @property
    def kept_until_ms(self) -> int:
        """The time after which no refund or renewal can reach the date, so that only the ledger needs to record it."""
        return (self.day + ADVANCE_KEPT_DAYS - EPOCH_DAY) * CELLS_PER_DAY * CELL_MS


class FormerGroup(Record, frozen=True):
    """A deleted group that still owes advances. Its account is deleted when it has none left, but not before `kept_until_ms`."""

    id: str
    name: str
    kept_until_ms: int


def former_key(key: AccountKey, account_number: int) -> AccountKey:
    """Return the key that a group's account has after the group is deleted, when a new group may take its id. No id has a space."""
    return key._replace(group_id=f"{key.group_id} {account_number}")


class PassAccount(Record, frozen=True):
    """The passes of one holder and unit. `number` distinguishes the account from that of a deleted group with the same id.

    `spent` is net of refunds. `lots` holds the remaining passes, earliest expiry first, and adds up to `balance`.
    `granted` includes the `advances`, which are sorted by date. `months` are the latest months that paid advances, newest first.
    """

    key: AccountKey
    number: int
    granted: int = 0
    corrected: int = 0
    spent: int = 0
    expired: int = 0
    lots: tuple[Lot, ...] = ()
    plan: MonthlyPlan | None = None
    advances: tuple[Advance, ...] = ()
    months: tuple[PlanMonth, ...] = ()
    # If this is set, the account has only advances, and its key is a `former_key`.
    former_group: FormerGroup | None = None

    @property
    def balance(self) -> int:
        """The remaining amount, including expired lots whose expiry has not been recorded yet."""
        return self.granted + self.corrected - self.spent - self.expired

    def amount_with(self, terms: tuple[int, int]) -> int:
        """Return the remaining amount of the lot with these expiry dates, or 0. A month of an own-month plan does not count."""
        return next((lot.amount for lot in self.lots if lot.terms == terms and lot.is_pack), 0)

    def amount_of(self, like: Lot) -> int:
        """Return the remaining amount of the lot with the same identity, or 0."""
        identity = like.identity
        return next((lot.amount for lot in self.lots if lot.identity == identity), 0)


class Due(Record, frozen=True):
    """A time range on one local date that must be paid for. `day` is a date ordinal; before rules version 4 it is 0 for a room."""

    unit: Unit
    space_id: str
    day: int
    start_cell: int
    end_cell: int


class Paid(Record, frozen=True):
    """Passes taken from an account; a refund returns them to that account. `line` is the number of the ledger line that charged them."""

    key: AccountKey
    account_number: int
    lot: Lot
    space_id: str = ""
    day: int = 0
    spent_ms: int = 0
    line: int = 0

    def part(self, amount: int) -> Paid:
        """Return a copy with a different amount."""
        return replace(self, lot=replace(self.lot, amount=amount))


class Switch(Record, frozen=True):
    """A step of a refund: the booking `booking_id` got the refunded passes `given`, and gave up as much of the lot `received`.

    `restored_id` names the refunded booking once it is restored, because the switch may then wait in a later cancellation's record.
    """

    booking_id: str
    given: Paid
    received: Lot
    restored_id: str = ""


class Payment(Record, frozen=True):
    """The cost of a booking, and the passes that paid for it. All of a user's bookings on one desk day share the same `Paid`.

    `approved_dues` is the cost of the seat and time that a pending change reverts to if declined. `forfeited` holds the dues
    that can no longer be refunded. `affected_ms` is when a closure or a seat outage affected the booking, which was kept.
    `unseen` marks a waitlist promotion that came too late for the user to notice. `lost` holds the cell ranges that the
    booking had already lost at `recorded_ms`, when its space, its seat or the booking itself last changed. `by_hour` marks a
    desk that is priced in desk hours, even while a desk day pays for its date.
    """

    booking_id: str
    user_id: str
    dues: tuple[Due, ...]
    approved_dues: tuple[Due, ...]
    paid: tuple[Paid, ...]
    forfeited: tuple[Due, ...] = ()
    affected_ms: int = 0
    unseen: bool = False
    lost: tuple[tuple[int, int], ...] = ()
    recorded_ms: int = 0
    by_hour: bool = False


class LedgerLine(Record, frozen=True):
    """One change of a pass balance: `amount` is signed, and `balance` is the new balance. `user_id` is the owner of the booking.

    In a refund, `reverses` is the number of the line that is partly or fully reversed. If the holder was deleted, `key` has the
    user ERASED.
    """

    number: int
    at_ms: int
    key: AccountKey
    kind: LineKind
    amount: int
    balance: int
    expires_on: int = 0
    user_id: str = ""
    booking_id: str = ""
    space_id: str = ""
    day: int = 0
    by_user_id: str = ""
    reason: str = ""
    valid_until: int = 0
    cause: Cause = ""
    reverses: int = 0
    carried: bool = False  # True for the sum of old lines of a full ledger.
    monthly_amount: int = 0  # The plan's amount, in a line that starts, renews or changes a plan.
    valid_from: int = 0  # In a line that sets up a pending plan, the date on which the plan starts.
    group_name: str = ""  # The holder's name, if the holder is a deleted group.


class Adjustment(Record, frozen=True):
    """A change of a pass balance by staff.

    `grant` adds the lot. `correct` needs a reason and may have a negative amount, which is deducted earliest expiry first.
    `set` adds or deducts the difference from the amount that the holder has with the same expiry dates.

    With `applies_to`, a correction changes only the pack with exactly the lot's dates, or only the plan's current month.
    """

    kind: Literal["grant", "correct", "set"]
    key: AccountKey
    lot: Lot
    reason: str = ""
    applies_to: Literal["", "pack", "month"] = ""


class AdjustPasses(Record, frozen=True, tag=300):
    """Grant or correct passes, as staff. Either all items are applied, or none."""

    items: tuple[Adjustment, ...]


class StartPlan(Record, frozen=True, tag=301):
    """Grant passes now and again each month, as staff. `lot` is the first month, and expires at the first renewal.

    If the holder already has a plan of that unit, nothing is granted, and the new amount applies from that plan's next renewal.
    An empty `pays_for` keeps the kind of that plan, and starts a first plan as `any-date`.

    `starts_on` is the first date of an own-month plan, and is refused if the holder has a plan. If that date is still to come,
    `lot` ends on the day before it, and is not granted.
    """

    key: AccountKey
    lot: Lot
    day_of_month: int
    utc_offset: int
    reason: str = ""
    pays_for: Literal["", "any-date", "own-month"] = ""
    starts_on: int = NO_DATE


class StopPlan(Record, frozen=True, tag=302):
    """End a monthly plan, as staff. The holder keeps the current month's passes."""

    key: AccountKey


class Adjusted(Record, frozen=True, tag="passes-adjusted"):
    """The result of a single adjustment: its ledger line, without the reason."""

    line: LedgerLine


class PassesChanged(Record, frozen=True, tag="passes-changed"):
    """Staff changed a balance or a plan, or a plan renewed. Passes spent on bookings emit no event and appear only in the ledger."""

    user_id: str
    group_id: str
    unit: Unit
    kind: LineKind
    amount: int
    balance: int
    by_user_id: str
    at_ms: int


PassCommand = AdjustPasses | StartPlan | StopPlan
PassEvent = PassesChanged
