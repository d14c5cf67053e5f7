"""Passes: records, the command and its event. Amounts are days for the unit `day`, and minutes for `room_hour`."""

from __future__ import annotations

from typing import Literal, NamedTuple

from deskraft.statemachine.record import Record

Unit = Literal["day", "room_hour"]
UNITS: tuple[Unit, ...] = ("day", "room_hour")
LineKind = Literal["granted", "corrected", "spent", "refunded", "expired"]
NEVER_MS = 1 << 62  # the expiry of passes that have none


class AccountKey(NamedTuple):
    """Whose passes, a user's or a group's, and of which unit. One of the two ids is empty."""

    user_id: str
    group_id: str
    unit: Unit


class Lot(Record, frozen=True):
    """Passes that can be spent until `expires_ms`, the end of the date `expires_on` (an ordinal; 0: they do not expire)."""

    amount: int
    expires_on: int = 0
    expires_ms: int = NEVER_MS


class PassAccount(Record, frozen=True):
    """The passes of one holder and unit. `number` tells it from an earlier account of a group with the same id.

    `spent` is net of refunds. `lots` are what is left, earliest expiry first, and add up to `balance`.
    """

    key: AccountKey
    number: int
    granted: int = 0
    corrected: int = 0
    spent: int = 0
    expired: int = 0
    lots: tuple[Lot, ...] = ()

    @property
    def balance(self) -> int:
        """What is left, with lots whose expiry is due but not booked yet."""
        return self.granted + self.corrected - self.spent - self.expired


class Due(Record, frozen=True):
    """Time that has to be paid for: a room's, or a desk's on one local date (an ordinal; 0 for a room)."""

    unit: Unit
    space_id: str
    day: int
    start_cell: int
    end_cell: int


class Paid(Record, frozen=True):
    """Passes that were taken from an account, and go back there. A desk day names its space and date."""

    key: AccountKey
    account_number: int
    lot: Lot
    space_id: str = ""
    day: int = 0


class Payment(Record, frozen=True):
    """What a booking costs and what paid for it. All of a person's bookings on one desk day hold the same `Paid`.

    `approved_dues` are those of the place that a pending change falls back on.
    """

    booking_id: str
    user_id: str
    dues: tuple[Due, ...]
    approved_dues: tuple[Due, ...]
    paid: tuple[Paid, ...]


class LedgerLine(Record, frozen=True):
    """One change of a balance: `amount` is signed, and `balance` is the result. `user_id` is whose booking it was."""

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


class Adjustment(Record, frozen=True):
    """A grant adds the lot. A correction needs a reason, and may have a negative amount, which is taken earliest expiry first.
    `set` grants or takes away the difference to what the holder has with that expiry.
    """

    kind: Literal["grant", "correct", "set"]
    key: AccountKey
    lot: Lot
    reason: str = ""


class AdjustPasses(Record, frozen=True, tag=300):
    """Grant or correct passes, as staff: all of these, or none."""

    items: tuple[Adjustment, ...]


class Adjusted(Record, frozen=True, tag="passes-adjusted"):
    """The result of a single adjustment: its line in the ledger, without the reason."""

    line: LedgerLine


class PassesChanged(Record, frozen=True, tag="passes-changed"):
    """Staff has granted or corrected passes. What bookings spend is in the ledger only."""

    user_id: str
    group_id: str
    unit: Unit
    kind: LineKind
    amount: int
    balance: int
    by_user_id: str
    at_ms: int


def in_units(unit: Unit, amount: int) -> int | float:
    """An amount as people see it: days, or hours."""
    if unit == "day":
        return amount
    return round(amount / 60, 4) if amount % 60 else amount // 60


PassCommand = AdjustPasses
PassEvent = PassesChanged
