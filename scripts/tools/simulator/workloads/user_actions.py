"""The actions of the simulated users in the `product` workload: regular users, front-desk staff and administrators.

Each user performs one action at a time, through any member, with a session that may have ended and a password that may have
been reset. Actions are chosen from one member's possibly stale state, so a dry run may be computed on one state and committed
on another.
"""

import random
from dataclasses import dataclass

from msgspec.structs import replace

from deskraft.statemachine.accounts.choices.model import (
    Follow,
    MarkInboxRead,
    SetDeputies,
    SetListed,
    SetLocale,
    ShownTo,
    ShowTo,
)
from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import (
    ChangePassword,
    EndSessions,
    EndSessionsOf,
    EraseAccount,
    ResetPassword,
    SetBlocked,
    SetRole,
)
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.moves.model import EndBooking, MoveBooking, at_its_time
from deskraft.statemachine.booking.series.model import (
    AnswerSeries,
    BookSeries,
    CancelSeries,
    GiveUpDays,
    MoveSeries,
    Series,
)
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, LeaveWaitlist
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.inventory.model import ChangeSeats, DeleteSpace
from deskraft.statemachine.spaces.spaces.model import (
    CLOSED,
    ChangeConsent,
    CreateSpace,
    NewSpace,
    OnAffected,
    Outage,
    Policy,
    PutSeat,
    ReviseSpace,
    Seat,
    SeatDetails,
    SpaceRules,
    SpecialDays,
    ZoneRules,
)
from deskraft.statemachine.spaces.spaces.rules import (
    affected_by_revision,
    affected_by_seat,
    rules_of,
    token_of,
)
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, FieldValue, SeatField
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from scripts.tools.members.virtual import EPOCH_MS
from scripts.tools.simulator.workloads.clients import FIRST_DAY

# Two spaces: the contended main space, and one whose slots start soon enough to check in.
ANNEX, CORNER = "annex", "corner"
SEATS = ("S1", "S2")
LATER = FIRST_DAY + 20 * 288
DAYS = 3
OPENS, CLOSES = 8 * 60, 14 * 60
# UTC+11: the annex opens at 21:00 UTC, so its days span UTC midnight.
ZONE, AHEAD = "Pacific/Noumea", 11 * 60
HOURS = (CLOSES - OPENS) // 60
DAILY_MINUTES = 120  # The daily limit per user in the annex, when the policy sets one.
SOON = EPOCH_MS // 300_000 + 1  # The first five-minute cell that starts during a run, or soon after it.
EPOCH_ORDINAL = 719_163  # The `date.toordinal` value of 1970-01-01.
HEAD, DEPUTY = "admin", "deputy"  # Two administrators; DEPUTY is repeatedly promoted and demoted.
CLERKS = ("c1", "c2")
SPARE = "spare"
GROUP = "regulars"  # The id of a user group, and of the zone reserved for it.
# A custom seat field, added once the rules version supports fields.
SIZE = SeatField("size", "Size", "number")
# A seat filter that only the second seat matches, while its field is set.
LARGE = (Condition("size", "at-least", 2),)
# How long staff have to approve a booking in the reserved zone, once the version supports approvals.
APPROVAL_MINUTES = 60
FOR_EVER_MS = 10**10


@dataclass
class Person:
    """A simulated user's view of their own account: credentials, session and whether a request is pending."""

    id: str
    password: str = "hash"
    session: str = ""
    one_time: bool = False
    busy: bool = False
    gone: bool = False


Chosen = tuple[str, Command]  # A chosen action: (kind, command).


def opening_of(day: int) -> int:
    """Return the five-minute cell at which the annex opens on its bookable day number `day`."""
    return LATER + 288 * day + (OPENS - AHEAD) // 5


