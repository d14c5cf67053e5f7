"""Amounts of passes as the command line prints them."""

lazy from deskraft.wire.bookings import ShortageView

_REASONS = {
    "lapsed": "unused passes expired after {date}",
    "beyond-validity": "the passes pay only for dates until {date}",
    "month-used": "too little is left of the plan's month that ends on {date}",
    "not-started": "the plan starts on {date}",
    "wrong-unit": "{unit}s do not pay for this seat",
}
UNIT_NAMES = {"day": "desk day", "room_hour": "room hour", "desk_hour": "desk hour"}


def amount_text(amount: float, unit: str) -> str:
    """Format an amount with its unit, such as "1.5 desk hours"."""
    return f"{round(amount, 4):.10g} {UNIT_NAMES.get(unit, unit)}{'' if amount == 1 else 's'}"


def reason_text(shortage: ShortageView | None) -> str:
    """Say why passes cannot pay for a booking, or return "" if no reason is known."""
    if shortage is None:
        return ""
    unit = UNIT_NAMES.get(shortage.unit or "", shortage.unit)
    return _REASONS.get(shortage.reason, "").format(date=shortage.date, unit=unit)


def shortfall_text(
    needed: int, left: int, unit: str, renews_on: str | None, shortage: ShortageView | None = None
) -> str:
    """Format the figures of the refusal `no-pass`, which count days or minutes."""
    scale = 1 if unit == "day" else 60
    text = f"needs {amount_text(needed / scale, unit)}, {left / scale:g} left"
    if reason := reason_text(shortage):
        return f"{text}: {reason}"
    return f"{text}, the plan renews on {renews_on}" if renews_on else text
