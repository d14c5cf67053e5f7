"""Bookings that staff has to approve."""
