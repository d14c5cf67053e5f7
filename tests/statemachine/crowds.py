"""Generator of random logs in which many users compete for few seats, under every kind of policy."""

from random import Random

from msgspec.structs import replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings.model import LIVE, BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.booking.checkin.model import SetCheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries, GiveUpDays, MoveSeries
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.imports.model import ImportBookings, ImportSeats, SeatsOfSpace
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces import rules as spaces
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    GroupPolicy,
    Hours,
    Outage,
    Policy,
    PutSeat,
    ReviseSpace,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, FieldValue, SeatField
from deskraft.statemachine.state import State
from scripts.tools.model.builders import HOUR, HOUR_MS, MONTH_MS, TODAY, World, new_space

SPACES = ("hq", "hq", "hq", "annex")
GROUPS = ("red", "blue")
PEOPLE = tuple(f"p{number}" for number in range(8))
DAYS = 3  # Users book within this many days from now.
HEIGHT = SeatField("height", "Height", "number")


class Crowd(World):
    """A `World` that applies random commands, and also passes every entry to `mirror`.

    Spaces are open around the clock, so that bookings and waitlist entries can span midnight.
    """

    def __init__(self, seed, version, mirror=None, *, policies=True, seats=3):
        self.rng, self.mirror, self.policies = Random(seed), mirror, policies
        self.names = 0
        state = State()
        state.version = version
        listed = tuple(f"S{number}" for number in range(seats))
        super().__init__(state, spaces=(new_space("hq", seats=listed), new_space("annex", seats=("S0",))))
        for person in PEOPLE:
            assert self.do(RegisterUser(person, person, person, "hash"), scope=f"login:{person}").ok
            self._log_in(person)
        for group in GROUPS:
            assert self.do(PutGroup(group, group, True), session="s-root").ok

    def _log_in(self, person):
        self.do(OpenSession(f"s-{person}", person, "hash", "", MONTH_MS), scope=f"login:{person}")

    def raw(self, payload):
        outcomes = super().raw(payload)
        if self.mirror is not None:
            self.mirror(self, payload)
        return outcomes

    def step(self, most=3):
        """Apply one entry with up to `most` random commands, and return the commands with their outcomes."""
        rng = self.rng
        self.now_ms += (
            rng.choice((0, 1, 1_000, 60_000)) if rng.random() < 0.97 else rng.randint(1, 5) * HOUR_MS
        )
        for person in PEOPLE:
            if f"s-{person}" not in self.state.accounts.sessions and rng.random() < 0.2:
                self.do(SetBlocked(person, False), session="s-root")
                self._log_in(person)
        if "s-root" not in self.state.accounts.sessions or self.state.session("s-root", self.now_ms) is None:
            self.do(OpenSession("s-root", "root", "hash-root", "", MONTH_MS), scope="login:root")
        made = [self._command() for _ in range(rng.randint(1, most))]
        outcomes = self.batch(*(self.envelope(command, session=f"s-{by}") for by, command in made))
        return [(command, outcome) for (_, command), outcome in zip(made, outcomes, strict=True)]

    def _name(self):
        self.names += 1
        return f"n{self.names}"

    def _windows(self, slot_cells):
        today = self.now_ms // CELL_MS // CELLS_PER_DAY
        return tuple(
            (day * CELLS_PER_DAY, CELLS_PER_DAY // slot_cells) for day in range(today, today + DAYS + 3)
        )

    def _want(self, booking_id="", *, anywhere=False):
        rng = self.rng
        space = self.state.spaces.by_id[rng.choice(SPACES)]
        step = space.slot_cells
        day = self.now_ms // CELL_MS // CELLS_PER_DAY + rng.randrange(DAYS)
        start = day * CELLS_PER_DAY + rng.choice((0, 2, 18, 20, 22, 23)) * HOUR // step * step
        week, month = (TODAY + (day - TODAY) // length * length for length in (2, 5))
        periods = [
            (first * CELLS_PER_DAY, (first + n) * CELLS_PER_DAY) for first, n in ((week, 2), (month, 5))
        ]
        grid = DayGrid(space.revision, step, self._windows(step), *periods)
        seat_id = "" if anywhere or not space.seats else rng.choice(space.seats[:2] + space.seats[-2:]).id
        return BookSeat(booking_id or self._name(), space.id, seat_id, start, rng.choice((1, 2, 2, 4)), grid)

    def _command(self):
        rng, state = self.rng, self.state
        person, roll = rng.choice(PEOPLE), rng.random()
        live = [each for each in state.bookings.by_id.values() if each.status in LIVE]
        live = [each for each in live if each.end_cell * CELL_MS > self.now_ms]
        # Administration needs no booking. Without it, a crowd whose spaces are all closed would stay idle.
        if roll >= 0.8:
            return "root", self._administration(person)
        if roll < 0.2 or not live:
            return rng.choice((person, "root")), self._want()
        if roll < 0.52:
            anywhere = rng.random() < 0.6
            attributes = ("window",) if anywhere and rng.random() < 0.2 else ()
            wishes = (Condition("height", "at-least", 2),) if anywhere and rng.random() < 0.2 else ()
            return person, JoinWaitlist(self._name(), self._want(anywhere=anywhere), attributes, wishes)
        booking = rng.choice(live)
        if roll < 0.62:
            return booking.user_id, CancelBooking(booking.id)
        if roll < 0.67:
            return booking.user_id, self._move(booking)
        if roll < 0.69:
            return "root", AnswerRequest(booking.id, rng.random() < 0.5)
        return self._several(rng.choice((person, "root")), booking)

    def _move(self, booking):
        return MoveBooking(want=self._want(booking.id), from_revision=booking.revision)

    def _several(self, person, booking):
        rng, known = self.rng, self.state.bookings
        items = tuple(self._want() for _ in range(rng.randint(2, 6)))
        kind = rng.randrange(6)
        if kind == 0:
            return person, BookTogether(items[:2])
        if kind == 1:
            days = (booking.space_id, booking.start_cell, booking.start_cell + CELLS_PER_DAY)
            return booking.user_id, GiveUpDays((days,), "")
        if kind == 2:
            return "root", ImportBookings((BookFor(rng.choice(PEOPLE), "", "", items[0]),))
        if kind == 3 or not self.state.series.by_id:
            return person, BookSeries(self._name(), "daily", False, items)
        series = rng.choice(list(self.state.series.by_id.values())[-3:])
        if kind == 4:
            return series.user_id, CancelSeries(series.id, "", "")
        moves = tuple(self._move(known.by_id[each]) for each in series.booking_ids if each in known.by_id)
        return series.user_id, MoveSeries(series.id, moves)

    def _policy(self, *, of_space=False):
        rng = self.rng
        limits = {
            "horizon_days": 2, "longest_minutes": 180, "live_bookings": rng.choice((2, 4, 12)), "daily_bookings": 2,
            "one_seat_at_a_time": True, "cancel_cutoff_minutes": 60, "gap_minutes": 90, "daily_minutes": 300,
            "weekly_minutes": 480, "monthly_minutes": rng.choice((600, 3_000)), "one_seat_everywhere": of_space,
            "notice_minutes": 120, "approval_minutes": 200,
        }  # fmt: skip
        return Policy(
            **{name: limit for name, limit in limits.items() if self.policies and rng.random() < 0.25}
        )

    def _details(self, space, seat_id):
        rng = self.rng
        start = self._want().start_cell
        fields = spaces.rules_of(self.state, space.id).seat_fields
        return SeatDetails(
            space.id, seat_id, seat_id, rng.choice(("", "hall", "red", "blue")), rng.choice(((), ("window",))),
            outages=(Outage(start, start + 4 * HOUR, ""),) if rng.random() < 0.3 else (),
            values=(FieldValue("height", rng.randint(1, 3)),) if fields else (),
        )  # fmt: skip

    def _administration(self, person):
        rng, state = self.rng, self.state
        space = state.spaces.by_id[rng.choice(SPACES)]
        known = sorted(state.occupancy.seat_ids(space.id))
        seat_ids = [*known, *(f"S{len(known) + more}" for more in range(2) if len(known) % 8 < 5)]
        kind = rng.randrange(12 if self.policies else 7)
        if kind < 3:
            return self._revision(space)
        if kind < 5:
            details = replace(self._details(space, rng.choice(seat_ids)), retired=rng.random() < 0.2)
            touched = spaces.affected_by_seat(state, details, self.now_ms)
            return PutSeat(space.revision, details.seat_id not in known, details, self._consent(touched))
        if kind < 7:
            chosen = rng.sample(seat_ids, min(len(seat_ids), 5))
            seats = tuple(replace(self._details(space, each), outages=()) for each in chosen)
            return ImportSeats((SeatsOfSpace(space.id, space.revision, seats),))
        if kind < 9:
            people = rng.sample(PEOPLE, 4)
            return ChangeGroup(rng.choice(GROUPS), tuple(people[:2]), tuple(people[2:]))
        if kind == 9:
            start = self._want().start_cell
            own = (OwnPolicy(space.id, self._policy()),) * rng.randint(0, 1)
            return SetLimits(person, own, rng.choice(((0, 0), (start, start + 6 * HOUR))))
        return SetCheckIn(space.id, rng.choice((0, 15))) if kind == 10 else SetBlocked(person, True)

    def _revision(self, space):
        rng = self.rng
        zones = tuple(ZoneRules(each, (each,), rng.choice((0, 600, 1_500))) for each in sorted(GROUPS))
        rules = SpaceRules(
            space.id,
            retired=rng.random() < 0.03,
            week=rng.choice(((), (), (Hours(0, 1440),) * 7)),
            policy=self._policy(of_space=True),
            zones=zones[: rng.randint(0, 2) if self.policies else 0],
            group_policies=(GroupPolicy("red", self._policy()),) * rng.randint(0, 1),
            seat_fields=(HEIGHT,) if self.state.version > 1 else (),
        )
        minutes = rng.choice((60, 60, 60, 120))
        start = self._want().start_cell
        closing = ((start, start + 3 * HOUR), (start + 20 * HOUR, start + 30 * HOUR))[: rng.randint(0, 2)]
        until_cell = MAX_CELL if rng.random() < 0.9 else start + CELLS_PER_DAY
        change = ReviseSpace(
            space.id, space.revision, "HQ", "UTC", minutes, rules, closing, until_cell, self._consent([]), self._windows(minutes // 5)
        )  # fmt: skip
        return replace(
            change, consent=self._consent(spaces.affected_by_revision(self.state, change, self.now_ms))
        )

    def _consent(self, touched):
        return ChangeConsent(
            spaces.token_of(touched or []), self.rng.choice(("keep", "cancel", "cancel")), ""
        )
