"""The report by person, with which an administrator closes a month."""

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.bookings import KnownUnit, PersonView
from deskraft.wire.fields import known
from deskraft.wire.groups import GroupNameView
from deskraft.wire.passes import Amount
from deskraft.wire.spaces import SettingsIncomplete

SALE_KINDS = ("pack", "plan", "correction", "imported", "not_covered")
# Maps each field of `SoldView` to its kind of sale and its unit.
SOLD_FIELDS = {
    f"{kind}_{unit}s": (kind, unit) for unit in ("desk_hour", "room_hour", "day") for kind in SALE_KINDS
}


class SaleView(Struct, frozen=True):
    """An item for an invoice: a pack, a plan's month, a correction, an imported balance, or a booked date that no plan covers."""

    date: str
    kind: Annotated[str, known(*SALE_KINDS)]
    unit: KnownUnit
    amount: Amount
    until: Annotated[str | None, Meta(description="The last date of a plan's month.")]
    reason: str | None


class FlatRateView(Struct, frozen=True):
    """A space that requires passes, where a member books without them, with the dates within the report."""

    space_id: str
    group: Annotated[
        GroupNameView | None,
        Meta(description="The group whose policy exempts the member; null for a personal policy."),
    ]
    date: str = ""
    until: str = ""


class FixedDeskPeriodView(Struct, frozen=True):
    """A fixed desk, with its first and last date within the report's dates."""

    space_id: str
    seat_id: str
    label: str
    date: str
    until: str


class SoldView(Struct, frozen=True, kw_only=True):
    """The sums of the sales, by kind and unit."""

    pack_desk_hours: Amount = 0
    plan_desk_hours: Amount = 0
    correction_desk_hours: Amount = 0
    imported_desk_hours: Amount = 0
    not_covered_desk_hours: Amount = 0
    pack_room_hours: Amount = 0
    plan_room_hours: Amount = 0
    correction_room_hours: Amount = 0
    imported_room_hours: Amount = 0
    not_covered_room_hours: Amount = 0
    pack_days: Amount = 0
    plan_days: Amount = 0
    correction_days: Amount = 0
    imported_days: Amount = 0
    not_covered_days: Amount = 0


class UsageView(SoldView, frozen=True):
    """Booked hours, the passes that were charged less those that were refunded, no-shows, and the sums of the sales."""

    desk_hours: Amount
    room_hours: Amount
    charged_desk_hours: Amount
    charged_room_hours: Amount
    charged_days: Amount
    no_shows: int


class PersonUsageView(UsageView, frozen=True):
    """The row of a member, of a group, of the guests with one name, or of all people whose names have been deleted."""

    kind: Annotated[str, known("member", "group", "guest", "anonymous")]
    name: Annotated[str, Meta(description="A member's display name or login, or a group's or guest's name.")]
    user: PersonView | None
    group: GroupNameView | None = None
    sales: list[SaleView] = []
    flat_rates: list[FlatRateView] = []
    fixed_desks: list[FixedDeskPeriodView] = []


class PeopleReportView(Struct, frozen=True):
    """The usage between two local dates, inclusive: members by name, then groups, guests and the anonymous row."""

    space_id: str | None
    first_date: str
    last_date: str
    total: UsageView
    rows: list[PersonUsageView]
    charges_incomplete: Annotated[
        bool, Meta(description="The ledger has lost the dates of charges that may belong to these days.")
    ]
    has_sales: Annotated[
        bool,
        Meta(
            description="False in a report on one of several spaces, because passes are sold for all spaces."
        ),
    ] = False
    sales_incomplete: Annotated[
        bool, Meta(description="A full ledger has lost the dates of sales that may belong to these days.")
    ] = False
    settings_incomplete: SettingsIncomplete = False