def closed_days(rules: SpaceRules) -> list[int]:
    """Return the numbers of the annex's bookable days that are closed under these rules."""
    closed = {day for each in rules.special_days for day in range(each.first_day, each.last_day + 1)}
    return [day for day in range(DAYS) if LATER // 288 + day + EPOCH_ORDINAL in closed]


def windows_under(rules: SpaceRules) -> tuple[tuple[int, int], ...]:
    """Return (opening cell, slot count) for each day on which the annex is open under these rules."""
    return tuple((opening_of(day), HOURS) for day in range(DAYS) if day not in closed_days(rules))


def account(person: Person, name: str, state: State, rng: random.Random) -> Chosen:
    """Choose a log-in or, if the user already has a session, the password change that a one-time password requires."""
    if person.session:
        return "change-password", ChangePassword(person.password, f"own-{name}")
    user = state.accounts.users.get(person.id)
    if rng.random() < 0.5 and user is not None:
        # The user learns the current password, after a reset or a change whose response was lost.
        person.password = user.password_hash
    return "log-in", OpenSession(f"s-{name}", person.id, person.password, "", FOR_EVER_MS)


def regular(person: Person, name: str, state: State, rng: random.Random) -> Chosen | None:
    """Choose a regular user's next action, or return None if the chosen kind of action is not possible."""
    grid = DayGrid(state.spaces.by_id[ANNEX].revision, 12, windows_under(rules_of(state, ANNEX)))
    mine = [
        booking
        for booking_id in state.user_bookings(person.id)
        if (booking := state.bookings.by_id[booking_id]).status in LIVE and booking.space_id == ANNEX
    ]
    roll = rng.random()
    if roll < 0.2:
        return "book-annex", some_place(name, grid, rng)
    if roll < 0.32:
        return "basket", BookTogether(
            tuple(some_place(f"{name}.{i}", grid, rng) for i in range(rng.randint(1, 3)))
        )
    if roll < 0.4:
        first = some_place(f"{name}.0", grid, rng)
        items = tuple(
            replace(first, booking_id=f"{name}.{i}", start_cell=first.start_cell + 288 * i) for i in range(2)
        )
        return "series", BookSeries(name, "", rng.random() < 0.5, items)
    if roll < 0.58:
        want = some_place(f"{name}.w", grid, rng)
        if rng.random() >= 0.3:
            return "join", JoinWaitlist(name, want)
        wanted = LARGE if rules_of(state, ANNEX).seat_fields else ()
        return "join", JoinWaitlist(name, replace(want, seat_id=""), (), wanted)
    if roll < 0.62:
        waiting = list(state.waitlist.by_user.get(person.id, ()))
        return ("leave", LeaveWaitlist(rng.choice(waiting))) if waiting else None
    if roll < 0.66:
        return _at_the_corner(person, name, state, rng)
    if roll < 0.68:
        return "log-out-everywhere", EndSessions("")
    if roll < 0.69:
        return "erase", EraseAccount(person.password)
    if roll < 0.72:
        series = state.series.by_user.get(person.id)
        return _rest_of(rng.choice(series), name, state, rng) if series else None
    if not mine:
        return None
    target = rng.choice(mine)
    if roll < 0.9:
        return "cancel-annex", CancelBooking(target.id, name)
    if rng.random() < 0.3:  # Move to a random seat, keeping the booking's time.
        return "move", MoveBooking(
            target.revision, at_its_time(target, rng.choice(SEATS), grid.rules_revision)
        )
    return "move", MoveBooking(target.revision, some_place(target.id, grid, rng))


def _rest_of(series: Series, name: str, state: State, rng: random.Random) -> Chosen:
    """Choose an action on a series: cancel its remaining bookings, move them to another seat, or cancel one whole day's bookings."""
    roll = rng.random()
    left = [
        each for each in map(state.bookings.by_id.get, series.booking_ids) if each and each.status in LIVE
    ]
    if roll < 0.4 and left:
        seat_id, revision = rng.choice(SEATS), state.spaces.by_id[ANNEX].revision
        moves = tuple(MoveBooking(each.revision, at_its_time(each, seat_id, revision)) for each in left)
        return "move-rest", MoveSeries(series.id, moves)
    if roll < 0.5:
        first = opening_of(rng.randrange(DAYS))
        return "days-off", GiveUpDays(((ANNEX, first, first + 12 * HOURS),), name)
    return "rest", CancelSeries(series.id, "", name)


def clerk(name: str, state: State, regulars: tuple[str, ...], rng: random.Random) -> Chosen:
    """Choose an action that a front-desk clerk performs for another user. The clerk may just have lost the staff role."""
    roll = rng.random()
    space_id = ANNEX if roll < 0.8 else CORNER
    days = state.bookings.live_by_seat.values()
    live = [state.bookings.by_id[each] for seat in days for ids in seat.values() for each in ids]
    theirs = [each for each in live if each.space_id == space_id]
    if roll < 0.45 or not theirs:
        grid = DayGrid(state.spaces.by_id[ANNEX].revision, 12, windows_under(rules_of(state, ANNEX)))
        if roll < 0.2:
            return "book-guest", BookFor("", f"guest {name}", name, some_place(name, grid, rng))
        return "book-for", BookFor(rng.choice(regulars), "", "", some_place(name, grid, rng))
    target = rng.choice(theirs)
    series = state.series.of(target) if state.version > 2 else None
    if series is not None and target.status == "requested" and roll < 0.75:
        return "answer-series", AnswerSeries(series.id, approved=roll > 0.55)
    if series is not None and roll < 0.5:
        return "rest", CancelSeries(series.id, "", name)
    if target.status == "requested" and roll < 0.75:
        shown = target.revision if state.version >= SINCE["AnswerRequest.revision"] else ""
        return "answer", AnswerRequest(target.id, approved=roll > 0.55, revision=shown)
    if space_id == CORNER:
        return "check-in-for", CheckIn(target.id)
    if roll < 0.65:
        return "cancel-for", CancelBooking(target.id, name)
    if roll > 0.95 and state.version > 1:
        return "note-for", WriteNote(target.id, name)
    there = at_its_time(target, rng.choice(SEATS), state.spaces.by_id[ANNEX].revision)
    return "move-for", MoveBooking(target.revision, there)


def colleague(
    person: Person, name: str, state: State, regulars: tuple[str, ...], rng: random.Random
) -> Chosen:
    """Choose a regular user's action involving colleagues: name deputies, act as a possibly revoked deputy, share seats or follow."""
    others = [each for each in regulars if each != person.id]
    roll = rng.random()
    if roll < 0.04 and state.version > 3:
        return "preference", MarkInboxRead(state.index) if roll < 0.02 else SetListed(roll < 0.03)
    if roll < 0.06 and state.version > 5:
        return "preference", SetLocale("ru", "12", None)
    if roll < 0.25:
        return "deputies", SetDeputies(tuple(rng.sample(others, rng.randrange(3))))
    if roll < 0.4 and state.version > 1:
        shown_to: ShownTo = rng.choice(("", "groups", "everybody", "everybody"))
        return "show", ShowTo(shown_to)
    if roll < 0.5 and state.version > 1:
        shown = [each for each in others if (chosen := state.accounts.choices.get(each)) and chosen.shown_to]
        return "follow", Follow((rng.choice(shown or others),))
    named_by = tuple(state.accounts.represents.get(person.id, ()))
    owner = rng.choice(named_by if named_by and rng.random() < 0.8 else others)
    theirs = [
        booking
        for booking_id in state.user_bookings(owner)
        if (booking := state.bookings.by_id[booking_id]).status in LIVE and booking.space_id == ANNEX
    ]
    if roll < 0.8 or not theirs:
        grid = DayGrid(state.spaces.by_id[ANNEX].revision, 12, windows_under(rules_of(state, ANNEX)))
        return "stand-in", BookFor(owner, "", "", some_place(name, grid, rng))
    return "give-back-for", CancelBooking(rng.choice(theirs).id, name)


def zone_keeper(name: str, state: State, regulars: tuple[str, ...], rng: random.Random) -> Chosen:
    """Choose an administrator's next action on the zone that reserves one annex seat for a group, or on that group's members."""
    space, rules = state.spaces.by_id[ANNEX], rules_of(state, ANNEX)
    consent = ChangeConsent("", "keep", name)
    if GROUP not in state.accounts.groups:
        return "group", PutGroup(GROUP, GROUP, new=True)
    details = state.spaces.details_of(ANNEX, SEATS[1]) or SeatDetails(ANNEX, SEATS[1], SEATS[1])
    if not details.zone:
        return "zone", PutSeat(space.revision, False, replace(details, zone=GROUP), consent)
    if rules.seat_fields and not details.values:
        large = replace(details, values=(FieldValue(SIZE.id, 2),))
        return "describe", PutSeat(space.revision, False, large, consent)
    if not rules.zones or rng.random() < 0.1:
        fields = (SIZE,) if state.version > 1 and not rules.seat_fields else ()
        kept = ZoneRules(GROUP, (GROUP,), approval_minutes=APPROVAL_MINUTES if state.version > 1 else 0)
        rules = replace(rules, zones=() if rules.zones else (kept,), seat_fields=fields)
        terms = space.revision, space.name, space.timezone, space.slot_minutes
        return "zone", ReviseSpace(ANNEX, *terms, rules, (), MAX_CELL, consent, windows_under(rules))
    user_id = rng.choice(regulars)
    is_member = GROUP in state.accounts.groups_of(user_id)
    return "members", ChangeGroup(GROUP, () if is_member else (user_id,), (user_id,) if is_member else ())


def furnisher(name: str, state: State, rng: random.Random) -> Chosen:
    """Choose an administrator's next action on a space that is never booked: create it, replace a seat, or delete it."""
    space = state.spaces.by_id.get(SPARE)
    if space is None:
        return "furnish", CreateSpace(NewSpace(SPARE, name, "UTC", 0, 1440, 60, (Seat(name, name),)))
    if rng.random() < 0.4:
        return "furnish", DeleteSpace(SPARE, space.revision)
    added, deleted = (SeatDetails(SPARE, name, name),), tuple(seat.id for seat in space.seats[:1])
    return "furnish", ChangeSeats(SPARE, space.revision, added, (), deleted, ChangeConsent("", "keep", ""))


def some_place(booking_id: str, grid: DayGrid, rng: random.Random) -> BookSeat:
    """Return a request to book a random annex seat for one or two hours."""
    hour = min(rng.randrange(HOURS), rng.randrange(HOURS))  # Favour early hours, to create contention.
    slots = rng.choice((1, 1, 2)) if hour + 2 <= HOURS else 1
    return BookSeat(
        booking_id, ANNEX, rng.choice(SEATS), opening_of(rng.choice((0, 0, 1, 2))) + 12 * hour, slots, grid
    )


def _at_the_corner(person: Person, name: str, state: State, rng: random.Random) -> Chosen:
    expected = [each for each in state.user_bookings(person.id) if each in state.check_ins.expected]
    if expected:
        return "check-in", CheckIn(rng.choice(expected))
    mine = (state.bookings.by_id[each] for each in state.user_bookings(person.id))
    now_cell = state.now_ms // CELL_MS
    running = [each for each in mine if each.status in LIVE and each.start_cell <= now_cell < each.end_cell]
    grid = DayGrid(
        state.spaces.by_id[CORNER].revision, 1, ((SOON - SOON % 288, 288), (SOON - SOON % 288 + 288, 288))
    )
    if running and state.version > 2:
        booking = running[0]
        if booking.end_cell > now_cell + 1:
            return "end", EndBooking(booking.id)
        longer = BookSeat(
            booking.id, CORNER, booking.seat_id, booking.start_cell, now_cell + 3 - booking.start_cell, grid
        )
        return "extend", MoveBooking(booking.revision, longer)
    if state.version > 2 and rng.random() < 0.3:
        here = BookSeat(name, CORNER, rng.choice(SEATS[1:]), now_cell, 3, grid)
        return "sit-here", BookFor("", "", "", here, here=True)
    return "book-corner", BookSeat(name, CORNER, SEATS[0], SOON + rng.randrange(2), 1, grid)


def administrator(
    person: Person, name: str, state: State, regulars: list[str], rng: random.Random
) -> tuple[Chosen | None, tuple[str, ...]]:
    """Choose an administrator's next action, or None. Also return the ids of the affected bookings that its dry run lists."""
    roll = rng.random()
    if roll < 0.16:
        user_id = rng.choice(regulars)
        account_status = state.accounts.statuses.get(user_id)
        blocked = account_status is not None and account_status.blocked_at_ms > 0
        if not blocked and rng.random() < 0.5:
            return None, ()  # Skip half of the blocks, so that users are mostly unblocked.
        return ("block", SetBlocked(user_id, not blocked)), ()
    if roll < 0.19:
        return ("reset", ResetPassword(rng.choice(regulars), f"one-time-{name}")), ()
    if roll < 0.21:
        return ("end-sessions", EndSessionsOf(rng.choice(regulars))), ()
    if roll < 0.25:
        if person.id != HEAD:
            return None, ()
        return (
            "role",
            SetRole(DEPUTY, "user" if state.accounts.users[DEPUTY].role == "admin" else "admin"),
        ), ()
    then: OnAffected = rng.choice(("keep", "cancel"))
    change = _seat(name, state, then, rng) if roll < 0.6 else _space(name, state, then, rng)
    touched: list[Booking] | None
    if isinstance(change, PutSeat):
        touched = affected_by_seat(state, change.details, state.now_ms)
    else:
        touched = affected_by_revision(state, change, state.now_ms)
    listed = touched or []
    change = replace(change, consent=replace(change.consent, token=token_of(listed)))
    return ("seat" if isinstance(change, PutSeat) else "space", change), tuple(each.id for each in listed)


def _space(name: str, state: State, then: OnAffected, rng: random.Random) -> ReviseSpace:
    space, rules = state.spaces.by_id[ANNEX], rules_of(state, ANNEX)
    title, closing = space.name, ()
    roll = rng.random()
    if roll < 0.2:
        title = name
    elif roll < 0.5:
        limit = rng.choice((0, 2, 3))
        rules = replace(
            rules, policy=Policy(live_bookings=limit, daily_minutes=DAILY_MINUTES if limit == 3 else 0)
        )
    else:
        closed = closed_days(rules)
        day = rng.randrange(DAYS)
        days = sorted(set(closed) ^ {day})
        first = LATER // 288 + EPOCH_ORDINAL
        rules = replace(
            rules, special_days=tuple(SpecialDays(first + each, first + each, CLOSED, "") for each in days)
        )
        if day not in closed:
            closing = ((opening_of(day), opening_of(day) + 12 * HOURS),)  # type: ignore[assignment]
    windows = windows_under(rules)
    consent = ChangeConsent("", then, name)
    return ReviseSpace(
        ANNEX,
        space.revision,
        title,
        space.timezone,
        space.slot_minutes,
        rules,
        closing,
        MAX_CELL,
        consent,
        windows,
    )


def _seat(name: str, state: State, then: OnAffected, rng: random.Random) -> PutSeat:
    seat_id = rng.choice(SEATS)
    before = state.spaces.details_of(ANNEX, seat_id)
    roll = rng.random()
    retired = before is not None and before.retired
    outages = before.outages if before is not None else ()
    if retired or roll < 0.15:
        retired = not retired
    elif outages:
        outages = ()
    else:
        start = opening_of(rng.randrange(DAYS)) + 12 * rng.randrange(HOURS)
        outages = (Outage(start, start + 12 * rng.randint(1, 3), ""),)
    zone = "" if before is None else before.zone
    values = () if before is None else before.values
    details = SeatDetails(ANNEX, seat_id, seat_id, zone, retired=retired, outages=outages, values=values)
    return PutSeat(state.spaces.by_id[ANNEX].revision, False, details, ChangeConsent("", then, name))
