"""Daily limits on emailing invitations to guests, whose addresses are unconfirmed.

An invitation over a limit is withheld, and the attendee list shows that. From rules version 4 on, only invitations are limited,
and a series is one invitation. The per-sender and per-network limits count distinct recipients. The counters are
separate from those for confirmation codes, so that invitations cannot block a code or a password reset link.
"""

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.policies import is_staff
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.limits import (
    MAX_ADDRESSES_PER_DAY,
    MAX_CODE_ROWS,
    MAX_CODES_PER_ADDRESS,
    MAX_CODES_PER_NETWORK,
    MAX_INVITATIONS_PER_MAILBOX,
)
from deskraft.statemachine.store.tables import ApplyContext, Tables

MAIL_WORK = 20  # Work units for checking and counting one email to a guest.


def count_invitation(
    tables: Tables, context: ApplyContext, booking: Booking, sender_id: str, address: str, network: str
) -> bool:
    """Count an invitation to a guest and return True, or return False if a daily limit forbids it."""
    context.work += 2 * MAIL_WORK
    mailbox = address_consent.mailbox_of(address)
    pair = address_consent.counter_key("guest", sender_id, mailbox)
    limits = {pair: MAX_CODES_PER_ADDRESS, f"guest {mailbox}": MAX_INVITATIONS_PER_MAILBOX}
    if address_consent.counted(tables, pair) is None:
        if len(tables.notifications.codes_asked) >= MAX_CODE_ROWS:
            return False
        limits[sender_key(tables, booking, sender_id)] = MAX_ADDRESSES_PER_DAY
        limits[network and f"guests {network}"] = MAX_CODES_PER_NETWORK
    if any(address_consent.spent_until_ms(tables, *limit, context.now_ms) for limit in limits.items()):
        return False
    for key in limits:
        address_consent.count_key(tables, key, context.now_ms)
    return True


def sender_key(tables: Tables, booking: Booking, sender_id: str) -> str:
    """Return the key of the sender's daily counter. It is empty for staff, who invite on behalf of many users and have no sender limit."""
    is_limited = sender_id and not is_staff(tables, sender_id, booking.space_id)
    return address_consent.mailbox_of(f"{sender_id}@") if is_limited else ""
