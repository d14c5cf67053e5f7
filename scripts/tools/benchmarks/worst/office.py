"""Builds the large state that all worst cases start from.

Rows are written directly to the stores, as when loading a snapshot, because commands would take minutes. The space `hq` is open
around the clock, and its day 0 is fully booked. On the following days all waitlist entries ask for any seat; seats are free,
but a policy prevents each promotion.
"""

from datetime import UTC, date, datetime
from hashlib import sha256

from deskraft.api.core.local_time import grid_for
from deskraft.statemachine import limits
from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.accounts.user_limits.model import OwnLimits, OwnPolicy
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, DayGrid, SeatBooked
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.booking.waitlist.model import WaitlistEntry
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_SECONDS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import (
    GroupPolicy,
    NewSpace,
    Policy,
    Seat,
    SeatDetails,
    Space,
    SpaceRules,
    ZoneRules,
)
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSION
from scripts.tools.benchmarks.worst.sizes import Size
from scripts.tools.model.builders import HOUR, TODAY, World

ADMIN = "root"
# A user with hundreds of bookings, the maximum of waitlist entries, and an exhausted monthly quota.
MEMBER = "ann"
REGULAR = "bob"  # A user with hundreds of bookings and quotas that are checked but never reached.
SPACE = "hq"
REVISION = "1.0"
ORIGIN = Origin("192.0.2.1", "Firefox", "salt")
MEMBER_BOOKINGS = 700
SEATS_ELSEWHERE = 20  # Seats in each space other than SPACE.
LINES_A_DAY = limits.MAX_WAITING_PER_DAY // limits.MAX_WAITING_PER_SLOT
EMPTY_DAY = 100  # The first day from which nothing is booked.

_PLENTY = 1_000_000
GENEROUS = Policy(
    live_bookings=_PLENTY, daily_bookings=_PLENTY, weekly_minutes=_PLENTY, monthly_minutes=_PLENTY
)
USED_UP = Policy(live_bookings=_PLENTY, weekly_minutes=_PLENTY, monthly_minutes=120)
ONE_SEAT = Policy(live_bookings=_PLENTY, one_seat_at_a_time=True, monthly_minutes=_PLENTY)


def cell(day: int, hour: int = 0) -> int:
    """Return the five-minute cell at which an hour of a day begins. Day 0 is tomorrow."""
    return (TODAY + 1 + day) * CELLS_PER_DAY + hour * HOUR


def date_of(day: int) -> date:
    """Return the date of a day number. Day 0 is tomorrow."""
    return datetime.fromtimestamp(cell(day) * CELL_SECONDS, UTC).date()


def secret_hash(name: str) -> bytes:
    """Return the hash under which the state stores a secret."""
    return sha256(name.encode()).digest()


def seats(count: int) -> tuple[Seat, ...]:
    """Return `count` seats with the ids `s0`, `s1` and so on."""
    return tuple(Seat(f"s{number}", f"Desk {number}") for number in range(count))


