"""Tests of importing and exporting tables of seats, people and bookings."""
