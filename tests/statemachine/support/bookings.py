"""Sends the commands of a booking's life: approval, check-in, series, the waitlist, undo and import."""

from deskraft.statemachine.accounts.users.model import SetStaff
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.checkin.model import CheckIn, SetCheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries, MoveSeries
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, WaitlistEntry
from deskraft.statemachine.imports.model import Imported
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import FREE_CELL, HOUR, OPEN_CELL, World, new_space
from scripts.tools.model.checker import complaints
from tests.statemachine.support.worlds import send_for_code

APPROVAL_MINUTES = 60
WEEK = 7 * CELLS_PER_DAY


def book_for(world: World, booking_id: str = "b1", seat: str = "A1", start: int = FREE_CELL) -> Outcome:
    """Book a seat for Ann, with Bob's session."""
    return world.do(BookFor("ann", "", "", world.booking(booking_id, seat, start)), session="s-bob")


def world_with_approval(**limits: int | bool) -> World:
    """Create a world in which "hq" requires approval within an hour and has Bob as staff. "loft" has neither approval nor staff."""
    world = World(spaces=(new_space("hq"), new_space("loft")))
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    policy = Policy(approval_minutes=APPROVAL_MINUTES, **limits)  # type: ignore[arg-type]
    assert world.set_rules(SpaceRules("hq", policy=policy)).ok
    return world


def decide_request(
    world: World, booking_id: str = "b1", *, approved: bool = True, by: str = "bob"
) -> Outcome:
    return world.do(AnswerRequest(booking_id, approved), session=f"s-{by}")


def set_grace(world: World, minutes: int = 10, *, user: str = "root") -> Outcome:
    return world.do(SetCheckIn("hq", minutes), scope=user, session=f"s-{user}")


def check_in(world: World, booking_id: str = "b1", *, user: str = "ann") -> Outcome:
    return world.do(CheckIn(booking_id), scope=user, session=f"s-{user}")


def assert_check_ins_restorable(world: World) -> None:
    restored = restore(world.state.freeze().chunks())
    assert restored.checksum() == world.state.checksum()
    assert (restored.due_ms, restored.check_ins.expected) == (
        world.state.due_ms,
        world.state.check_ins.expected,
    )
    assert not complaints(restored)


def book_series(
    world: World, weeks: int = 4, *, whole: bool = True, user: str = "ann", series: str = "s1"
) -> Outcome:
    items = tuple(
        world.booking(
            f"{series}-{week}", "A1", FREE_CELL + week * WEEK, grid=world.grid((OPEN_CELL + week * WEEK, 14))
        )
        for week in range(weeks)
    )
    return world.do(BookSeries(series, "FREQ=WEEKLY", whole, items), scope=user, session=f"s-{user}")


def cancel_series(world: World, series: str = "s1", start: str = "", user: str = "ann") -> Outcome:
    return world.do(CancelSeries(series, start, "moving away"), scope=user, session=f"s-{user}")


def move_series(world: World, seat: str = "A2", hours: int = 0, weeks: int = 4) -> Outcome:
    """Move Ann's series to `seat` and `hours` later in the day."""
    moves = []
    for week in range(weeks):
        booking = world.state.bookings.by_id[f"s1-{week}"]
        grid = world.grid((OPEN_CELL + week * WEEK, 14))
        want = world.booking(booking.id, seat, booking.start_cell + hours * HOUR, grid=grid)
        moves.append(MoveBooking(booking.revision, want))
    return world.do(MoveSeries("s1", tuple(moves)), session="s-ann")


def join_waitlist(
    world: World, name: str, seat: str = "A1", start: int = FREE_CELL, slots: int = 1, *, user: str = "ann"
) -> Outcome:
    want = BookSeat(f"b-{name}", "hq", seat, start, slots, world.grid())
    return world.do(JoinWaitlist(name, want), scope=user, session=f"s-{user}")


def waitlist_entry(outcome: Outcome) -> WaitlistEntry:
    assert outcome.ok, outcome
    assert isinstance(outcome.result, WaitlistEntry)
    return outcome.result


def waitlist_status(world: World) -> str:
    """Return the status of the waitlist entry "w1"."""
    return world.state.waitlist.by_id["w1"].status


def restore_booking(office, booking_id="b1", user="ann"):
    booking = office.get(booking_id)
    slots = (booking.end_cell - booking.start_cell) // HOUR
    want = office.booking(booking.id, booking.seat_id, booking.start_cell, slots)
    return send_for_code(office, RestoreBooking(want), user)


def world_for_imports(version: int = VERSION) -> World:
    return World(spaces=(new_space("hq"), new_space("loft")), version=version)


def import_item(
    world: World, who: str, number: int, seat: str = "A1", start: int = FREE_CELL, **more: str
) -> BookFor:
    want = world.booking(f"i{number}", seat, start)
    return BookFor(
        "" if who.startswith("guest") else who,
        who if who.startswith("guest") else "",
        more.get("note", ""),
        want,
    )


def import_result(outcome: Outcome) -> Imported:
    assert isinstance(outcome.result, Imported), outcome
    return outcome.result


def has_pausing_seat(state, waiter: WaitlistEntry) -> bool:
    """Return whether the user got a seat of the entry's kind for its time after joining, or by a promotion."""
    want, is_room = waiter.want, state.spaces.is_room
    return any(
        booking.status in ("confirmed", "requested")
        and booking.id != want.booking_id
        and booking.start_cell < waiter.end_cell
        and want.start_cell < booking.end_cell
        and is_room(booking.space_id, booking.seat_id) == is_room(want.space_id, want.seat_id)
        and (
            tuple(map(int, booking.revision.split("."))) > waiter.place_in_line
            or any(step.kind == "promoted" for step in state.bookings.history_of(booking))
        )
        for booking in map(state.bookings.by_id.get, state.bookings.by_user.get(waiter.user_id, ()))
    )
