"""The hooks that the erasure of an account calls, in the order of the calls."""

from collections.abc import Sequence

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import address_changes
from deskraft.statemachine.accounts.factors.model import UserFactors
from deskraft.statemachine.accounts.revocation import rules as revocation
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.user_limits.model import OwnLimits
from deskraft.statemachine.archive.sweep import erase_archived
from deskraft.statemachine.booking.assignments import ending as assignments
from deskraft.statemachine.booking.passes.charging import forfeit_inside_cutoff
from deskraft.statemachine.booking.passes.retention import close_accounts
from deskraft.statemachine.booking.rooms.notices import erase_attendee
from deskraft.statemachine.booking.waitlist import rules as waitlist
from deskraft.statemachine.delivery.notifications.store import burst_name
from deskraft.statemachine.limits import ERASED_DEPUTIES_PER_ENTRY
from deskraft.statemachine.store.tables import ApplyContext, Tables


def before_erasing_own(tables: Tables, context: ApplyContext, user_id: str, max_bookings: int) -> None:
    """Forfeit the passes inside the cancellation cutoff, because the user gives up the bookings by choice."""
    forfeit_inside_cutoff(tables, context, user_id, max_bookings)


def before_erasing(tables: Tables, context: ApplyContext, user_id: str, cause: Cause) -> None:
    """Revoke all of the user's access, and do what still needs the user's `AccountStatus`."""
    address_changes.pause(tables, context, user_id, "block")
    revocation.revoke(tables, context, user_id, cause, "erased")
    if tables.version >= gates.ERASURE_SELLS_NO_MONTH:
        close_accounts(tables, context, user_id=user_id)  # A block or a last day still pauses the plans.


def delete_records(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Delete the user's records in the tables of the extras."""
    tables.recount_meetings(context, user_id)
    tables.accounts.put_own_limits(OwnLimits(user_id))
    # With deferred removal, `leave_lists` takes the user off the lists of deputies.
    tables.accounts.drop_choices(user_id, most=0 if tables.version >= gates.DEFERRED_DEPUTY_REMOVAL else None)
    tables.drop_service(user_id)
    tables.accounts.put_factors(UserFactors(user_id, factors=(), recovery_hashes=()))
    tables.accounts.drop_calendars(user_id)
    for identity in list(tables.sso.by_user.get(user_id, {}).values()):
        tables.sso.drop_identity(identity)
    tables.notifications.drop_settings(user_id)
    tables.held_rows.purge_user(user_id)
    tables.departures.drop(user_id)
    tables.notifications.end_burst(burst_name("bookings", user_id))
    erase_archived(tables, user_id)
    tables.series.purge_user(user_id)
    tables.undo.purge_user(user_id)
    # Both sides are equal from version 12, because `before_erasing` has then closed the accounts.
    if tables.version < gates.ERASURE_SELLS_NO_MONTH:
        close_accounts(tables, context, user_id=user_id)
    waitlist.purge_user(tables, context, user_id)
    assignments.purge_holder(tables, context, user_id)
    tables.security.purge_origins(user_id)


def is_listed(tables: Tables, user_id: str) -> bool:
    """Return whether the user is still on a list of deputies or attendees."""
    return user_id in tables.accounts.represents or bool(tables.meetings.lists_with(user_id))


def leave_lists(tables: Tables, context: ApplyContext, user_id: str) -> bool:
    """Take the user off the next lists of deputies and attendees.

    Return whether the current entry may go on to the user's bookings.
    """
    if user_id in tables.accounts.represents:
        tables.accounts.drop_choices(user_id, ERASED_DEPUTIES_PER_ENTRY)
        if user_id in tables.accounts.represents:
            return False
    if not tables.meetings.lists_with(user_id):
        return True
    erase_attendee(tables, context, user_id)
    return not tables.meetings.lists_with(user_id) and user_id not in tables.bookings.by_user


def after_anonymising(tables: Tables, booking_ids: Sequence[str]) -> None:
    """Delete the payments of bookings that no longer have an owner."""
    if tables.passes.payments:
        for booking_id in booking_ids:
            tables.passes.drop_payment(booking_id)
