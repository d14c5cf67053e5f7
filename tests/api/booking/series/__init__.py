"""Tests of recurring bookings."""
