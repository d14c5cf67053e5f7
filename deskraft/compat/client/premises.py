"""Deprecated: see `deskraft.client.admin.admin_spaces`."""

from deskraft.client.admin.admin_spaces import (
    NOTHING_AGREED,
    Agreed,
    BlockingPremises,
    ManagedSpace,
    Premises,
    SpaceChange,
)

from .answers import Booking, Seat, Space
from .places import Hours, Outage

__all__ = [
    "NOTHING_AGREED",
    "Agreed",
    "BlockingPremises",
    "Booking",
    "Hours",
    "ManagedSpace",
    "Outage",
    "Premises",
    "Seat",
    "Space",
    "SpaceChange",
]
