"""Several bookings in one request."""
