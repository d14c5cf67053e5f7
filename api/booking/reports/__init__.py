"""Reports of bookings and of utilisation."""
