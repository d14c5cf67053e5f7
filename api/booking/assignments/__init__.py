"""Fixed desks."""
