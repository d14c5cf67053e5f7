"""The time zone data that bookings were made with."""
