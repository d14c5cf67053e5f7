"""The recurring-meeting workload, in the space of `rooms`: users book series, change titles and attendees, and decline whole series."""

import random
from collections.abc import Iterator

from deskraft.statemachine import gates
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.attendee_edits.model import EditAttendees
from deskraft.statemachine.booking.bookings.model import LIVE, BookSeat, DayGrid
from deskraft.statemachine.booking.rooms.model import DeclineAsGuest, DeclineMeeting
from deskraft.statemachine.booking.series.model import (
    BookSeries,
    CancelSeries,
    ChangeSeries,
    ExtendSeries,
    Series,
    SeriesPlan,
)
from deskraft.statemachine.booking.series.plans import dates_of
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from scripts.tools.simulator.workloads.rooms import CAPACITIES, HOURS, ROOMS, edit_with, some_invitations
from scripts.tools.simulator.workloads.user_actions import LATER, Chosen
lazy from scripts.tools.simulator.workloads.product import Act

# The dates of a series; single meetings use the day before the first.
DAYS = tuple(LATER + CELLS_PER_DAY * day for day in range(1, 4))


def next_act(user_id: str, name: str, state: State, regulars: tuple[str, ...], rng: random.Random) -> Chosen:
    """Choose a regular user's next action on a meeting series: book, change, extend, cancel or decline."""
    invitations = some_invitations(user_id, regulars, rng)
    own = (state.bookings.by_id[booking_id] for booking_id in state.user_bookings(user_id))
    dates = [
        (booking.id, series.id)
        for booking in own
        if booking.space_id == ROOMS and booking.status in LIVE and (series := state.series.of(booking))
    ]
    invited, roll = sorted(state.meetings.by_member.get(user_id, ())), rng.random()
    if invited and roll < 0.15:
        return "decline-series", DeclineMeeting(rng.choice(invited), series=True)
    if not dates or roll < 0.25:
        grid = DayGrid(state.spaces.by_id[ROOMS].revision, 12, tuple((day, HOURS) for day in DAYS))
        room, offset = rng.choice(list(CAPACITIES)), 12 * rng.randrange(HOURS)
        items = tuple(BookSeat(f"{name}.{day}", ROOMS, room, day + offset, 1, grid) for day in DAYS)
        return "meeting-series", BookSeries(name, "", rng.random() < 0.5, items, "", invitations, name)
    booking_id, series_id = rng.choice(dates)
    if roll < 0.35:
        return "decline-series", DeclineAsGuest(booking_id, rng.randint(1, 3), series=True)
    if roll < 0.5:
        return "rest", CancelSeries(series_id, "", name)
    if roll < 0.65 and state.version >= SINCE["ExtendSeries"]:
        return "extend-series", _extension(state, state.series.by_id[series_id], name, rng)
    sets_title, sets_list = rng.choice(((True, False), (False, True), (True, True)))
    subject, new_list = name if sets_title else None, invitations if sets_list else None
    if new_list is not None and roll < 0.85 and state.version >= SINCE["AttendeeEdit"]:
        edit = edit_with(new_list)
        return "change-series", ChangeSeries(series_id, rng.choice(("", booking_id)), subject, None, edit)
    return "change-series", ChangeSeries(series_id, rng.choice(("", booking_id)), subject, new_list)


def _extension(state: State, series: Series, name: str, rng: random.Random) -> ExtendSeries:
    """Return a command that adds one date to the series, in the place of a cancelled date if that date has the same day."""
    dates = dates_of(state, series)
    days = tuple(date.day for date in series.dates) or tuple(range(1, len(series.booking_ids) + 1))
    grid = DayGrid(state.spaces.by_id[ROOMS].revision, 12, tuple((day, HOURS) for day in DAYS))
    item = BookSeat(name, ROOMS, dates[-1].seat_id, rng.choice(DAYS) + 12 * rng.randrange(HOURS), 1, grid)
    plan = SeriesPlan(series.rule, place_of(dates[0]), days, series.revision)
    return ExtendSeries(series.id, plan, (item,), (rng.randint(1, max(days) + 2),), True)


def complaints(acts: list[Act], state: State) -> Iterator[str]:
    """Yield a violation for each meeting that has a rejected title, or lacks its series' last acknowledged one.

    A date may have a title of its own instead, if that is newer.
    """
    last: dict[str, ChangeSeries] = {}
    newer_titles: dict[str, set[tuple[str, str]]] = {}  # By series: the (booking id, title) pairs since.
    refused: set[str] = set()
    # Series with an unknown outcome: the owner's session ended between two attempts.
    uncertain: set[str] = set()
    answered = [(act.operation, act.operation.outcome) for act in acts if act.operation.outcome is not None]
    for operation, outcome in sorted(answered, key=lambda pair: (pair[1].index, pair[1].position)):
        change = operation.command
        is_uncertain = outcome.code == "unauthenticated" and operation.attempts > 1
        if isinstance(change, EditAttendees) and change.subject is not None and (outcome.ok or is_uncertain):
            for titles in newer_titles.values():
                titles.add((change.booking_id, change.subject.text))
        if not isinstance(change, ChangeSeries) or change.subject is None:
            continue
        if outcome.ok:
            last[change.series_id] = change
            newer_titles[change.series_id] = set()
        elif is_uncertain:
            uncertain.add(change.series_id)
        else:
            refused.add(change.subject)
    # A simulated upgrade begins under released rules, whose changes of a series skip its cancelled dates.
    before_upgrade = [act.operation.command for act in acts if act.version < gates.CANCELLED_DATES_FOLLOW]
    for booking in state.bookings.by_id.values():
        series = state.series.of(booking)
        if series is None or booking.status not in LIVE or series.id in uncertain:
            continue
        details = state.bookings.details.get(booking.id)
        subject = "" if details is None else details.subject
        if subject in refused:
            yield f"{booking.id} has the title of {subject}, which was refused"
        newest = last.get(series.id)
        if newest is None or newest.from_booking_id not in ("", booking.id) or subject == newest.subject:
            continue
        if (booking.id, subject) in newer_titles[series.id]:
            continue
        is_restored = any(step.kind == "reinstated" for step in state.bookings.history_of(booking))
        if not (is_restored and newest in before_upgrade):
            yield f"{booking.id} lacks the title of {newest.subject}, which was acknowledged"
