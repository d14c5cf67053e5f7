"""Deprecated: see `deskraft.client.bookings`."""

from deskraft.client.deprecated import DeprecatedCalls as Bookings

__all__ = ["Bookings"]
