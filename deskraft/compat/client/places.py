"""Deprecated: see `deskraft.client.models`."""

from typing import Literal

from deskraft.client import models
from deskraft.client.models import Hours
from deskraft.wire.spaces import WEEKDAYS

from ._constructors import former

__all__ = ["WEEKDAYS", "Attribute", "Hours", "Outage", "Policy", "SpecialDays"]

Attribute = Literal["monitor", "window", "quiet", "accessible"]
SpecialDays = former(models.SpecialDays, "first last", "opens closes reason")
Policy = former(
    models.Policy,
    "",
    "horizon_days longest_minutes live_bookings daily_bookings one_seat_at_a_time cancel_cutoff_minutes",
)
Outage = former(models.Outage, "starts_at ends_at", "reason")
