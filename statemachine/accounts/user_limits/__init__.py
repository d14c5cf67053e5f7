"""Booking limits of single users."""
