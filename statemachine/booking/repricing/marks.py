"""Starts a round of payments whenever a marked booking may have become payable. Other features call this."""

from deskraft.statemachine import gates
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes.model import LedgerLine
from deskraft.statemachine.booking.passes.replacements import lost_cells
from deskraft.statemachine.booking.repricing.model import PaymentRound
from deskraft.statemachine.booking.repricing.start_order import EVERYBODY
from deskraft.statemachine.limits import EXACT_UNDO_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import Tables

START_WORK = 4


def start_round(
    tables: Tables, user_id: str = EVERYBODY, group_id: str = "", *, after_refund: bool = False
) -> None:
    """Try the marked bookings of a user, of a group's members, or of everybody, from the earliest on.

    Refunded passes wait as long as a cancellation can be undone, because the undo needs them.
    """
    if tables.version >= gates.PRICE_SETTLED_EARLY and tables.price_marks.live.of(user_id):
        tables.meter.charge(START_WORK)
        due_ms = tables.now_ms + (EXACT_UNDO_MS if after_refund else 0)
        tables.rounds.start(PaymentRound(user_id, group_id, after_refund, due_ms))


def follow_line(tables: Tables, line: LedgerLine) -> None:
    """Start a round for the holder, if a ledger line gives them more to spend."""
    if line.kind == "plan-changed" or (line.kind in ("granted", "corrected", "refunded") and line.amount > 0):
        start_round(tables, line.key.user_id, line.key.group_id, after_refund=line.kind == "refunded")


def follow_move(tables: Tables, places: tuple[Booking, ...]) -> None:
    """Follow a booking that has left some of `places_of`. Another may now replace its owner's fixed desk."""
    replacing = [place for place in places if _may_replace_desk(tables, place)]
    for place in replacing:
        for other in _others_during(tables, place):
            if other.id in tables.passes.payments and other.start_cell * CELL_MS > tables.now_ms:
                tables.price_marks.mark(other)
    if replacing or places[0].id in tables.price_marks.to_reprice:
        start_round(tables, places[0].user_id)


def follow_undo(tables: Tables, booking: Booking) -> None:
    """Follow a booking that has returned. Another booking may have become the free replacement meanwhile."""
    if _may_replace_desk(tables, booking) and _others_during(tables, booking):
        tables.price_marks.mark(booking)
    if booking.id in tables.price_marks.to_reprice:
        start_round(tables, booking.user_id)


def _others_during(tables: Tables, place: Booking) -> list[Booking]:
    others = policies.bookings_of(tables, place.user_id, place.start_cell, place.end_cell, place)
    return [other for other in others if not tables.spaces.is_room(other.space_id, other.seat_id)]


def _may_replace_desk(tables: Tables, booking: Booking) -> bool:
    if booking.user_id not in tables.assignments.by_user or tables.version < gates.FIXED_DESK_PAYS:
        return False
    if tables.spaces.is_room(booking.space_id, booking.seat_id):
        return False
    desks = tables.assignments.of_user(booking.user_id)
    return any(lost_cells(tables, desk, booking.start_cell, booking.end_cell) for desk in desks)
