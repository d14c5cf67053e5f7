"""Describes the refusal `no-pass`."""

from typing import cast

from deskraft.api.core.local_time import optional_date
from deskraft.statemachine.booking.passes.units import UNITS, Unit, in_units
from deskraft.statemachine.spaces.spaces.model import Limit, Shortage
from deskraft.wire.bookings import ShortageView

_DATED_REASONS = {
    "lapsed": "Unused passes expired after {}.",
    "beyond-validity": "The passes pay only for dates until {}.",
    "month-used": "Too little is left of the plan's month that ends on {}.",
    "not-started": "The monthly plan starts on {}.",
}


def shortage_view(shortage: Shortage | None) -> ShortageView | None:
    """Return the API view of the reason for `no-pass`, if there is one."""
    if shortage is None:
        return None
    return ShortageView(shortage.reason, optional_date(shortage.day), shortage.unit or None)


def shortfall_text(limit: Limit) -> str:
    """Say what a booking needs, what is left for its date, and why."""
    unit = cast("Unit", limit.unit)
    needed = in_units(unit, limit.value)
    label = UNITS[unit].label + ("" if needed == 1 else "s")
    text = f"The booking needs {needed} {label}, and the balance for its date is {in_units(unit, limit.left or 0)}."
    if limit.shortage is not None:
        text += f" {_reason_text(limit.shortage)}"
    if limit.renews_on and (
        limit.shortage is None or limit.shortage.reason not in ("month-used", "not-started")
    ):
        text += f" The monthly plan renews on {optional_date(limit.renews_on)}."
    return text + " Ask staff for more passes."


def _reason_text(shortage: Shortage) -> str:
    if shortage.reason == "wrong-unit":
        return f"The passes are {UNITS[cast('Unit', shortage.unit)].label}s, which do not pay for this seat."
    return _DATED_REASONS[shortage.reason].format(optional_date(shortage.day))
