"""Bookings that have left the state: see docs/internals/storage.md."""
