"""The records of a space's configuration: hours, dated exceptions, policies and seat details.

They stand beside `Space`, not in it: a space that no administrator has changed since the cluster was born has
none of them, and books by the shortest way.

Hours are minutes after local midnight. The state machine has no time zone database; the
node that takes a change of hours sends the zone's UTC offsets with it (`closing.py`).
"""

from __future__ import annotations

from bisect import bisect_right
from typing import Literal

from deskraft.statemachine.record import CELL_SECONDS, Record
from deskraft.statemachine.spaces.spaces.seat_fields import FieldValue, SeatField

DAYS_OF_WEEK = 7
Attribute = Literal["monitor", "window", "quiet", "accessible"]
OnAffected = Literal["keep", "cancel"]
# A time zone: from which cell on its clocks are how many cells ahead of UTC. In order, beginning with cell 0.
Offsets = tuple[tuple[int, int], ...]


class Hours(Record, frozen=True):
    """When a day begins and ends for a space. Equal: closed that day. `closes_minutes` may be 1440 (24:00)."""

    opens_minutes: int
    closes_minutes: int

    @property
    def closed(self) -> bool:
        """Whether nobody gets in that day."""
        return self.opens_minutes >= self.closes_minutes


CLOSED = Hours(0, 0)


class Policy(Record, frozen=True):
    """Booking limits. 0 is "no such limit"; all are off until an administrator sets them."""

    horizon_days: int = 0  # how far ahead a booking may begin
    longest_minutes: int = 0  # of one booking
    live_bookings: int = 0  # of a user in the space that have not ended
    daily_bookings: int = 0  # of a user in the space that begin on one local day
    one_seat_at_a_time: bool = False
    cancel_cutoff_minutes: int = 0  # before the start, from when on a user can no longer cancel
    gap_minutes: int = 0  # between two bookings of a user in the space
    # Of a user in the space, by the local day, week or month in which a booking begins.
    daily_minutes: int = 0
    weekly_minutes: int = 0
    monthly_minutes: int = 0
    one_seat_everywhere: bool = False  # a booking here excludes simultaneous ones in other spaces
    notice_minutes: int = 0  # before the start, by when it has to be booked
    approval_minutes: int = 0  # for which staff can approve a booking; 0: it has not to
    passes_required: bool = False  # a booking spends desk days or room hours


NO_POLICY = Policy()


class SpecialDays(Record, frozen=True):
    """Local dates, both inclusive, on which other hours hold than those of their weekdays. A date is a day's ordinal
    (`date.toordinal`): 1 is 0001-01-01.
    """

    first_day: int
    last_day: int
    hours: Hours
    reason: str


class ZoneRules(Record, frozen=True):
    """A zone whose seats are for the members of some groups, in the order of their ids; for everybody else from `release_minutes` before
    the start of a booking on, 0: never. `hidden`: who is not in the groups never sees its seats, released or not.

    `approval_minutes`: for which staff can approve a booking there; 0: as everywhere in the space. Without groups, it is for everybody.
    """

    zone: str
    groups: tuple[str, ...]
    release_minutes: int = 0
    hidden: bool = False
    approval_minutes: int = 0
    passes_required: bool = False


class GroupPolicy(Record, frozen=True):
    """A group's policy in a space; it overrides the space's."""

    group_id: str
    policy: Policy


class DayPart(Record, frozen=True):
    """A part of the day that people take as one, such as the morning: minutes after local midnight. Its slots are those that lie in it."""

    name: str
    starts_minutes: int
    ends_minutes: int


