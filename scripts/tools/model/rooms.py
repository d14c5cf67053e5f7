"""Checks the invariants of meetings. It assumes that room capacities and gaps were set before the rooms were booked."""

from itertools import pairwise

from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.state import State


def violations(state: State) -> list[str]:
    """Return the violations: a room over capacity, bookings closer than the room's gap, a duplicate attendee, or an erased attendee."""
    found = []
    for booking_id, meeting in state.meetings.by_booking.items():
        booking = state.bookings.by_id[booking_id]
        room = state.spaces.details_of(booking.space_id, booking.seat_id)
        coming = [each for each in meeting.attendees if each.status == "invited"]
        if coming and (room is None or len(coming) + 1 > room.capacity):
            found.append(f"{booking_id} has more people than its room holds")
        members = [each.user_id for each in meeting.attendees if each.user_id]
        if len({*members, booking.user_id}) <= len(members):
            found.append(f"{booking_id} lists somebody twice")
        if any(
            not state.accounts.users[each].login_key and each not in state.accounts.erasing
            for each in members
        ):
            found.append(f"{booking_id} lists an erased member")
    live = sorted(
        (each.space_id, each.seat_id, each.start_cell, each.end_cell)
        for each in state.bookings.by_id.values()
        if each.status in LIVE and state.spaces.is_room(each.space_id, each.seat_id)
    )
    for one, other in pairwise(live):
        if one[:2] == other[:2] and 5 * (other[2] - one[3]) < state.spaces.rules[one[0]].room_gap_minutes:
            found.append(f"two bookings of {one[1]} are closer than its gap")
    return found
