"""Spaces and their seats, kiosks, floor plans and time zone data."""
