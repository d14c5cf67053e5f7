"""Endpoints of bookings, series, waitlists and their reports."""
