"""Deprecated: see `deskraft.client.admin.groups`."""

from deskraft.client.admin.groups import BlockingGroups, Groups
from deskraft.client.deprecated import warn_moved

__all__ = ["BlockingGroups", "Groups"]

warn_moved(__name__, "deskraft.client.admin.groups")
