"""Deprecated: see `deskraft.client.spaces`."""

from deskraft.client import spaces

from ._lists import with_lists

__all__ = ["Browsing"]

Browsing = with_lists(spaces.Browsing)
