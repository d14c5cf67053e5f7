"""Deprecated: see `deskraft.client.admin.admin_spaces`."""

from deskraft.client.admin import admin_spaces
from deskraft.client.admin.admin_spaces import NOTHING_AGREED, Agreed

from ._lists import with_lists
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

Premises = with_lists(admin_spaces.Premises)
BlockingPremises = with_lists(admin_spaces.BlockingPremises)
ManagedSpace = with_lists(admin_spaces.ManagedSpace)
SpaceChange = with_lists(admin_spaces.SpaceChange)
