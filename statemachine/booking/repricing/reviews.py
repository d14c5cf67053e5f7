"""Marks the coming bookings whose owner's flat rate or fixed desk has changed, within the work budget.

A review runs from the newest booking to the oldest. If the archive removes bookings between two log entries,
some are examined twice, and none is missed.
"""

from collections.abc import Iterator

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking.approval.held_places import places_of
from deskraft.statemachine.booking.assignments.days import reach_of
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.passes.replacements import bitmap, lost_cells, own_cells
from deskraft.statemachine.booking.past import flat_rates
from deskraft.statemachine.booking.past.recording import ROW_WORK, terms_with
from deskraft.statemachine.booking.past.store import pricing_of
from deskraft.statemachine.booking.repricing import marks
from deskraft.statemachine.booking.repricing.model import FlatRateReview
from deskraft.statemachine.booking.repricing.rules import reprice_after_unblock
from deskraft.statemachine.budget import allow_upkeep
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import REVIEW_DUE

STEP = 50  # Bookings that a review examines between two checks of the work budget.


def begin(tables: Tables, context: ApplyContext) -> None:
    """Review the changes that were made under earlier rules. An upgrade step."""
    if tables.past.priced_in or tables.accounts.own_limits or tables.past.terms.rows:
        _advance(tables, context, _new_review(tables, len(tables.bookings.ids)))


def start(tables: Tables, context: ApplyContext) -> None:
    """Review the terms, the pricings and the fixed desks that this log entry has replaced."""
    allow_upkeep(context, tables.version)
    for review in _reviews_of_entry(tables):
        _advance(tables, context, review)
    if tables.version >= gates.FIXED_DESK_PAYS:
        for desk in _changed_desks(tables):
            _review_desk(tables, context, desk)
    for user_id in _unblocked_or_regrouped(tables):
        marks.start_round(tables, user_id)
        if tables.price_marks.excused and not has_left(tables, user_id):
            reprice_after_unblock(tables, user_id)


def _unblocked_or_regrouped(tables: Tables) -> Iterator[str]:
    replaced = tables.past.replaced
    for user_id, before in replaced.statuses.items():
        is_unblocked = before is not None and before.blocked_at_ms and not has_left(tables, user_id)
        if is_unblocked or (before.groups if before else ()) != tables.accounts.groups_of(user_id):
            yield user_id
    yield from (user_id for user_id, was_deactivated in replaced.deactivated.items() if was_deactivated)


