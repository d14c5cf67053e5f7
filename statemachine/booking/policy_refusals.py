"""Declares the refusals with which a booking policy can answer a new booking, and how each one is treated.

The waitlist, the API's reference and the web page all derive their lists from `POLICY_REFUSALS`.
"""

from typing import Literal, get_args

from msgspec import Struct

from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.spaces.spaces.model import QuotaCode

Cause = Literal["time", "length", "seat", "account", "other bookings"]


class PolicyRefusal(Struct, frozen=True, kw_only=True):
    """The traits of one refusal code."""

    # What the refusal depends on. A limit on the time also applies to the slots that a move adds. Staff who book for a
    # member read a refusal caused by the member's other bookings in different words.
    cause: Cause
    # The user may still join the waitlist, because the refusal may have expired by the time a seat is free.
    # This is a rule: for a released code, it can change only behind a gate.
    may_wait: bool
    # The page looks for the refusal in every slot of a selection, not only in the first slot.
    any_slot: bool


POLICY_REFUSALS: dict[Code, PolicyRefusal] = {
    "barred": PolicyRefusal(cause="time", may_wait=True, any_slot=True),
    "after-last-day": PolicyRefusal(cause="time", may_wait=False, any_slot=True),
    "reserved": PolicyRefusal(cause="seat", may_wait=True, any_slot=False),
    "beyond-horizon": PolicyRefusal(cause="time", may_wait=False, any_slot=False),
    "too-long": PolicyRefusal(cause="length", may_wait=False, any_slot=False),
    "too-many-live": PolicyRefusal(cause="other bookings", may_wait=True, any_slot=False),
    "too-many-bookings": PolicyRefusal(cause="account", may_wait=True, any_slot=False),
    "too-many-that-day": PolicyRefusal(cause="other bookings", may_wait=True, any_slot=False),
    "seated-elsewhere": PolicyRefusal(cause="other bookings", may_wait=True, any_slot=True),
    "seated-in-another-space": PolicyRefusal(cause="other bookings", may_wait=True, any_slot=True),
    "too-close": PolicyRefusal(cause="other bookings", may_wait=True, any_slot=True),
    "room-gap": PolicyRefusal(cause="seat", may_wait=True, any_slot=False),
    "too-late-to-book": PolicyRefusal(cause="time", may_wait=False, any_slot=False),
    **dict.fromkeys(
        get_args(QuotaCode), PolicyRefusal(cause="other bookings", may_wait=True, any_slot=False)
    ),
    "no-pass": PolicyRefusal(cause="account", may_wait=True, any_slot=False),
}


def caused_by(cause: Cause) -> list[Code]:
    """Return the codes of the refusals that have this cause."""
    return [code for code, refusal in POLICY_REFUSALS.items() if refusal.cause == cause]
