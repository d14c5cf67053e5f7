"""Deprecated: see `deskraft.client.spaces`."""

from deskraft.client.spaces import Browsing

__all__ = ["Browsing"]
