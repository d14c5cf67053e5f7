"""The step into rules version 11: pause the addresses that earlier rules left trusted, and turn on the usual
topics.

A timer takes the step in parts, each within the work budget. It reads the audit log for returns, and then
every user. That walk also stores the flat rates that earlier leavers had.
"""

from msgspec.structs import replace

from deskraft.statemachine.accounts import address_changes, addresses
from deskraft.statemachine.accounts.users.model import NO_PASSWORD, AccountStatus
from deskraft.statemachine.booking.past.recording import presumed_terms
from deskraft.statemachine.delivery.notifications.model import USUAL_KINDS, AddressReview, Notifications
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import ADDRESS_REVIEW_DUE

RECORDS_PER_PART = 500
USERS_PER_PART = 50
_RETURNS = ("user-unblocked", "user-reactivated")
_LAST_POSITION = 2**31  # Follows every event of a log entry.


def begin(tables: Tables, context: ApplyContext) -> None:
    """Start the step. A small cluster finishes it in this entry."""
    tables.notifications.put_review(AddressReview(1, tables.audit.count))
    for _ in range(2):  # One part of the audit log, and one of the users.
        review_next(tables, context, "")


@timer_handler(ADDRESS_REVIEW_DUE)
def review_next(tables: Tables, context: ApplyContext, _subject_id: str) -> None:
    """Take the next part of the step."""
    for review in tables.notifications.reviews:
        is_at_audit = review.audit_number <= review.last_audit_number
        take_part = _review_records if is_at_audit else _review_users
        tables.notifications.put_review(take_part(tables, context, review))


def _review_records(tables: Tables, context: ApplyContext, review: AddressReview) -> AddressReview:
    number = review.audit_number
    end = min(number + RECORDS_PER_PART, review.last_audit_number + 1)
    returns = 0
    while number < end and returns < USERS_PER_PART:
        context.work += 1
        record = tables.audit.numbered(number)
        number += 1
        if record is not None and record.what in _RETURNS:
            returns += 1
            _review_return(tables, context, record.subject, record.at_ms, record.index)
    return replace(review, audit_number=number)


def _review_users(tables: Tables, context: ApplyContext, review: AddressReview) -> AddressReview | None:
    user_ids = tables.accounts.user_ids.slice(review.user_position, USERS_PER_PART)
    for user_id in user_ids:
        context.work += 1
        if terms := presumed_terms(tables, user_id, context.now_ms):
            tables.past.terms.add(terms)
        if user_id in tables.notifications.settings:
            context.work += address_changes.PAUSE_WORK
            _review_address(tables, context, user_id)
            _turn_on_topics(tables, context, tables.notifications.settings[user_id])
    if len(user_ids) < USERS_PER_PART:
        return None
    return replace(review, user_position=review.user_position + len(user_ids))


def _review_address(tables: Tables, context: ApplyContext, user_id: str) -> None:
    settings = tables.notifications.settings[user_id]
    status = tables.accounts.statuses.get(user_id)
    listing = status and status.listing
    if settings.pause:
        return
    if addresses.has_left(tables, user_id):
        address_changes.pause(tables, context, user_id, "block")
        _end_spare_invitations(tables, context, settings, status)
    elif addresses.is_released(tables, user_id):
        address_changes.pause(tables, context, user_id, "list")
    elif listing and (listing.is_unblocked or listing.has_left or listing.blocked_at_ms):
        _review_return(tables, context, user_id, listing.blocked_at_ms)
    if addresses.is_in_doubt(tables, user_id) and not addresses.is_paused(tables, user_id):
        address_changes.raise_doubt(tables, context, user_id)
        address_changes.announce_pause(tables, context, user_id)


def _end_spare_invitations(
    tables: Tables, context: ApplyContext, settings: Notifications, status: AccountStatus | None
) -> None:
    """End the invitations that a leaver's address was sent before the block.

    The time of a deactivation is unknown.
    """
    if not (settings.confirmed or settings.imported):
        return
    left_at_ms = (status and status.blocked_at_ms) or context.now_ms
    store = tables.registration
    for invitation_id in tuple(store.by_address.get(settings.address.lower(), ())):
        context.work += address_changes.PAUSE_WORK
        if store.invitations[invitation_id].created_at_ms <= left_at_ms:
            store.drop(invitation_id)


def _review_return(tables: Tables, context: ApplyContext, user_id: str, at_ms: int, index: int = 0) -> None:
    """Pause the address of a user who was away at `at_ms`.

    `index` is the log entry of the return, or 0 if unknown.
    """
    context.work += address_changes.PAUSE_WORK
    settings = tables.notifications.settings.get(user_id)
    if settings is None or settings.pause or addresses.has_left(tables, user_id):
        return
    if not _is_confirmed_after(tables, settings, at_ms, index):
        address_changes.pause(tables, context, user_id, "block")
        address_changes.announce_pause(tables, context, user_id)


def _is_confirmed_after(tables: Tables, settings: Notifications, at_ms: int, index: int) -> bool:
    """Return whether the state shows that the address was confirmed later.

    No field holds the time of a confirmation.
    """
    if not settings.confirmed or not at_ms:
        return False
    if settings.trusted_from_ms:  # The user entered a code.
        return settings.trusted_from_ms - ADDRESS_TRUSTED_AFTER_MS > at_ms
    if not settings.imported:  # The account was created with the address.
        return False
    # The address was confirmed when its owner joined, by a sign-on or by setting the first password.
    user = tables.accounts.users[settings.user_id]
    confirmed_index = _index_of(settings.mailed_since or settings.revision)
    if user.password_hash == NO_PASSWORD:
        identities = tables.sso.identities_of(user.id)
        return confirmed_index > index and any(identity.linked_at_ms > at_ms for identity in identities)
    if index:
        return index < confirmed_index <= _index_of(user.revision)
    password_set_at_ms = tables.accounts.statuses[user.id].strange_before_ms
    return confirmed_index == _index_of(user.revision) and password_set_at_ms > at_ms


def _index_of(revision: str) -> int:
    return int(revision.partition(".")[0])


def _turn_on_topics(tables: Tables, context: ApplyContext, settings: Notifications) -> None:
    """Give the usual topics to a user who never chose any.

    Earlier events that still await delivery are not mailed.
    """
    if not address_changes.has_never_chosen(tables, settings):
        return
    mailed_since = f"{context.index - 1}.{_LAST_POSITION}" if settings.confirmed else ""
    tables.notifications.put_settings(replace(settings, kinds=USUAL_KINDS, mailed_since=mailed_since))
