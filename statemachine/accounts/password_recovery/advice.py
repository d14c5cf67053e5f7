"""Where a pause or a staff list is the reason that "Forgot password" sends no link, it sends an email that
says what to do.

A link to an address that only the list vouches for would let the list's token take over an account.
"""

from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.password_recovery.model import Advice
from deskraft.statemachine.delivery.address_consent.rules import has_declined
from deskraft.statemachine.store.tables import Tables


def recipient(tables: Tables, user_id: str, advice: Advice) -> str:
    """Return the address that gets the email, or an empty string."""
    if advice.held_row:
        row = tables.held_rows.by_key.get(advice.held_row)
        address = row.address if row else ""
    elif advice.is_for_paused:
        address = addresses.paused_address(tables, user_id)
    else:
        address = addresses.listed_address(tables, user_id)
    if address and has_declined(tables, address, "" if advice.held_row else user_id):
        return ""
    return address
