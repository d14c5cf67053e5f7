"""Keeps or takes away the places that a closure, an outage or a new fixed desk touches.

A *place* here is a booking at one of its seats and times. A booking whose change awaits approval has two:
the stored record, and `approved_booking`. So a list of touched places may name such a booking twice.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import GUEST
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.approval.held_places import (
    approved_booking,
    approved_place,
    place_of,
    places_of,
    vacate_approved,
)
from deskraft.statemachine.booking.approval.model import BookingRequested, OpenRequest
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.cancellation import cancel_and_free
from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookingCancelled
from deskraft.statemachine.booking.moves.relocation import relocate
from deskraft.statemachine.booking.passes import bills
from deskraft.statemachine.booking.passes.charging import charge, note_affected, note_if_disrupted
from deskraft.statemachine.booking.passes.prices import request_for
from deskraft.statemachine.booking.repricing import marks
from deskraft.statemachine.booking.rooms.alerts import record_affected
from deskraft.statemachine.booking.waitlist.rules import offer_places, serve_again
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables


def by_booking(touched: Iterable[Booking]) -> dict[str, list[Booking]]:
    """Group touched places by their booking's id, in their order."""
    places: dict[str, list[Booking]] = {}
    for place in touched:
        places.setdefault(place.id, []).append(place)
    return places


def count_spared(tables: Tables, touched: Iterable[Booking]) -> int:
    """Return the number of bookings that still have a place after the touched places are taken away."""
    requested = [place for place in touched if place.id in tables.requests.open]
    return sum(_spared(tables, places) is not None for places in by_booking(requested).values())


def _spared(tables: Tables, touched: Sequence[Booking]) -> Alternative | None:
    """Return the place that a booking keeps if its touched places are taken away, or None."""
    booking = tables.bookings.by_id[touched[0].id]
    approved = approved_place(tables, booking)
    if approved is None or tables.version < gates.CHANGE_TAKES_ONE_PLACE:
        return None
    lost = [place_of(place) for place in touched]
    if approved not in lost:
        return approved
    # Time that was used must stay paid, and a plain request has no past.
    if place_of(booking) in lost or approved.start_cell * CELL_MS <= tables.now_ms:
        return None
    return place_of(booking)


def still_held(tables: Tables, touched: Sequence[Booking]) -> list[Booking]:
    """Return those touched places of one booking that an earlier change has not taken away."""
    booking = tables.bookings.by_id[touched[0].id]
    if list(touched) == [booking]:
        return [booking]
    lost = [place_of(place) for place in touched]
    return [place for place in places_of(tables, booking) if place_of(place) in lost]


def keep(tables: Tables, context: ApplyContext, place: Booking, reason: str, at_ms: int) -> None:
    """Tell the owner that a place stays booked although a change at `at_ms` touches it."""
    note_affected(tables, place, at_ms)
    record_affected(tables, context, place, reason)
    if tables.version >= gates.BOOKING_PAUSES_WAIT:
        serve_again(tables, context, place.user_id)  # An unusable seat pauses no waitlist entry.


def take_away(
    tables: Tables, context: ApplyContext, touched: Sequence[Booking], actor_id: str, reason: str
) -> None:
    """Take the touched places from one booking, which is cancelled unless it has another."""
    booking, spared = tables.bookings.by_id[touched[0].id], _spared(tables, touched)
    if spared is None:
        cancel_and_free(tables, context, booking, actor_id, reason, revoked=True)
    elif spared == place_of(booking):
        _cancel_approved(tables, context, booking, actor_id, reason)
    else:
        relocate(tables, context, booking, spared, actor_id, cause="declined", reason=reason)


def _cancel_approved(
    tables: Tables, context: ApplyContext, before: Booking, actor_id: str, reason: str
) -> None:
    """Free and refund the approved place of a pending change, which goes on as a plain request.

    The history and the feed show the approved place's cancellation, and then the request.
    """
    approved = approved_booking(tables, before)
    assert approved is not None, "only a pending change has two places"
    request = _plain_request(tables, before, approved)
    freed = vacate_approved(tables, before)
    cancelled = replace(
        approved, status="cancelled", cancelled_at_ms=context.now_ms, revision=context.revision
    )
    history.note(tables, context, before, cancelled, "cancelled", actor_id, reason)
    public_reason = "" if before.user_id == GUEST else reason
    context.record(BookingCancelled(cancelled, actor_id, context.now_ms, public_reason))
    charge(tables, context, *bills.after_losing_approved(bills.payment_of(tables, before), before, approved))
    tables.requests.drop(before.id)
    tables.requests.put(request)
    tables.check_ins.drop_expected(before.id)
    booking = replace(before, revision=context.revision)
    tables.bookings.move(booking)
    note_if_disrupted(tables, booking)
    marks.follow_move(tables, (approved,))
    history.note(tables, context, before, booking, "requested", by_user_id="")
    context.record(BookingRequested(booking, context.now_ms))
    offer_places(tables, context, freed)
    serve_again(tables, context, booking.user_id)


def _plain_request(tables: Tables, booking: Booking, approved: Booking) -> OpenRequest:
    """Return a pending change's request without its approved place, whose start may be its deadline."""
    request = tables.requests.open[booking.id]
    due_ms = request.due_ms
    if due_ms == approved.start_cell * CELL_MS:
        own_due_ms = policies.approval_due_ms(tables, booking.user_id, booking.user_id, request_for(booking))
        due_ms = max(due_ms, own_due_ms)
    return OpenRequest(booking.id, due_ms, request.restarted)