class SpaceRules(Record, frozen=True, tag="space-rules"):
    """The rules of a space beyond those it was made with. `week` begins with Monday; an empty one stands for the hours of `Space` on
    every day. `special_days` are in order and do not overlap. `zones` are in the order of their names; an unlisted zone is open to
    everybody. The first of `group_policies` that matches a user's groups applies. `day_parts` are in the order in which they are
    shown, and may overlap. `anonymous`: occupants are hidden, regardless of their own settings.
    """

    space_id: str
    retired: bool = False
    week: tuple[Hours, ...] = ()
    special_days: tuple[SpecialDays, ...] = ()
    policy: Policy = NO_POLICY
    zones: tuple[ZoneRules, ...] = ()
    group_policies: tuple[GroupPolicy, ...] = ()
    day_parts: tuple[DayPart, ...] = ()
    seat_fields: tuple[SeatField, ...] = ()  # in the order in which they are shown
    anonymous: bool = False
    keep_history_months: int = 0  # a booking is anonymised this long after it ends; 0: never
    room_policy: Policy | None = None  # for everybody's room bookings, instead of any other policy
    room_gap_minutes: int = 0  # for which a room stays empty between two bookings


class Outage(Record, frozen=True):
    """A seat cannot be used for the half-open range of cells `[start_cell, end_cell)`."""

    start_cell: int
    end_cell: int
    reason: str


class SeatDetails(Record, frozen=True, tag="seat"):
    """A seat's details beyond its id and label. A retired one is no longer in its space's list of seats; its
    bookings, past and kept, stay.
    """

    space_id: str
    seat_id: str
    label: str
    zone: str = ""
    attributes: tuple[Attribute, ...] = ()
    x: int | None = None
    y: int | None = None
    retired: bool = False
    outages: tuple[Outage, ...] = ()  # in order, not overlapping
    values: tuple[FieldValue, ...] = ()  # of the `seat_fields` of the space, in the order of their ids
    floor: str = ""  # on whose plan it stands
    turn: int = 0  # there, clockwise, in degrees
    # In hundredths of the plan's unit: its size before it is turned (0: the usual one), and its distance from `x` and `y`.
    width: int = 0
    height: int = 0
    offset_x: int = 0
    offset_y: int = 0
    kind: Literal["", "room"] = ""  # empty: a desk
    capacity: int = 0  # of a room: how many people it holds, the organiser included


class SpaceChange(Record, frozen=True, tag="space-change"):
    """The answer to a change of a space or of one of its seats. `revision` is the new one of the space."""

    space_id: str
    seat_id: str  # empty: the space itself
    revision: str
    affected: int
    cancelled: int


class Affected(Record, frozen=True, tag="affected"):
    """A change would touch accepted bookings, and the request did not name this list of them."""

    count: int
    token: str


class Limit(Record, frozen=True, tag="limit"):
    """The cause of a refusal: the limit, in the unit of its policy (0: there is no number), and what would be allowed.

    `until_ms`: when time alone ends the refusal; 0: never. `next_cell`: the first start for which this limit does not forbid the same;
    0: there is none. `left`: how much of the limit is left, where it is an amount of time. `groups`: the groups that the seat is
    reserved for until then.
    """

    value: int
    until_ms: int = 0
    next_cell: int = 0
    left: int | None = None
    groups: tuple[str, ...] = ()


class Seat(Record, frozen=True):
    """One desk of a space. `label` is what people read on the desk."""

    id: str
    label: str


class Space(Record, frozen=True, tag="space"):
    """A coworking. Opening hours are minutes after local midnight; `closes_minutes` may be 1440 (24:00)."""

    id: str
    name: str
    timezone: str
    opens_minutes: int
    closes_minutes: int
    slot_minutes: int
    seats: tuple[Seat, ...]
    revision: str

    @property
    def slot_cells(self) -> int:
        """Length of one slot in cells."""
        return self.slot_minutes * 60 // CELL_SECONDS


class NewSpace(Record, frozen=True):
    """A space as an administrator describes it; it has no revision yet."""

    id: str
    name: str
    timezone: str
    opens_minutes: int
    closes_minutes: int
    slot_minutes: int
    seats: tuple[Seat, ...]


class Timetable(Record, frozen=True):
    """When a space is open: its hours from Monday on, their exceptions, and its time zone."""

    week: tuple[Hours, ...]
    special_days: tuple[SpecialDays, ...]
    offsets: Offsets


class Review(Record, frozen=True):
    """The bookings that a large change affects, as the node that took it found them at log time `at_ms`."""

    count: int
    token: str
    at_ms: int


