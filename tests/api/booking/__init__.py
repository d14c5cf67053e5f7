"""Tests of booking a seat, and of everything that can then happen to the booking."""
