"""What sending a code and proving an address change in a user's notification settings."""

from msgspec import structs

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import address_changes, addresses
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced
from deskraft.statemachine.booking.rooms.invitations import queue_missed
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.delivery.notifications.model import (
    Notifications,
)
from deskraft.statemachine.limits import (
    MISSED_INVITATIONS,
)
from deskraft.statemachine.store.tables import ApplyContext, Tables


def count_code(
    tables: Tables, context: ApplyContext, settings: Notifications, address: str, network: str
) -> Notifications:
    """Count one code against the daily limits, and return the settings with the user's own count."""
    address_consent.count(tables, address, network, context.now_ms, settings.user_id)
    if context.now_ms - settings.asked_since_ms >= address_consent.DAY_MS:
        return structs.replace(settings, asked=1, asked_since_ms=context.now_ms)
    return structs.replace(settings, asked=settings.asked + 1)


def accept_proof(
    tables: Tables, context: ApplyContext, settings: Notifications, address: str
) -> Notifications:
    """Store and return the settings with an address that the user has just proved by a code or a sign-on."""
    user_id = settings.user_id
    before = tables.notifications.settings[user_id]
    was_withheld = addresses.withholds_emails(tables, before)
    if was_withheld or not before.confirmed:
        settings = structs.replace(settings, mailed_since="")
    status = tables.accounts.statuses.get(user_id)
    is_listed = bool(status and status.listing and status.listing.address == address)
    if address == before.next_address or address != before.address:
        settings = structs.replace(settings, address=address, next_address="", imported=is_listed)
    elif before.pause and addresses.is_released(tables, user_id):
        settings = structs.replace(settings, imported=False)  # The address is the user's own choice now.
    is_replaced = before.confirmed and not before.pause and before.address != address
    if is_replaced and tables.version >= gates.ADDRESS_TAKEN_BACK:
        replaced_keys = address_changes.with_key(before.replaced_keys, before.address)
        settings = structs.replace(settings, replaced_keys=replaced_keys)
    settings = address_changes.confirm(tables, context, settings)
    if is_replaced:
        context.record(AddressReplaced(user_id, before.address, before.language, context.now_ms))
    elif was_withheld or before.next_address or not before.imported:
        queue_missed(tables, context, user_id, MISSED_INVITATIONS)
    return settings
