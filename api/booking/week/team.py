"""Finds a member's team, and the teammates who have a desk on a day. The work depends on the team, not on the office."""

from collections.abc import Iterator, KeysView
from datetime import date

from deskraft.api.core.local_time import instant_of_cell, open_cells, window_of, zone_of
from deskraft.api.core.views.assignments import presences_at
from deskraft.api.core.views.hidden_zones import HiddenZones
from deskraft.statemachine.accounts.choices.rules import is_shown
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.spaces.spaces.model import Hours, Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import WhoView

MAX_TEAM = 200  # The most people whose bookings one week lists.
WHOLE_DAY = Hours(0, 24 * 60)


def has_colleagues(state: State, user_id: str) -> bool:
    """Return whether the user works in an office, and is in a group or among people whom strangers cannot join."""
    if state.registration.rule.is_coworking:
        return False
    return bool(state.accounts.groups_of(user_id)) or state.registration.rule.registration != "open"


def team_of(state: State, user_id: str) -> list[User]:
    """Return the visible teammates: followed colleagues first, then the members of the user's groups, smallest group first.

    A group that would take the team beyond MAX_TEAM is left out, because it is an organisation and not a team. In an office of
    at most MAX_TEAM accounts, the team of a user without groups is everyone, unless registration is open.
    """
    accounts = state.accounts
    choices = accounts.choices.get(user_id)
    ids = dict.fromkeys(() if choices is None else choices.colleagues)
    groups: list[KeysView[str]] = [
        accounts.members[group_id].keys() for group_id in accounts.groups_of(user_id)
    ]
    if not groups and has_colleagues(state, user_id):
        groups.append(accounts.users.keys())
    for members in sorted(groups, key=len):
        if len(members) <= MAX_TEAM and len(members | ids.keys()) <= MAX_TEAM:
            ids.update(dict.fromkeys(members))
    return [
        accounts.users[other_id]
        for other_id in ids
        if other_id != user_id and is_shown(state, other_id, user_id) and not is_blocked(state, other_id)
    ]


def bookings_during(state: State, user_id: str, start_cell: int, end_cell: int) -> list[Booking]:
    """Return the user's live bookings that overlap a range of cells, in every space."""
    ids = {key: None for day in days_of(start_cell, end_cell) for key in state.bookings.live_on(user_id, day)}
    bookings = map(state.bookings.by_id.__getitem__, ids)
    return [
        booking for booking in bookings if booking.start_cell < end_cell and start_cell < booking.end_cell
    ]


def fixed_desks(state: State, user_id: str, day: date) -> Iterator[Booking]:
    """Yield the user's fixed desks on a local date, in every space. Days that the user gave away are left out."""
    for assignment in state.assignments.of_user(user_id):
        space = state.spaces.by_id[assignment.space_id]
        if window_of(space, day, state.spaces.rules.get(space.id)).slot_count:
            yield from presences_at(state, space, day, (assignment,))


def present(state: State, space: Space, day: date, team: list[User], hidden: HiddenZones) -> list[WhoView]:
    """Return each teammate's first desk in the space on a local date, except in zones that are hidden from the reader."""
    zone = zone_of(space.timezone)
    cells = open_cells(space.timezone, WHOLE_DAY, day)
    views = []
    for user in team:
        desks = [
            stay
            for stay in (*bookings_during(state, user.id, *cells), *fixed_desks(state, user.id, day))
            if stay.space_id == space.id
            and stay.status == "confirmed"
            and not state.spaces.is_room(space.id, stay.seat_id)
            and not hidden.has_seat(space.id, stay.seat_id)
        ]
        if desks:
            desk = min(desks, key=lambda stay: stay.start_cell)
            times = instant_of_cell(desk.start_cell, zone), instant_of_cell(desk.end_cell, zone)
            views.append(WhoView(user.login, desk.seat_id, *times, display_name=user.display_name or None))
    return views
