"""Checks the invariants of a state by brute force, sharing no code with the state machine."""

from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import State


def complaints(state: State) -> list[str]:
    """Return all invariant violations in the state: double bookings, and bitmaps or indexes that do not match the tables."""
    found = []
    live_ids = []
    taken: dict[tuple[str, str, int], str] = {}
    for booking in state.bookings.by_id.values():
        if booking.status not in ("confirmed", "requested"):
            continue
        live_ids.append(booking.id)
        for cell in range(booking.start_cell, booking.end_cell):
            place = (booking.space_id, booking.seat_id, cell)
            if place in taken:
                found.append(f"{booking.id} and {taken[place]} hold {place}")
            taken[place] = booking.id
    for request in state.requests.open.values():
        if (kept := request.approved) is not None:
            for cell in range(kept.start_cell, kept.end_cell):
                place = (kept.space_id, kept.seat_id, cell)
                if taken.setdefault(place, request.booking_id) != request.booking_id:
                    found.append(f"{request.booking_id} and {taken[place]} hold {place}")
    by_seat = [
        booking_id
        for days in state.bookings.live_by_seat.values()
        for ids in days.values()
        for booking_id in ids
    ]
    if sorted(by_seat) != sorted(live_ids):
        found.append("live bookings by seat")
    asked = [booking.id for booking in state.bookings.by_id.values() if booking.status == "requested"]
    if sorted(asked) != sorted(state.requests.open):
        found.append("requests that nobody answers, or answers to none")
    for space in state.spaces.by_id.values():
        listed = {seat.id for seat in space.seats}
        for seat_id in state.occupancy.seat_ids(space.id):
            details = state.spaces.details_of(space.id, seat_id)
            if (seat_id in listed) != (details is None or not details.retired):
                found.append(f"{seat_id} is listed by {space.id}, and retired")
        for seat in space.seats:
            cells = {cell for space_id, seat_id, cell in taken if (space_id, seat_id) == (space.id, seat.id)}
            days = {cell // CELLS_PER_DAY for cell in cells}
            for day in days | {day + 1 for day in days} | {day - 1 for day in days}:
                bits = sum(
                    1 << (cell - day * CELLS_PER_DAY) for cell in cells if cell // CELLS_PER_DAY == day
                )
                if state.seat_cells(space.id, seat.id, day) != bits:
                    found.append(f"bitmap of {space.id} {seat.id} on day {day}")
    for user in state.accounts.users.values():
        mine = [booking for booking in state.bookings.by_id.values() if booking.user_id == user.id]
        if list(state.user_bookings(user.id)) != [booking.id for booking in mine]:
            found.append(f"bookings of {user.id}")
        live = [booking for booking in mine if booking.id in live_ids]
        for day in {
            cell // CELLS_PER_DAY for booking in live for cell in (booking.start_cell, booking.end_cell)
        }:
            start, end = day * CELLS_PER_DAY, (day + 1) * CELLS_PER_DAY
            touching = [
                booking.id for booking in live if booking.start_cell < end and booking.end_cell > start
            ]
            if list(state.user_bookings_on_day(user.id, day)) != touching:
                found.append(f"live bookings of {user.id} on day {day}")
        # An erased user has no login key.
        if user.login_key and state.user_by_login_key(user.login_key) != user:
            found.append(f"login of {user.id}")
    for session in state.accounts.sessions.values():
        if session.expires_at_ms <= state.now_ms:
            found.append(f"session {session.id} outlived its time")
    for remembered in state.idempotency.outcomes.values():
        if remembered.expires_at_ms <= state.now_ms:
            found.append(f"key {remembered.key} outlived its time")
        if state.outcome_of(remembered.scope, remembered.key) != remembered.outcome:
            found.append(f"key {remembered.key} leads elsewhere")
    return found
