"""The meeting workload, in a space with two rooms: users book, invite, move, cancel and decline while accounts are blocked and erased."""

import random

from msgspec.structs import replace

from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit, EditAttendees, NewSubject
from deskraft.statemachine.booking.bookings.model import LIVE, BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.rooms.model import (
    BookRoom,
    DeclineAsGuest,
    DeclineMeeting,
    Invitations,
    Invitee,
    SetAttendees,
)
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    CreateSpace,
    NewSpace,
    ReviseSpace,
    Seat,
    SeatDetails,
    SpaceRules,
)
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from scripts.tools.simulator.workloads.user_actions import LATER, Chosen

ROOMS = "rooms"
CAPACITIES = {"small": 2, "large": 4}
HOURS = 4
_KEEP = ChangeConsent("", "keep", "")


def is_ready(state: State) -> bool:
    """Return whether the rooms' setup is complete; its last step sets the gap between meetings."""
    rules = state.spaces.rules.get(ROOMS)
    return rules is not None and rules.room_gap_minutes > 0


def set_up(state: State) -> Chosen:
    """Return an administrator's next setup command: create the space, turn its seats into rooms, then set the gap between meetings."""
    space = state.spaces.by_id.get(ROOMS)
    if space is None:
        seats = tuple(Seat(each, each) for each in CAPACITIES)
        return "rooms", CreateSpace(NewSpace(ROOMS, ROOMS, "UTC", 0, 1440, 60, seats))
    if ROOMS not in state.spaces.rooms:
        rooms = tuple(
            SeatDetails(ROOMS, name, name, kind="room", capacity=size) for name, size in CAPACITIES.items()
        )
        return "rooms", ChangeSeats(ROOMS, space.revision, (), rooms, (), _KEEP)
    rules = SpaceRules(ROOMS, room_gap_minutes=15)
    return "rooms", ReviseSpace(ROOMS, space.revision, ROOMS, "UTC", 60, rules, (), MAX_CELL, _KEEP)


def edit_with(people: Invitations) -> AttendeeEdit:
    """Return an edit that removes the first of these people and adds the others."""
    return AttendeeEdit(replace(people, invitees=people.invitees[1:]), people.invitees[:1])


def some_invitations(user_id: str, regulars: tuple[str, ...], rng: random.Random) -> Invitations:
    """Return invitations for one to four attendees, picked at random from the other regular users and a guest."""
    people = [
        *(Invitee(each) for each in regulars if each != user_id),
        Invitee("", "Guest", "guest@example.org"),
    ]
    return Invitations(tuple(rng.sample(people, rng.randint(1, min(4, len(people))))))


def next_act(user_id: str, name: str, state: State, regulars: tuple[str, ...], rng: random.Random) -> Chosen:
    """Choose a regular user's next meeting action: book, change attendees, decline, move or cancel."""
    invitations = some_invitations(user_id, regulars, rng)
    grid = DayGrid(state.spaces.by_id[ROOMS].revision, 12, ((LATER, HOURS),))

    def place(booking_id: str) -> BookSeat:
        return BookSeat(
            booking_id, ROOMS, rng.choice(list(CAPACITIES)), LATER + 12 * rng.randrange(HOURS), 1, grid
        )

    own = (state.bookings.by_id[each] for each in state.user_bookings(user_id))
    mine = [each for each in own if each.space_id == ROOMS and each.status in LIVE]
    invited, roll = sorted(state.meetings.by_member.get(user_id, ())), rng.random()
    if invited and roll < 0.2:
        return "decline-meeting", DeclineMeeting(rng.choice(invited))
    if not mine or roll < 0.45:
        return "book-room", BookRoom(BookFor("", "", "", place(name), subject=name), invitations)
    target = rng.choice(mine)
    if roll < 0.53 and state.version >= SINCE["EditAttendees"]:
        subject = NewSubject(name) if roll < 0.49 and state.version >= SINCE["NewSubject"] else None
        return "attendees", EditAttendees(target.id, edit_with(invitations), subject)
    if roll < 0.6:
        return "attendees", SetAttendees(target.id, invitations)
    if roll < 0.67:
        return "decline-meeting", DeclineAsGuest(target.id, rng.randint(1, 3))
    if roll < 0.87:
        return "move-meeting", MoveBooking(target.revision, place(target.id))
    return "cancel-meeting", CancelBooking(target.id, name)
