"""Tests of reading bookings that have moved to the archive."""