class PendingChange(Record, frozen=True):
    """A large change whose bookings are kept or cancelled by later entries, from a seat and a UTC day on.

    It affects those of a space, or of `seat_id` alone, in the ranges of `closing`, or in what the second of `timetables` closes.
    """

    revision: str
    space_id: str
    seat_id: str
    closing: tuple[tuple[int, int], ...]
    timetables: tuple[Timetable, Timetable] | None
    by_user_id: str
    then: OnAffected
    reason: str
    reviewed_at_ms: int
    at_ms: int
    due_ms: int
    next_seat_id: str = ""
    next_day: int = 0
    seat_ids: tuple[str, ...] = ()  # if given, these seats alone
    shrunk: tuple[str, ...] = ()  # rooms whose meetings are affected too, if they no longer fit


class ChangeConsent(Record, frozen=True):
    """What to do with the accepted bookings that a change affects. `token` identifies the list that the caller saw (empty: none); if the
    list differs, the change is refused. With a `review`, the token is compared with that, and later entries settle the bookings.
    """

    token: str
    then: OnAffected
    reason: str
    review: Review | None = None


class CreateSpace(Record, frozen=True, tag=8):
    """A new coworking. For administrators, as all that changes spaces and seats."""

    space: NewSpace


class ReviseSpace(Record, frozen=True, tag=9):
    """A space's new settings, except its seats, computed from its revision `base_revision`.

    `closing` is the time that is open before the change and not after it, as ranges of cells up to `until_cell`. `windows` are the
    slots after it, `(start_cell, slot_count)` in rising order, of the days with waitlist entries.

    From version 3 on, `offsets` replace `closing`: those of the time zone before the change, and after it.
    """

    space_id: str
    base_revision: str
    name: str
    timezone: str
    slot_minutes: int
    rules: SpaceRules
    closing: tuple[tuple[int, int], ...]
    until_cell: int
    consent: ChangeConsent
    windows: tuple[tuple[int, int], ...] = ()
    offsets: tuple[Offsets, Offsets] | None = None


class PutSeat(Record, frozen=True, tag=10):
    """A new seat, or how a known one is from now on, worked out from the space's revision `base_revision`."""

    base_revision: str
    new: bool
    details: SeatDetails
    consent: ChangeConsent


class SpaceCreated(Record, frozen=True, tag="space-created"):
    """A space was created."""

    space: Space
    at_ms: int


class SpaceRevised(Record, frozen=True, tag="space-revised"):
    """An administrator changed a space: its name, zone, slot length, hours, exceptions or policy; or retired it."""

    space: Space
    rules: SpaceRules
    by_user_id: str
    at_ms: int


class SeatRevised(Record, frozen=True, tag="seat-revised"):
    """An administrator added a seat, or changed or retired one. `revision` is the new one of its space."""

    details: SeatDetails
    revision: str
    by_user_id: str
    at_ms: int


def named_groups(rules: SpaceRules) -> set[str]:
    """The groups that the rules of a space name."""
    return {group_id for zone in rules.zones for group_id in zone.groups} | {
        each.group_id for each in rules.group_policies
    }


def seat_name(space_id: str, seat_id: str) -> str:
    """One text for a seat; the length in front keeps two pairs from having the same one."""
    return f"{len(space_id)}:{space_id}{seat_id}"


def _first_day(days: SpecialDays) -> int:
    return days.first_day


def hours_on(rules: SpaceRules | Timetable, usual: Hours, day: int) -> Hours:
    """The hours of a local date, given as its ordinal. `usual` are those of the space where no weekday has its own."""
    special = rules.special_days
    if special:
        at = bisect_right(special, day, key=_first_day)
        if at and special[at - 1].last_day >= day:
            return special[at - 1].hours
    return rules.week[(day - 1) % DAYS_OF_WEEK] if rules.week else usual  # day 1 was a Monday


SpaceCommand = CreateSpace | ReviseSpace | PutSeat
SpaceEvent = SpaceCreated | SpaceRevised | SeatRevised
