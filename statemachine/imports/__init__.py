"""Imports of people, seats and bookings."""
