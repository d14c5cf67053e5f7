"""Two worlds with shortcuts for booking: one with staff and booking limits, and one with any number of seats."""

from typing import Any

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import SetStaff
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, DayGrid
from deskraft.statemachine.booking.checkin.model import SetCheckIn
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import GiveUpDays
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Policy, PutSeat, SeatDetails, SpaceRules
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import FREE_CELL, HOUR, MONTH_MS, OPEN_CELL, SEATS, TODAY, World, new_space
from tests.statemachine.support.worlds import MINUTE_MS, assert_valid_and_restorable

TEN = FREE_CELL  # The cell at 10:00. The test clock starts at 08:00.
MIDNIGHT = TODAY * CELLS_PER_DAY


class StaffedOffice(World):
    """A world with Bob as staff."""

    def __init__(
        self, seats: tuple[str, ...] = SEATS, grace: int = 0, version: int = VERSION, **limits: Any
    ) -> None:
        super().__init__(spaces=(new_space(seats=seats),), version=version)
        assert self.do(SetStaff("bob", ("hq",)), session="s-root").ok
        assert self.do(SetCheckIn("hq", grace), session="s-root").ok
        self.limit(**limits)

    def limit(self, **limits: Any) -> None:
        assert self.set_rules(SpaceRules("hq", policy=Policy(**limits))).ok

    def grid(self, *windows: tuple[int, int], **more: Any) -> DayGrid:
        windows = windows or tuple((OPEN_CELL + day * CELLS_PER_DAY, 14) for day in range(9))
        week, month = (MIDNIGHT, MIDNIGHT + 7 * CELLS_PER_DAY), (MIDNIGHT, MIDNIGHT + 31 * CELLS_PER_DAY)
        return replace(super().grid(*windows, **more), week=week, month=month)

    def get(self, booking_id: str = "b1") -> Booking:
        return self.state.bookings.by_id[booking_id]

    def move(self, start: int, slots: int, seat: str = "A1", user: str = "ann", **more: Any) -> Outcome:
        want = self.booking("b1", seat, start, slots, **more)
        return self.do(MoveBooking(self.get().revision, want), session=f"s-{user}")

    def put_seat(self, seat_id: str, **details: Any) -> None:
        revision, seat = (
            self.state.spaces.by_id["hq"].revision,
            SeatDetails("hq", seat_id, seat_id, **details),
        )
        outcome = self.do(PutSeat(revision, False, seat, ChangeConsent("", "keep", "")), session="s-root")
        if not outcome.ok:
            consent = ChangeConsent(outcome.result.token, "keep", "")
            assert self.do(PutSeat(revision, False, seat, consent), session="s-root").ok

    def wait(self, name: str, want: BookSeat, user: str = "ann") -> None:
        assert self.do(JoinWaitlist(name, want), session=f"s-{user}").ok


class LargeOffice(World):
    """A world with one space that is open from 06:00 to 20:00 UTC."""

    def __init__(self, seats, version=VERSION):
        space = new_space(seats=tuple(f"A{number}" for number in range(seats)))
        super().__init__(spaces=(space,), version=version)

    def want(self, name, seat, day, hour=0, hours=1):
        opens = OPEN_CELL + day * CELLS_PER_DAY
        return BookSeat(name, "hq", seat, opens + hour * HOUR, hours, self.grid((opens, 14)))

    def ok(self, command, user):
        outcome = self.do(command, session=f"s-{user}")
        assert outcome.ok, outcome
        return outcome.result

    def person(self, name):
        if name not in self.state.accounts.users:
            self.do(RegisterUser(name, name, name, "hash"), scope=f"login:{name}")
            self.do(OpenSession(f"s-{name}", name, "hash", "", MONTH_MS), scope=f"login:{name}")
        return name

    def give_up(self, first_day):
        return GiveUpDays((("hq", OPEN_CELL + first_day * CELLS_PER_DAY, limits.MAX_CELL),), "")

    def status(self, waiter_id):
        return self.state.waitlist.by_id[waiter_id].status


def run_until(office, minutes):
    """Fire each timer at its own time, up to so many minutes after FREE_CELL."""
    until_ms = FREE_CELL * CELL_MS + minutes * MINUTE_MS
    while (due_ms := office.state.due_ms) is not None and due_ms <= until_ms:
        office.now_ms = max(office.now_ms, due_ms)
        office.batch()
    office.now_ms = until_ms
    assert_valid_and_restorable(office)
