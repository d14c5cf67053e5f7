"""Tests of an owner's own questions on a booking."""
