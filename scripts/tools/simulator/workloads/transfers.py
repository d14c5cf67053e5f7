"""Pairs the bookings that a transfer makes with those that it cancels, so that the checkers can judge a copy by its original."""

from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.booking.bookings.model import BookingCancelled, SeatBooked
from deskraft.statemachine.state import State
lazy from scripts.tools.simulator.workloads.product import Act


def originals(acts: list[Act], state: State) -> dict[str, str]:
    """Return, by the id of each handed-over booking, the id of the booking that the same log entry cancelled at its seat and time."""
    commands = (act.operation.command for act in acts)
    new_ids = {new_id for it in commands if isinstance(it, TransferHoldings) for new_id in it.new_ids}
    cancelled: dict[tuple[int, str, str, int, int], str] = {}
    found = {}
    for index, _, event in state.feed.after((0, 0), len(state.feed)):
        if isinstance(event, BookingCancelled | SeatBooked):
            booking = event.booking
            key = (index, booking.space_id, booking.seat_id, booking.start_cell, booking.end_cell)
            if isinstance(event, BookingCancelled):
                cancelled[key] = booking.id
            elif booking.id in new_ids and key in cancelled:
                found[booking.id] = cancelled[key]
    return found
