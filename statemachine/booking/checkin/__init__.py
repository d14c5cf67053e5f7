"""Check-in and no-shows."""
