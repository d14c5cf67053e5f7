"""Shared helpers for the tests of budget."""

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.series.model import GiveUpDays
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import ChangeConsent
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import HOUR, MONTH_MS, OPEN_CELL, World, new_space

KEEP = ChangeConsent("", "keep", "")


def drain(world):
    """Apply empty entries while work is due, as the leader does. Return the work charged for each entry."""
    work = []
    while world.state.due_ms is not None and world.state.due_ms <= world.now_ms:
        world.batch()
        work.append(world.applied.work)
        assert len(work) < 10_000
    return work


class Office(World):
    """A world with one space that is open from 06:00 to 20:00 UTC."""

    def __init__(self, seats, version=VERSION):
        state = State()
        state.version = version
        super().__init__(state, spaces=(new_space(seats=tuple(f"A{number}" for number in range(seats))),))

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
