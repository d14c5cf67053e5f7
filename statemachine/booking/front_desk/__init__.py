"""Bookings for others, and notes."""
