"""The reference model: settings and bookings as plain values. Times are minutes since the epoch; users are identified by username."""

from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from functools import cache
from zoneinfo import ZoneInfo

ADMIN, STAFF, GUEST = "admin", "sam", "guest"
MEMBERS = ("ann", "bob", "cat")
GROUP = "team"
DAY = 24 * 60


@cache
def minute_of(text):
    return int(datetime.fromisoformat(text).timestamp()) // 60


@cache
def _minute_at(timezone, day, minutes):
    midnight = datetime.combine(day, time(), ZoneInfo(timezone))
    return int((midnight + timedelta(minutes=minutes)).timestamp()) // 60


@cache
def _local(timezone, minute):
    return datetime.fromtimestamp(minute * 60, ZoneInfo(timezone))


@cache
def instant(minute):
    return datetime.fromtimestamp(minute * 60, ZoneInfo("Europe/Moscow")).isoformat()


@cache
def _steps(start, end):
    return frozenset(range(start, end, 5))


@dataclass(frozen=True)
class Place:
    space: str
    seat: str  # Empty in a waitlist entry that accepts any seat.
    start: int
    end: int

    @property
    def time(self):
        """Return the start minutes of the five-minute steps between `start` and `end`."""
        return _steps(self.start, self.end)

    def overlaps(self, other):
        return self.start < other.end and other.start < self.end

    def covers(self, other):
        return self.start <= other.start and other.end <= self.end

    def __repr__(self):
        return f"{self.space}/{self.seat or 'any'} {instant(self.start)[:16]}..{instant(self.end)[11:16]}"


@dataclass(frozen=True)
class Booking:
    id: str
    owner: str
    place: Place
    status: str
    checked_in: bool

    @property
    def live(self):
        return self.status in ("confirmed", "requested")


@dataclass
class Space:
    id: str
    zone_of_seat: dict[str, str]
    # Opening hours per weekday, Monday first, in minutes after local midnight.
    week: list[tuple[int, int] | None]
    timezone: str = "Europe/Moscow"
    slot: int = 60
    grace: int = 0
    policy: dict = field(default_factory=dict)
    group_policy: dict | None = None
    zones: dict[str, dict] = field(default_factory=dict)
    special_days: dict[date, tuple[int, int] | None] = field(default_factory=dict)
    outages: dict[str, Place] = field(default_factory=dict)
    retired_seats: set[str] = field(default_factory=set)
    rooms: frozenset[str] = frozenset()
    room_policy: dict = field(default_factory=dict)
    room_gap: int = 0

    def local(self, minute):
        return _local(self.timezone, minute)

    def date_of(self, minute):
        return self.local(minute).date()

    def minute_at(self, day, minutes):
        return _minute_at(self.timezone, day, minutes)

    def slots_on(self, day):
        """Return the start minutes of the slots on a local date."""
        hours = self.special_days.get(day, self.week[day.weekday()])
        if hours is None:
            return range(0)
        return range(self.minute_at(day, hours[0]), self.minute_at(day, hours[1]) - self.slot + 1, self.slot)

    def is_open(self, minute):
        day = self.date_of(minute)
        hours = self.special_days.get(day, self.week[day.weekday()])
        return hours is not None and self.minute_at(day, hours[0]) <= minute < self.minute_at(day, hours[1])

    def zone_rule(self, seat):
        return self.zones.get(self.zone_of_seat[seat], {})


@dataclass
class Model:
    now: int
    spaces: dict[str, Space]
    group: set[str] = field(default_factory=set)
    deputies: dict[str, str] = field(default_factory=dict)  # Maps a member to the member's deputy.
    # Personal policies, keyed by (member, space id).
    own_policies: dict[tuple[str, str], dict] = field(default_factory=dict)
    barred: dict[str, tuple[int, int]] = field(default_factory=dict)
    bookings: dict[str, Booking] = field(default_factory=dict)
    # Maps a booking with a pending change to its approved seat and time.
    approved: dict[str, Place] = field(default_factory=dict)
    # Maps a booking that was cancelled after its start to the minutes used.
    used: dict[str, int] = field(default_factory=dict)
    # Maps a booking that was cancelled after over 15 minutes of use to the used period.
    visits: dict[str, Place] = field(default_factory=dict)
    # For stays that changed seats: the running booking's id by each earlier part's id, and the stay's first minute.
    stays: dict[str, str] = field(default_factory=dict)
    began: dict[str, int] = field(default_factory=dict)
    # Ids of bookings that the waitlist created at short notice and that the owner has not yet checked in to or changed.
    unseen: set[str] = field(default_factory=set)
    # The bookings that a waitlist entry got after its start, in a space with a check-in deadline.
    promoted_late: set[str] = field(default_factory=set)
    # The unseen bookings that stay free because their check-in deadline has not come.
    awaited: set[str] = field(default_factory=set)

    def is_returnable(self, booking_id, start):
        """Return whether a booking is a late promotion that can still be cancelled for free."""
        return booking_id in self.unseen and (self.now <= start + 15 or booking_id in self.awaited)

    def lost(self, place):
        """Return the five-minute steps of `place` that are unusable because the space is closed or the seat is out of service or retired."""
        space = self.spaces[place.space]
        out = space.outages[place.seat].time if place.seat in space.outages else ()
        is_retired = place.seat in space.retired_seats
        return {step for step in place.time if is_retired or step in out or not space.is_open(step)}

    def is_disrupted(self, place):
        return any(step + 5 > self.now for step in self.lost(place))

    def is_room(self, place):
        return place.seat in self.spaces[place.space].rooms

    def policy(self, owner, space_id, seat=""):
        """Return the one policy that applies. The order of precedence is room policy, personal policy, group policy, space policy."""
        space = self.spaces[space_id]
        if seat in space.rooms:
            return space.room_policy
        of_group = space.group_policy if owner in self.group else None
        return space.policy | (of_group or {}) | self.own_policies.get((owner, space_id), {})

    def held(self, booking):
        """Return the seats and times that the booking blocks for other users: two while a change awaits approval."""
        if not booking.live:
            return []
        return [booking.place, *([self.approved[booking.id]] if booking.id in self.approved else [])]

    def approved_place(self, booking):
        """Return the booking's confirmed seat and time, ignoring a pending change, or None if nothing is confirmed."""
        return booking.place if booking.status == "confirmed" else self.approved.get(booking.id)

    def current(self):
        """Return the live bookings that have not ended, newest first."""
        return [each for each in reversed(self.bookings.values()) if each.live and each.place.end > self.now]


def is_staff(actor):
    return actor in (STAFF, ADMIN)
