"""The records of earlier settings. A record was in force until `until_cell`; the tables hold what applies
since then.
"""

from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import Hours, SpecialDays


class Terms(Record, frozen=True):
    """The facts about a user that decide flat rates. The terms of an administrator or a blocked user are
    empty.

    `groups` has only the groups whose limits set `passes_required` in some space. `own` has the spaces in
    which the user's own limits set it, with its value.
    """

    groups: tuple[str, ...] = ()
    own: tuple[tuple[str, bool], ...] = ()


NO_TERMS = Terms()


class GroupPricing(Record, frozen=True):
    """A group whose limits set `passes_required` in a space. `name` outlives the group."""

    group_id: str
    passes_required: bool
    name: str = ""


class Pricing(Record, frozen=True):
    """Whether a space requires passes, and the groups that differ, in their order of precedence."""

    passes_required: bool = False
    groups: tuple[GroupPricing, ...] = ()


NO_PRICING = Pricing()


class Opening(Record, frozen=True):
    """When a space is open. `week` begins with Monday."""

    timezone: str
    slot_minutes: int
    week: tuple[Hours, ...]
    special_days: tuple[SpecialDays, ...]
    retired: bool


class SeatState(Record, frozen=True):
    """The details of a seat that reports depend on. `outages` are half-open cell ranges."""

    retired: bool
    is_room: bool
    zone: str
    outages: tuple[tuple[int, int], ...]


class PastTerms(Record, frozen=True):
    """A user's terms from `since_cell` on. `user_id` is ERASED after erasure or the retention period.

    `is_presumed`: the user had left before terms were stored. Nothing shows since when these applied, so they
    give the user no row in a report.
    """

    number: int
    user_id: str
    since_cell: int
    until_cell: int
    terms: Terms
    is_presumed: bool = False


class PastPricing(Record, frozen=True):
    """A space's earlier pricing."""

    number: int
    space_id: str
    until_cell: int
    pricing: Pricing


class PastOpening(Record, frozen=True):
    """A space's earlier opening times."""

    number: int
    space_id: str
    until_cell: int
    opening: Opening


class PastZone(Record, frozen=True):
    """A time zone that a space had from `since_cell` on, while it had never been booked."""

    number: int
    space_id: str
    since_cell: int
    until_cell: int
    timezone: str


class PastSeat(Record, frozen=True):
    """A seat's earlier state, or None if the seat did not exist. `label` outlives a deleted seat."""

    number: int
    space_id: str
    seat_id: str
    until_cell: int
    state: SeatState | None
    label: str = ""


class WithdrawnDesk(Record, frozen=True):
    """The terms that a fixed desk lost at `until_cell`, before it had a past. Only imports read them."""

    number: int
    user_id: str
    space_id: str
    seat_id: str
    first_day: int
    last_day: int
    weekdays: int
    until_cell: int
