"""Single bookings."""
