"""Checks an exact undo against the time that the booking's owner has gained since the cancellation.

The booking was accepted once, perhaps as an exception. So a limit applies only if a booking made or moved since counts against it too.
"""

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.statemachine.booking import decision, personal_limits, policies
from deskraft.statemachine.booking.approval.held_places import approved_place, place_of
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Alternative, BookSeat
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.policies import LimitViolation
from deskraft.statemachine.booking.undo.model import UndoRecord
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MINUTES
from deskraft.statemachine.spaces.spaces.model import COUNTED_PERIODS, Period, Policy
from deskraft.statemachine.store.tables import ApplyContext, Tables


def any_changed(desks: Iterable[Assignment], record: UndoRecord) -> bool:
    """Return whether one of these fixed desks was assigned or changed in the cancellation's log entry or later."""
    return any(int(desk.revision.partition(".")[0]) >= record.index for desk in desks)


def gained_places(tables: Tables, record: UndoRecord) -> list[Alternative]:
    """Return the seats and times of the booking's kind, room or desk, that its owner has gained since and still holds or has used."""
    held = record.places[0]
    booking_ids = tables.undo.placed_since(record)
    if booking_ids is None or any_changed(tables.assignments.of_user(record.user_id), record):
        return [replace(held.place, start_cell=0, end_cell=MAX_CELL)]  # Any time may have been gained.
    tables.meter.charge(4 * len(booking_ids))
    places = []
    for booking in filter(None, map(tables.bookings.by_id.get, booking_ids)):
        is_same_kind = tables.spaces.is_room(booking.space_id, booking.seat_id) == held.terms.is_room
        if is_same_kind and used_cells(booking):
            places.append(place_of(booking))
            if approved := approved_place(tables, booking):
                places.append(approved)
    return places


def check_limits(
    tables: Tables, context: ApplyContext, record: UndoRecord, want: BookSeat
) -> LimitViolation | None:
    """Return the first limit that the booking would exceed together with the gained time, or None."""
    gained = gained_places(tables, record)
    if not gained:
        return None
    in_space = [place for place in gained if place.space_id == want.space_id]
    policy = _limits_in_force(record.places[0].terms.policy, want, in_space)
    waived = {"barred"}  # A new bar would have changed the terms.
    if not _any_during(gained, *policies.range_of(want)):
        waived.add("seated-in-another-space")
    change = personal_limits.Change(tables, context, record.user_id, record.user_id, policy, want)
    for check in personal_limits.CHECKS:
        violation = check(change)
        if violation is not None and violation[0] not in waived:
            return violation
    return None


def _limits_in_force(policy: Policy, want: BookSeat, gained: list[Alternative]) -> Policy:
    """Return the policy without the limits against which no gained time counts."""
    start, end = policies.range_of(want)
    gap = -(-policy.gap_minutes // CELL_MINUTES)
    periods: dict[Period, tuple[int, int]] = {
        "never": (0, 0),
        "booking": (start, end),
        "booking and gap": (start - gap, end + gap),
        "day": decision.day_of(want),
        "week": want.grid.week,
        "month": want.grid.month,
        "always": (0, MAX_CELL),
    }
    limits = {}
    for name, period in COUNTED_PERIODS.items():
        if _any_during(gained, *periods[period]):
            limits[name] = getattr(policy, name)
    return Policy(**limits)


def _any_during(places: list[Alternative], start_cell: int, end_cell: int) -> bool:
    return any(place.start_cell < end_cell and start_cell < place.end_cell for place in places)
