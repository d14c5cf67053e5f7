"""Deprecated: see `deskraft.client.admin.admin_spaces`."""

from deskraft.client.admin.admin_spaces import (
    NOTHING_AGREED,
    Agreed,
    BlockingPremises,
    ManagedSpace,
    Premises,
    SpaceChange,
    policy_body,
)
from deskraft.client.deprecated import warn_moved

__all__ = [
    "NOTHING_AGREED",
    "Agreed",
    "BlockingPremises",
    "ManagedSpace",
    "Premises",
    "SpaceChange",
    "policy_body",
]

warn_moved(__name__, "deskraft.client.admin.admin_spaces")