def _changed_desks(tables: Tables) -> Iterator[Assignment]:
    """Yield each holder's fixed desk that this entry has changed or put out of service, as it was before."""
    store, replaced = tables.assignments, tables.past.replaced
    for desk_id, before in replaced.desks.items():
        after = store.by_id.get(desk_id)
        if before is not None:
            yield before
        if after is not None and (before is None or before.user_id != after.user_id):
            yield after
    for seat, earlier in replaced.seats.items() if store.by_id else ():
        details = tables.spaces.details_of(*seat)
        if details is not None and details.outages != (earlier.outages if earlier else ()):
            yield from store.reaching(*seat, tables.now_ms // CELL_MS)


def _review_desk(tables: Tables, context: ApplyContext, desk: Assignment) -> None:
    """Start the review of a fixed desk. An unfinished review begins again, so that none pile up."""
    tables.meter.charge(ROW_WORK)
    booking_ids = tables.bookings.by_user.get(desk.user_id)
    if booking_ids and reach_of(desk) * CELL_MS > tables.now_ms:
        review = tables.reviews.by_desk.get((desk.user_id, desk.id))
        review = review or replace(_new_review(tables, 0), user_id=desk.user_id, desk=desk)
        _advance(tables, context, replace(review, unchecked=len(booking_ids)))


def _reviews_of_entry(tables: Tables) -> Iterator[FlatRateReview]:
    accounts, replaced = tables.accounts, tables.past.replaced
    for space_id, rules in replaced.rules.items():
        tables.meter.charge(ROW_WORK)
        pricing = pricing_of(rules)
        is_booked = space_id in tables.spaces.by_id and not tables.never_booked.has_space(space_id)
        if is_booked and pricing != pricing_of(tables.spaces.rules.get(space_id)):
            yield replace(_new_review(tables, len(tables.bookings.ids)), space_id=space_id, pricing=pricing)
    changed_ids = [*replaced.limits, *(replaced.statuses if tables.past.priced_in else ())]
    for user_id in dict.fromkeys(changed_ids):
        booking_ids = tables.bookings.by_user.get(user_id)
        if not booking_ids or not accounts.users[user_id].login_key:
            continue
        tables.meter.charge(ROW_WORK)
        status = replaced.statuses.get(user_id, accounts.statuses.get(user_id))
        limits = accounts.own_limits.get(user_id)
        terms = terms_with(tables, status.groups if status else (), replaced.limits.get(user_id, limits))
        if terms != terms_with(tables, accounts.groups_of(user_id), limits):
            yield replace(_new_review(tables, len(booking_ids)), user_id=user_id, terms=terms)


def _new_review(tables: Tables, bookings: int) -> FlatRateReview:
    return FlatRateReview(tables.reviews.next_number, tables.now_ms, tables.now_ms, bookings)


@timer_handler(REVIEW_DUE)
def resume(tables: Tables, context: ApplyContext, number: str) -> None:
    """Continue a review that an earlier log entry could not finish."""
    _advance(tables, context, tables.reviews.by_number[int(number)])


def _advance(tables: Tables, context: ApplyContext, review: FlatRateReview) -> None:
    bookings = tables.bookings
    of_user = bookings.by_user.get(review.user_id, [])
    unchecked = min(review.unchecked, len(of_user if review.user_id else bookings.ids))
    while unchecked and not context.exhausted:
        first = max(0, unchecked - STEP)
        ids = of_user[first:unchecked] if review.user_id else bookings.ids.slice(first, unchecked - first)
        context.work += STEP + len(bookings.by_id) // 2_000  # Finding a position walks the pages of `ids`.
        for booking in map(bookings.by_id.__getitem__, ids):
            if _is_coming(tables, review, booking) and _has_changed(tables, review, booking):
                if tables.version >= gates.PRICE_SETTLED_EARLY:
                    tables.price_marks.live.charge_change()
                tables.price_marks.mark(booking)
        unchecked = first
    tables.reviews.put(replace(review, unchecked=unchecked, due_ms=context.now_ms))
    if not unchecked:
        marks.start_round(tables, review.user_id)


def _is_coming(tables: Tables, review: FlatRateReview, booking: Booking) -> bool:
    """Return whether a member's booking had not begun at the change. A cancellation may still be undone."""
    return (
        booking.start_cell * CELL_MS > review.changed_ms
        and review.space_id in ("", booking.space_id)
        and booking.user_id not in NOBODY
        and (booking.status in LIVE or booking.id in tables.undo.records)
    )


def _has_changed(tables: Tables, review: FlatRateReview, booking: Booking) -> bool:
    if review.desk is not None:
        coming = (place for place in places_of(tables, booking) if _is_coming(tables, review, place))
        return any(_has_desk_changed(tables, review.desk, place) for place in coming)
    user_id, space_id = booking.user_id, booking.space_id
    terms, pricing = flat_rates.present_settings(tables, user_id, space_id)
    is_flat = flat_rates.source_of(terms, space_id, pricing) is not None
    if review.user_id:
        earlier = [(review.terms, pricing)]
    elif review.space_id:
        earlier = [(terms, review.pricing)]
    elif is_flat and booking.id in tables.passes.payments:
        return True  # The flat rate may be older than the stored settings.
    else:
        # Settings are stored by the cell, so a change in the booking's cell may precede or follow it.
        cell = booking.created_at_ms // CELL_MS
        earlier = [flat_rates.settings_at(tables, user_id, space_id, at) for at in (cell - 1, cell)]
    tables.meter.charge(ROW_WORK)
    sources = (flat_rates.source_of(terms, space_id, pricing) for terms, pricing in earlier)
    return any((source is not None) != is_flat for source in sources)


def _has_desk_changed(tables: Tables, earlier: Assignment, booking: Booking) -> bool:
    """Return whether a fixed desk has ceased to pay for some of a place, or now pays in place of passes.

    A replacement that has paid only for its other time is not marked, so an early repair changes nothing.
    """
    if tables.spaces.is_room(booking.space_id, booking.seat_id):
        return False

    def paid_cells(desk: Assignment | None) -> int:
        if desk is None or desk.user_id != booking.user_id:
            return 0
        cells = booking.start_cell, booking.end_cell
        own = own_cells(tables, desk, booking.space_id, booking.seat_id, *cells)
        return own | lost_cells(tables, desk, *cells)

    tables.meter.charge(ROW_WORK)
    present = paid_cells(tables.assignments.by_id.get(earlier.id))
    return bool(paid_cells(earlier) & ~present or (present and present & _charged_cells(tables, booking)))


def _charged_cells(tables: Tables, booking: Booking) -> int:
    """Return the bitmap of the cells for which passes have paid, or may pay again after an undo."""
    cells = booking.start_cell, booking.end_cell
    if booking.status not in LIVE:
        return bitmap((booking,), *cells)
    payment = tables.passes.payments.get(booking.id)
    return bitmap(payment.dues + payment.approved_dues if payment else (), *cells)
