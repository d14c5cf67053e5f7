"""Tests of passes and plans, and of how bookings are charged to them."""
