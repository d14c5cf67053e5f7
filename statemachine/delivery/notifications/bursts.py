"""Batches notifications for some minutes, so that a burst of colleagues' bookings or approval requests becomes one message.

**Colleagues.** A follower is notified only while the colleague's seat is visible to the follower
(`statemachine/accounts/choices/rules.py`). Visibility is checked when the event is emitted and again when it
is emailed or read. Bookings in a space where an administrator hides names are never announced.

**Approval requests** are announced to the space's staff who subscribe to them. Requests that were decided or cancelled in the
meantime are not counted; if none remain, nothing is sent. **Applicants** of single sign-on and **leavers**
are announced likewise, to the administrators, who need not subscribe.
"""

from heapq import nsmallest

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.accounts.choices.rules import is_shown
from deskraft.statemachine.accounts.departures.model import LeaversBlocked
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.policies import closed_zones, is_staff
from deskraft.statemachine.delivery.notifications.model import (
    ApplicantsWaiting,
    Burst,
    ColleagueBooked,
    RequestsWaiting,
)
from deskraft.statemachine.limits import NOTIFIED_ADMINISTRATORS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import BURST_DUE


@timer_handler(BURST_DUE)
def notify(tables: Tables, context: ApplyContext, name: str) -> None:
    """Emit the notifications of a burst that is due."""
    burst = tables.notifications.end_burst(name)
    assert burst is not None, "every burst timer has a row"
    if burst.kind == "bookings":
        _notify_followers(tables, context, burst)
    elif burst.kind == "requests":
        _notify_staff(tables, context, burst.of_id)
    elif burst.kind == "leavers":
        _announce_leavers(tables, context)
    else:
        _notify_administrators(tables, context)


def _notify_administrators(tables: Tables, context: ApplyContext) -> None:
    waiting = len(tables.sso.applicants)
    if not waiting:
        return
    for user_id in administrators_to_notify(tables, context):
        context.record(ApplicantsWaiting(user_id, waiting, context.now_ms))


def _announce_leavers(tables: Tables, context: ApplyContext) -> None:
    if waiting := len(tables.departures.holding):
        for user_id in administrators_to_notify(tables, context):
            context.record(LeaversBlocked(user_id, waiting, context.now_ms))


def administrators_to_notify(tables: Tables, context: ApplyContext) -> list[str]:
    """Return the ids of the active administrators who are told that something waits for them."""
    context.work += len(tables.accounts.administrators)
    active = (user_id for user_id in tables.accounts.administrators if not has_left(tables, user_id))
    return nsmallest(NOTIFIED_ADMINISTRATORS, active)


def may_see_bookings(tables: Tables, user_id: str, colleague_id: str, space_id: str) -> bool:
    """Return whether a user may see a colleague's bookings in a space."""
    account_status = tables.accounts.statuses.get(user_id)
    return (
        not (account_status is not None and account_status.blocked_at_ms)
        and is_shown(tables, colleague_id, user_id)
        and not _is_anonymous(tables, space_id)
    )


def may_see_booking(tables: Tables, user_id: str, booking: Booking) -> bool:
    """Return whether a user may see the seat and time of a colleague's booking now."""
    is_visible = may_see_bookings(tables, user_id, booking.user_id, booking.space_id)
    return is_visible and not _is_hidden(tables, user_id, booking)


def _is_anonymous(tables: Tables, space_id: str) -> bool:
    rules = tables.spaces.rules.get(space_id)
    return rules is not None and rules.anonymous


def _is_hidden(tables: Tables, user_id: str, booking: Booking) -> bool:
    """Return whether the booking's seat is in a zone that is hidden from the user. Always False under older rules versions."""
    details = tables.spaces.details_of(booking.space_id, booking.seat_id)
    if tables.version < gates.HIDDEN_ZONES_NOT_ANNOUNCED or details is None or not details.zone:
        return False
    zone = closed_zones(tables, user_id, booking.space_id).get(details.zone)
    return zone is not None and zone.hidden


def _notify_followers(tables: Tables, context: ApplyContext, burst: Burst) -> None:
    upcoming = (
        tables.bookings.by_id[booking_id]
        for booking_id in tables.bookings.upcoming_of(burst.of_id, context.now_ms)
    )
    new_bookings = [
        booking
        for booking in upcoming
        if booking.status == "confirmed"
        and int(booking.revision.partition(".")[0]) >= burst.since
        and not _is_anonymous(tables, booking.space_id)
    ]
    if not new_bookings:
        return
    first = min(new_bookings, key=lambda each: (each.start_cell, each.id))
    for follower_id in tables.accounts.followers.get(burst.of_id, ()):
        if may_see_booking(tables, follower_id, first):
            context.record(ColleagueBooked(first, follower_id, len(new_bookings) - 1, context.now_ms))


def _notify_staff(tables: Tables, context: ApplyContext, space_id: str) -> None:
    by_id, approvers, accounts = tables.bookings.by_id, tables.notifications.approvers, tables.accounts
    waiting = [by_id[booking_id].space_id for booking_id in tables.requests.open].count(space_id)
    context.work += len(tables.requests.open) // 4
    if not waiting:
        return
    context.work += len(approvers) // 4
    for user_id in [
        approver_id
        for approver_id in approvers
        if approver_id in accounts.statuses or approver_id in accounts.administrators
    ]:
        if is_staff(tables, user_id, space_id):
            context.record(RequestsWaiting(space_id, user_id, waiting, context.now_ms))
