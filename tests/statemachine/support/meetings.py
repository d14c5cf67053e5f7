"""Worlds with meeting rooms, and the invitations that their meetings cause."""

from collections.abc import Iterator
from itertools import count

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.rooms.model import BookRoom, InvitationDue, Invitations, Invitee
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Policy, SeatDetails, SpaceRules
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import FREE_CELL, HOUR, MONTH_MS, OPEN_CELL, World
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.bookings import WEEK
from tests.statemachine.support.worlds import send_ok

VERA = Invitee("", "Vera", "vera@example.org")
BOB = Invitee("bob")
ONLY_VERA = (Invitee("vera"),)


def due_invitations(world: World) -> set[tuple[str, str, int]]:
    """Apply an empty entry and return the recipient, notice kind and date bitmask of each invitation that it emits."""
    assert differences(world.state) == [], "pending invitations survive a restart"
    world.batch()
    due = [event for _, event in world.applied.events if isinstance(event, InvitationDue)]
    return {(event.user_id or "guest", event.notice, event.dates) for event in due}


def weekly_meeting(newest: int = VERSION) -> World:
    """Create a world in which Ann has a weekly meeting with four dates and has invited Vera."""
    world = World(version=newest)
    rooms = tuple(SeatDetails("hq", name, name, kind="room", capacity=4) for name in ("A1", "A2"))
    revision = world.state.spaces.by_id["hq"].revision
    send_ok(world, ChangeSeats("hq", revision, (), rooms, (), ChangeConsent("", "keep", "")), "root")
    send_ok(world, SetNotifications("bob@example.org", "en", (), 30), "bob")
    send_ok(world, ConfirmAddress("bob@example.org"), "bob")
    dates = tuple(
        world.booking(
            f"s1-{week}", "A1", FREE_CELL + week * WEEK, grid=world.grid((OPEN_CELL + week * WEEK, 14))
        )
        for week in range(4)
    )
    send_ok(world, BookSeries("s1", "FREQ=WEEKLY;COUNT=4", True, dates, "", Invitations((VERA,)), "Budget"))
    assert due_invitations(world) == {("guest", "invited", 0b1111)}
    return world


class MeetingOffice(World):
    """A world with the users Ann, Bob, Eve and Vera, in which A1 is a room."""

    def __init__(self, version: int = VERSION) -> None:
        super().__init__(version=version)
        self._numbers: Iterator[int] = count()
        assert self.set_rules(SpaceRules("hq", policy=Policy(live_bookings=1_000))).ok
        self.state.put_seat_details(SeatDetails("hq", "A1", "Hall", kind="room", capacity=200))
        for user in "eve", "vera":
            assert self.do(RegisterUser(user, user, user, f"hash-{user}"), scope=f"login:{user}").ok
            self.log_in(user)

    def log_in(self, user: str) -> None:
        assert self.do(OpenSession(f"s-{user}", user, f"hash-{user}", "", MONTH_MS), scope=f"login:{user}").ok

    def block(self, user: str, *, blocked: bool = True) -> None:
        assert self.do(SetBlocked(user, blocked), session="s-root").ok

    def free_slot(self) -> BookSeat:
        number = next(self._numbers)
        start = FREE_CELL + number // 8 * CELLS_PER_DAY + number % 8 * HOUR
        return self.booking(f"m{number}", "A1", start, grid=self.grid((start, 1)))

    def meet(self, user: str, invitees: tuple[Invitee, ...] = ONLY_VERA) -> Outcome:
        command = BookRoom(BookFor("", "", "", self.free_slot()), Invitations(invitees))
        return self.do(command, session=f"s-{user}")

    def series(self, user: str, dates: int, invitees: tuple[Invitee, ...], *, cancel: bool) -> Outcome:
        items = tuple(self.free_slot() for _ in range(dates))
        name = f"series-{items[0].booking_id}"
        command = BookSeries(name, "FREQ=DAILY", True, items, "", Invitations(invitees))
        outcome = self.do(command, session=f"s-{user}")
        if outcome.ok and cancel:
            assert self.do(CancelSeries(name, "", ""), session=f"s-{user}").ok
        return outcome

    def fill(self, user: str, invitees: tuple[Invitee, ...] = ONLY_VERA) -> int:
        """Book meetings until one is refused, and return the number of meetings booked."""
        booked = 0
        while (outcome := self.meet(user, invitees)).ok:
            booked += 1
        assert outcome.code == "too-many-meetings"
        return booked
