"""Where a pause or a staff list is the reason that "Forgot password" sends no link, it sends an email that
says what to do.

A link to an address that only the list vouches for would let the list's token take over an account.
"""

from __future__ import annotations

from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.password_recovery.model import Advice
from deskraft.statemachine.delivery.address_consent.rules import has_declined
from deskraft.statemachine.store.tables import Tables


def listed_address(tables: Tables, user_id: str) -> str:
    """Return the address that a staff list has given an active account, confirmed or not, or an empty string."""
    settings = tables.notifications.settings.get(user_id)
    status = tables.accounts.statuses.get(user_id)
    if settings is None or addresses.has_left(tables, user_id):
        return ""
    is_next_listed = status and status.listing and status.listing.address == settings.next_address
    if settings.next_address and is_next_listed:
        return settings.next_address
    if settings.imported or addresses.is_in_doubt(tables, user_id):
        return settings.address
    return ""


def paused_address(tables: Tables, user_id: str) -> str:
    """Return the confirmed or imported address of an active account whose emails are withheld, or ""."""
    settings = tables.notifications.settings.get(user_id)
    if (
        settings is None
        or addresses.has_left(tables, user_id)
        or not (settings.confirmed or settings.imported)
    ):
        return ""
    return settings.address if addresses.withholds_emails(tables, settings) else ""


def recipient(tables: Tables, user_id: str, advice: Advice) -> str:
    """Return the address that gets the email, or an empty string."""
    if advice.held_row:
        row = tables.held_rows.by_key.get(advice.held_row)
        address = row.address if row else ""
    elif advice.is_for_paused:
        address = paused_address(tables, user_id)
    else:
        address = listed_address(tables, user_id)
    if address and has_declined(tables, address):
        return ""
    return address