class Office(World):
    """A state filled with spaces, users, bookings and waitlists at a given size. `accounts.fill` adds the other tables."""

    def __init__(self, size: Size, version: int = VERSION) -> None:
        state = State()
        state.version = version
        super().__init__(state, spaces=(NewSpace(SPACE, "HQ", "UTC", 0, 1440, 60, seats(size.seats)),))
        self.size = size
        # Leave room for a few more registrations.
        self.people = [f"p{number}" for number in range(size.people - 10)]
        self.groups = [f"g{number}" for number in range(max(3, size.table(limits.MAX_GROUPS) - 1))]
        self.line_days = max(7, size.waiters // limits.MAX_WAITING_PER_DAY)
        self.waiters: list[WaitlistEntry] = []
        self.held_by_waiters: list[Booking] = []
        self.held: dict[str, list[Booking]] = {}
        self._grids: dict[tuple[str, int, int], DayGrid] = {}
        for person in self.people:
            state.accounts.put_user(User(person, person, person, "hash", "user", self.now_ms, REVISION))
        self._add_spaces()
        self._add_waiters()
        self._add_members_bookings()
        self._add_other_bookings()
        self._fill_feed()

    @property
    def space(self) -> Space:
        """Return the main space, which holds the bookings and waitlists."""
        return self.state.spaces.by_id[SPACE]

    def want(self, booking_id: str, seat: int | None, start: int, slots: int = 1) -> BookSeat:
        """Build a booking command for the seat with number `seat`, or for any seat if `seat` is None."""
        key = (self.space.revision, start, slots)
        if key not in self._grids:
            self._grids[key] = grid_for(self.space, start, slots, self.state.spaces.rules[SPACE])
        return BookSeat(booking_id, SPACE, "" if seat is None else f"s{seat}", start, slots, self._grids[key])

    def envelope_of(self, command: Command, user_id: str) -> bytes:
        """Encode `command` in the envelope that a node would propose for the user."""
        origin = ORIGIN if RULES[type(command)].attributed else None
        return self.envelope(command, session=f"s-{user_id}", origin=origin)

    def prepare(self, command: Command, user_id: str = ADMIN) -> None:
        """Apply a setup command for a case. Raises RuntimeError if it is rejected."""
        (outcome,) = self.batch(self.envelope_of(command, user_id))
        if not outcome.ok:
            raise RuntimeError(f"the preparation {type(command).__name__} was refused: {outcome.code}")

    def add_booking(self, user_id: str, seat: int, start: int) -> Booking:
        """Store a one-hour booking directly, bypassing the policies."""
        state = self.state
        name = f"b{len(state.bookings.by_id)}"
        booking = Booking(
            name, SPACE, f"s{seat}", user_id, start, start + HOUR, "confirmed", self.now_ms, 0, REVISION
        )
        days = state.occupancy.seat(SPACE, booking.seat_id)
        if days is None or not state.occupancy.claim(days, booking.start_cell, booking.end_cell):
            raise RuntimeError(f"no room for {booking}")
        state.bookings.add(booking)
        return booking

    def _add_spaces(self) -> None:
        size, state = self.size, self.state
        # Rules name neither of the first two groups: g0 serves as the large group, and g1 must stay removable.
        named = self.groups[2:]
        zones = tuple(
            ZoneRules(f"z{number:03}", tuple(sorted(named[: limits.MAX_GROUPS_PER_USER])))
            for number in range(size.table(limits.MAX_ZONES))
        )
        policies = tuple(GroupPolicy(each, GENEROUS) for each in named)
        state.spaces.put_rules(SpaceRules(SPACE, policy=ONE_SEAT, zones=zones, group_policies=policies))
        for number, seat in enumerate(self.space.seats):
            zone = zones[number % len(zones)].zone if number % 10 == 5 else "open"
            state.put_seat_details(
                SeatDetails(SPACE, seat.id, seat.label, zone, ("monitor",), number, number)
            )
        for number in range(size.table(limits.MAX_SPACES) - 2):
            name = f"space{number}"
            state.put_space(
                Space(name, name, "Europe/Berlin", 480, 1320, 60, seats(SEATS_ELSEWHERE), REVISION)
            )

    def _add_waiters(self) -> None:
        """Add waitlist entries that cannot be promoted.

        Each user has already booked the first of the two requested hours. Half of the users are limited to one seat at a time,
        and the other half have exhausted their quota.
        """
        lines = self.line_days * LINES_A_DAY
        for number in range(self.size.waiters - 1):  # Leave room for one more waitlist entry.
            person = number // limits.MAX_WAITING_PER_USER
            user_id = self.people[person] if person else MEMBER
            if person % 2 == 0:
                self.state.accounts.put_own_limits(OwnLimits(user_id, (OwnPolicy(SPACE, USED_UP),)))
            start = self.line_start(number)
            self.held_by_waiters.append(self.add_booking(user_id, number // lines, start))
            want = self.want(f"promoted{number}", None, start, 2)
            waiter = WaitlistEntry(f"w{number}", user_id, want, "waiting", self.now_ms, 1, number, REVISION)
            self.state.waitlist.put(waiter)
            self.waiters.append(waiter)

    def line_start(self, number: int) -> int:
        """Return the start cell of the time that waitlist entry `number` requests."""
        hour_pair, day = divmod(number % (self.line_days * LINES_A_DAY), self.line_days)
        return cell(1 + day, 2 * hour_pair)

    def _add_members_bookings(self) -> None:
        self.state.accounts.put_own_limits(OwnLimits(REGULAR, (OwnPolicy(SPACE, GENEROUS),)))
        for seat, user_id in enumerate((MEMBER, REGULAR), self.size.seats - 2):
            hours = range(self.size.request(MEMBER_BOOKINGS))
            held = self.held[user_id] = [self.add_booking(user_id, seat, cell(1, hour)) for hour in hours]
            ids = tuple(each.id for each in held[: self.size.request(limits.MAX_SERIES_BOOKINGS)])
            self.state.series.add(
                Series(f"series-{user_id}", user_id, "FREQ=DAILY", ids, self.now_ms, REVISION)
            )

    def _add_other_bookings(self) -> None:
        size, bookings = self.size, self.state.bookings.by_id
        people = self.people[size.waiters // limits.MAX_WAITING_PER_USER + 1 :]
        full = size.seats * max(1, min(24, size.bookings // (4 * size.seats)))
        for number in range(max(full, size.bookings - len(bookings))):
            hour, seat = divmod(number if number < full else number - full, size.seats)
            # In the day's second hour, the host of an event holds every seat.
            user_id = people[-3] if number // size.seats == 1 else people[number % len(people)]
            self.add_booking(user_id, seat, cell(0 if number < full else 60, hour))

    def _fill_feed(self) -> None:
        state, bookings = self.state, list(self.state.bookings.by_id.values())
        numbers = range(self.size.table(limits.FEED_EVENTS_KEPT))
        state.index += 1
        state.feed.extend(
            state.index, [(at, SeatBooked(bookings[at % len(bookings)], self.now_ms)) for at in numbers]
        )
