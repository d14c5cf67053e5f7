"""Floor plan pictures."""
