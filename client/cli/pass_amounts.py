"""Amounts of passes as the command line prints them."""

from __future__ import annotations

UNIT_NAMES = {"day": "desk day", "room_hour": "room hour", "desk_hour": "desk hour"}


def amount_text(amount: float, unit: str) -> str:
    """Format an amount with its unit, such as "1.5 desk hours"."""
    return f"{round(amount, 4):.10g} {UNIT_NAMES.get(unit, unit)}{'' if amount == 1 else 's'}"


def shortfall_text(needed: int, left: int, unit: str, renews_on: str | None) -> str:
    """Format the figures of the refusal `no-pass`, which count days or minutes."""
    scale = 1 if unit == "day" else 60
    text = f"needs {amount_text(needed / scale, unit)}, {left / scale:g} left"
    return f"{text}, the plan renews on {renews_on}" if renews_on else text
