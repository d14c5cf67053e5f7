"""Limits on emails to guests before `gates.MERGED_INVITATIONS`; `guest_limits.py` has the current limits.

This code is frozen, so that old logs replay unchanged.
"""

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms.guest_limits import MAIL_WORK, sender_key
from deskraft.statemachine.booking.rooms.model import Attendee
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.limits import MAX_ADDRESSES_PER_DAY
from deskraft.statemachine.store.tables import ApplyContext, Tables


def may_mail_guest(
    tables: Tables, context: ApplyContext, booking: Booking, guest: Attendee, sender_id: str, network: str
) -> bool:
    """Return whether an invitation or update for one date may be emailed. If so, count it against the limits on confirmation codes."""
    context.work += MAIL_WORK
    now_ms, sender = context.now_ms, sender_key(tables, booking, sender_id)
    if address_consent.check_can_mail(tables, "", guest.email, network, now_ms) is not None:
        return False
    if address_consent.spent_until_ms(tables, sender, MAX_ADDRESSES_PER_DAY, now_ms):
        return False
    address_consent.count(tables, guest.email, network, now_ms)
    address_consent.count_key(tables, sender, now_ms)
    return True
