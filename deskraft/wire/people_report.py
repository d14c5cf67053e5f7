"""The report by person, with which an administrator closes a month."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.bookings import PersonView
from deskraft.wire.fields import known
from deskraft.wire.passes import Amount


class UsageView(Struct, frozen=True):
    """Booked hours, the passes that were charged less those that were refunded, and no-shows."""

    desk_hours: Amount
    room_hours: Amount
    charged_desk_hours: Amount
    charged_room_hours: Amount
    charged_days: Amount
    no_shows: int


class PersonUsageView(UsageView, frozen=True):
    """The row of a member, of the guests with one name, or of all people whose names have been deleted."""

    kind: Annotated[str, known("member", "guest", "anonymous")]
    name: Annotated[str, Meta(description="A member's display name or login, or a guest's name.")]
    user: PersonView | None


class PeopleReportView(Struct, frozen=True):
    """The usage between two local dates, inclusive: members by name, then guests, then the anonymous row."""

    space_id: str | None
    first_date: str
    last_date: str
    total: UsageView
    rows: list[PersonUsageView]
    charges_incomplete: Annotated[
        bool, Meta(description="The ledger has lost the dates of charges that may belong to these days.")
    ]
