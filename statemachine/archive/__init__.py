"""Bookings that have left the state: see docs/internals/archive.md."""
