"""Meeting rooms: their limits, and the attendees of their bookings."""
